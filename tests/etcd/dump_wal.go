// Prints, as JSON, what etcd's own package reads in a write-ahead log when etcd starts on it: whose it is, the
// HardState, the last valid snapshot mark and every entry behind that. Exits with 3 where etcd finds it damaged.
// It is built in each module of eco/etcd/gomod, so it names no type that differs between versions.
package main

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"os"

	"github.com/golang/protobuf/proto"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
)

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(3)
	}
}

func main() {
	marks, err := wal.ValidSnapshotEntries(zap.NewNop(), os.Args[1])
	must(err)
	mark := marks[len(marks)-1]
	log, err := wal.OpenForRead(zap.NewNop(), os.Args[1], mark)
	must(err)
	metadata, state, entries, err := log.ReadAll()
	must(err)
	var whose etcdserverpb.Metadata
	must(proto.Unmarshal(metadata, &whose))
	rows := [][]any{}
	for _, entry := range entries {
		rows = append(rows, []any{entry.Term, entry.Index, len(entry.Data), crc32.ChecksumIEEE(entry.Data)})
	}
	must(json.NewEncoder(os.Stdout).Encode(map[string]any{"whose": &whose, "state": state, "mark": mark, "entries": rows}))
}
