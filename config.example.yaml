# The configuration of eco: one YAML file, the same on every node but for asg.name.
#
# This file is the manual: it names every key. A line that begins with # and no blank after it is a
# key that is not set; it shows the default, and removing the # changes nothing. Every default is
# right for production. The keys of the original etcd-cloud-operator mean what they meant there.
#
#   eco check-config /etc/eco/eco.yaml           says all that is wrong with it, and touches nothing
#   eco check-config --schema > eco.schema.json  for completion and help in editors
#   eco import /etc/default/etcd                 makes one from what an etcd that exists was told
#
# How values are written:
#   durations   need a unit: 500ms, 15s, 3m, 24h, 7d, or several: 1h30m. Only 0 needs none.
#   sizes       plain bytes, or with Ki, Mi, Gi: 2147483648 and 2Gi are the same.
#   true, false and nothing else: not yes, no, on, off.
#   paths       absolute. Only the paths of asg: and snapshot: may be relative, to this file.
#   nothing     (a key without a value) means the default.
# Nothing is taken from the environment: $NAME and ${NAME} stand for themselves. Unknown keys, keys
# given twice, anchors and aliases are errors. A change takes effect when eco is started the next
# time. An etcd that it finds running with other settings than those below etcd: is then restarted:
# the nodes take turns, the leader's is the last, and nobody begins while a member is down.

eco:
  # The cluster's name in the store, so that several clusters can share one store: small letters and
  # digits, dashes between them, 63 at most. Never change it later: under another name eco finds no
  # records of its cluster and refuses to go on.
  #cluster: etcd

  # How often each node looks at the world while all is quiet. It looks at once when something
  # happens, and every quarter of a second while something is wrong: this is a safety net and not a
  # reaction time. Longer saves a little CPU. From 100ms to 1h.
  #check-interval: 15s

  # How long a voting member may answer nobody before it is replaced, provided that a replacement
  # waits, or the group has shrunk without it. Shorter than a reboot, and machines that only reboot
  # lose their place; much longer, and the cluster goes on without a reserve. At least check-interval.
  #unhealthy-member-ttl: 3m

  # Whether empty nodes beside an empty store begin a new, empty cluster. automatic: they do. manual:
  # they wait until a person asks for it (eco recover --accept-data-loss). Set it once a cluster holds
  # data that matters: nothing else tells a new cluster from one that has lost every disk and looks at
  # the wrong store. Joins, recoveries and restores from snapshots go on by themselves either way.
  #birth: automatic

  # What is done when the majority is lost for good. The cluster recovers by itself, from the best data
  # that is left. safest: it first waits until every voter that may still live has been heard, or is
  # proven lost. available: it goes on without those of which nothing is known after
  # recovery-patience, provided that they could not make a majority themselves; writes that only they
  # hold may be lost, and that is reported. A node whose own volume is not mounted begins nothing on
  # another one in its place, until a person says that it is lost (eco recover --lost).
  #recovery: safest
  # How long an available recovery waits for them, from when each was last heard. At least 10s.
  #recovery-patience: 5m

  # The IP address on which etcd (2379, 2380, 2381) and eco's status page (2378) listen. Empty: the
  # address of this node's instance. Write 0.0.0.0 or :: when that address is a host name, when it is
  # not one of this machine's own (NAT), or when clients on the machine itself use 127.0.0.1. The
  # ports are the instance's; see asg below.
  #listen-address: ""

  etcd:
    # The etcd program. Empty: the first one in PATH, else the one that `eco etcd install` fetched.
    # etcdctl and etcdutl are looked for beside it.
    #binary: ""

    # The host that clients are told to connect to: the name of a load balancer, say, without scheme
    # and port. Empty: each member's own address, which is best for clients that can reach all.
    #advertise-address: ""

    # Where the data lies: etcd's own in member/, eco's stamp, journal and set-aside data in eco/.
    # Put it on a disk with a fast fsync, and all of it on one file system.
    #data-dir: /var/lib/etcd

    # TLS for clients. With auto-tls or cert-file etcd speaks nothing but TLS to them.
    client-transport-security:
      # Certificates that make and renew themselves: the first node makes an authority for the cluster
      # and keeps it in the store, and each node signs its own certificate with it (see tls below).
      # Clients must show one, too; `eco tls issue --user NAME` makes it. eco's status page is reached
      # in the same way then. A cert-file takes precedence. Without this key it is false: clear text, in
      # which whoever reaches the port reads and changes everything. docs/security.md says how to turn it
      # on in a cluster that runs.
      auto-tls: true
      # Whether clients that speak clear text are let in as well, at the same port: while they go over
      # to TLS, or back. Without effect without TLS.
      #clear-text: false
      # The server's certificate and its key, PEM. eco presents the certificate as its own when it
      # talks to etcd, so it must be good for server and client use. Example: /etc/eco/tls/server.crt
      #cert-file: ""
      #key-file: ""
      # The authority that signs the clients' certificates. As soon as this is given, etcd demands a
      # certificate of every client, even with client-cert-auth false.
      #trusted-ca-file: ""
      # Whether clients must show a certificate of that authority. With users set up in etcd, the
      # certificate's CN is the user's name. Needs trusted-ca-file.
      #client-cert-auth: false

    # TLS among the members. In a running cluster they go over to it, or back, one at a time.
    peer-transport-security:
      # As above: members let in each other and nobody else. In the original the default was true here,
      # so that its members speak a TLS of their own making, which this version cannot join.
      auto-tls: true
      # Certificate and key of this member, for both sides of the connection. It must be valid for
      # the instance's address.
      #cert-file: ""
      #key-file: ""
      # The authority that signs the members' certificates.
      #trusted-ca-file: ""
      # Whether members must show each other a certificate of that authority. Without it, whoever
      # reaches the peer port can take part. client-cert-auth is the same key by its other name.
      #peer-client-cert-auth: false

    # How large the database may grow. Beyond it etcd refuses every write (alarm NOSPACE), and eco makes
    # room: it compacts the history, and rewrites each database without what is free in it. auto: a
    # quarter of the disk that data-dir lies on, in whole Gi, from 2Gi to 8Gi; etcd advises no more,
    # since a larger one starts slowly and catches up slowly. 0 is etcd's own default, 2Gi. A change,
    # and a disk that has grown, come into force by restarts in turn. The same on every node.
    #backend-quota: auto

    # How much history to keep. periodic: a duration, such as 8h. revision: a number of revisions,
    # such as 10000. Older revisions can no longer be read, nor watched from. 0 keeps everything, so
    # that somebody else must compact before backend-quota is reached; Kubernetes does.
    #auto-compaction-mode: periodic
    #auto-compaction-retention: 0

    # The largest request. Larger ones are refused; large ones delay all others. From 1 to 1Gi.
    #max-request-bytes: 1536Ki

    # How often the leader says that it lives: about the round trip between the farthest members.
    # The same on every node. From 10ms to 10s.
    #heartbeat-interval: 100ms

    # How long followers wait for it before they elect another: the longest gap in writes when a
    # leader dies, and how long a slow disk or network may stall without an election. At least five
    # times heartbeat-interval. eco, too, waits ten times this before it believes that there is no
    # leader. The same on every node. From 50ms to 50s.
    #election-timeout: 1s

    # The port of etcd's own /metrics and /livez. It speaks TLS as soon as clients do, and wants the same
    # certificates; eco's status page has probes for those who have none. 0: none.
    #metrics-port: 2381

    # How much etcd logs: debug, info, warn, error, panic, fatal (the same as panic).
    #log-level: info

    # Any other flag of etcd, without the dashes: {max-txn-ops: 256, pre-vote: true}. It must be one
    # that your etcd knows. Those that eco sets itself, or that would lose data, are refused.
    #extra-flags: {}

    # Variables for etcd and its tools: {GOMEMLIMIT: 6GiB}. ETCD_… are refused: they are flags.
    #env: {}

    # Users and roles in etcd. As soon as anything stands here, etcd's authentication is on, and
    # everybody needs a user: one with a password, or the one that a client certificate has as its common
    # name (client-cert-auth). eco brings etcd in line with this whenever a node becomes the leader, and
    # when you ask: `eco acl plan` shows what would change, `eco acl apply` changes it. The same on every
    # node. It looks like this:
    #
    #   roles:
    #     - name: k8s-apiserver
    #       permissions:
    #         - {mode: readwrite, key: /registry, prefix: true}   # all keys that begin with /registry
    #         - {mode: read, key: /foo1, range-end: /foo5}        # from /foo1 on, and before /foo5
    #         - {mode: write, key: /one}                          # this key alone
    #   users:
    #     - {name: k8s-apiserver, roles: [k8s-apiserver]}         # comes with a certificate
    #     - {name: ann, password-file: /etc/eco/ann, roles: [k8s-apiserver]}
    #
    # A password stands here, in a file that not everybody can read (password-file), or in a variable of
    # the agent's environment (password-env). rootPassword and rangeEnd, as the original calls them, are
    # the same as root-password and range-end.
    init-acl:
      # The password of root, who may do everything. Without one root comes with a certificate.
      #root-password: ""
      #root-password-file: ""
      #root-password-env: ""
      #roles: []
      #users: []
      # Whether what does not stand here is removed from etcd: users, roles, permissions, passwords.
      # Without it eco only adds and changes, and says what it leaves.
      #prune: false

    # The tokens that users get who log in with a password. Without keys here they are simple ones: each
    # member keeps them in memory, so that they end when it restarts. etcd's own clients log in again by
    # themselves; signed tokens are for those that do not, or that reach another member each time.
    jwt-auth-token-config:
      # RS, PS, ES or HS with 256, 384 or 512, or EdDSA (from etcd 3.6 on).
      #sign-method: RS512
      # The key that signs, and its public half (which may be left out), PEM. The same on every node, and
      # not for everybody to read. Example: /etc/eco/jwt.key
      #private-key-file: ""
      #public-key-file: ""
      # How long a token is good.
      #ttl: 10m
      # Whether eco makes the keys itself, once, and shares them through the store (snapshot, below).
      #generate: false

  # The certificates that auto-tls makes, and what else the nodes share in secret.
  tls:
    # For how long a node's certificate is good. It is replaced after two thirds of that, without a
    # restart, whether the store can be reached or not. From 1m to 365d.
    #life: 30d
    # Further names and addresses under which clients reach this node: [etcd.example.com], a load
    # balancer's, say. The instance's own stand in the certificate anyway.
    #names: []
    # A file with a long random text, the same on every node: it encrypts the key of the cluster's
    # authority, in the store and on the nodes, and in the store what the agents log in to etcd with.
    # Without it, whoever can read the store can make certificates, and be root in etcd. Best decided
    # before the birth: what the store has told once, copies of it tell for ever.
    #passphrase-file: ""
    # In its place a key of AWS KMS, which never leaves that: aws: and its ARN, id or alias. Nodes ask
    # for it when they renew certificates. Example: aws:alias/etcd
    #kms-key: ""

  # Who is in the group. `provider` names a plug-in; the other keys are the plug-in's own.
  asg:
    # aws: the auto scaling group that this instance belongs to. It needs no other key, and a few rights
    # (docs/aws.md). `group` names the group, or `tag: key=value` a tag that it alone has, where nodes
    # may not ask in which one they are; each has to be in it.
    # `replace-broken: true` has the group replace an instance that takes no part for a quarter of an
    # hour while all others do, one at a time.
    #
    # static: a written list. This node is the instance called `name`; `desired` is how many of the
    # list, from its beginning, shall be members (default: all), the others leave. Each instance has
    # a name, an address (host name or IP) and, where they differ, its ports:
    #   - {name: a, address: 10.0.0.1, client-port: 2379, peer-port: 2380, status-port: 2378}
    # Instead of instances and desired, `file: group.yaml` names a file that holds these two keys
    # and is read again whenever it changes. Taking an instance off the list is your word that its
    # disk will not come back.
    provider: static
    name: a
    instances:
      - {name: a, address: 10.0.0.1}
      - {name: b, address: 10.0.0.2}
      - {name: c, address: 10.0.0.3}
    #desired: 3
    # What becomes of the data's disk: persistent (survives the machine), instance (goes with it), or
    # ephemeral (goes with a reboot).
    #medium: persistent
    # `identity: production`, the same on all nodes and another in each group, keeps other groups that
    # have one away from this cluster's store. Without it, machines of other names that find the store
    # and hear nothing of this cluster for 150 s are taken for its successors.

    # kubernetes (or sts, as the original calls it): the pods of this pod's StatefulSet, as many as its
    # spec.replicas says at the moment. The Helm chart sets it up; docs/kubernetes.md says what it needs.
    # It has no keys that must be set. volume: the name of the pod's volume with the data (default:
    # data). server and account: the API server's URL, and the directory with token, ca.crt and
    # namespace, where they are not the pod's own.

  # Where eco keeps what all nodes share: its records (which cluster this is, who founded it, who votes)
  # and the snapshots of the data. It has to be named. While it cannot be reached a cluster runs and
  # restarts, but is not born, changes no members and is not backed up. `provider` names a plug-in; the
  # keys that do not stand here are the plug-in's own.
  snapshot:
    # s3: a bucket of S3, or of a server that speaks like it and honours `If-None-Match: *` (MinIO, Ceph,
    # R2, versitygw). Credentials are found where AWS's own tools find them: the instance's or the
    # container's role, a web identity, the environment, ~/.aws. Its keys; only `bucket` has to be there:
    #   bucket: my-etcd                       never the original operator's (docs/migration.md)
    #   prefix: production/                   everything lies below it; the original's backups, too
    #   region: eu-west-1                     default: this instance's own
    #   endpoint: https://minio.example:9000  of a server that is not AWS's
    #   path-style: true                      the bucket stands in the path; default: with an endpoint
    #   ca-file: ca.pem                       who signed the endpoint's certificate; default: system's
    #   checksum: true                        CRC32 of every transfer; default: without an endpoint
    #   server-side-encryption: kms           s3, kms, customer; default: bucket, as the bucket says
    #   kms-key: alias/etcd                   for kms; default: the account's key for S3
    #   customer-key-file: bucket.key         for customer (SSE-C): 32 random bytes, on every node
    #   storage-class: STANDARD_IA            of snapshots beyond 5 MiB; one that can be read at once
    #
    # file: a directory that every node mounts (NFS, EFS, CephFS; it must support hard links). A
    # directory of one machine is found out and refused. Its files are their owner's alone: eco's user
    # needs the same uid on every machine, also on one that is built anew. Make the directory yourself,
    # below the mount point: eco never does, and so takes no share that is away for an empty store.
    provider: file
    dir: /mnt/shared/eco

    # kubernetes: ConfigMaps in the pod's namespace, for the records alone, and a Secret for what is
    # secret of them. It is no place for backups, so set interval: 0 with it. prefix: what their names
    # begin with (default: eco), for several such stores in one namespace. server, account: as for asg.

    # The time between two snapshots, at most: what the loss of every disk may cost. One node takes
    # them for all, a follower where there is one, the first right after a birth, an adoption or a
    # recovery, and one after the members have changed. When nothing has changed since the last, none is
    # taken, and the status page says so.
    # 0: none are taken but those you ask for with `eco snapshot save`, not even the final one when
    # all nodes stop. At least 1s.
    #interval: 30m
    # When snapshots are taken, instead of interval: minute, hour, day of the month, month and day of
    # the week, in UTC. "0 */6 * * *" is every six hours.
    #cron: ""

    # Which snapshots are deleted, after a new one was taken: those that are older than ttl, that no
    # keep key keeps, and that nobody restores from. Backups of the original operator, and whatever
    # else lies in the store, are never touched.
    # The age up to which every snapshot is kept, and the one before them. 0: the keep- keys below
    # alone decide, and without them nothing is ever deleted. At least interval.
    #ttl: 24h
    # How many of the newest are never deleted, however old they are. Those after resizes count among
    # them: what reaches back for days is keep-daily.
    #keep: 3
    # For how many of the last hours, days and weeks, of those that have a snapshot, the newest of each
    # is kept as well: keep-hourly: 48, keep-daily: 14, keep-weekly: 8. In UTC; weeks begin on Mondays.
    #keep-hourly: 0
    #keep-daily: 0
    #keep-weekly: 0
    # How long the last node to stop may take for its final snapshot. Whoever stops eco should wait
    # twice as long, and a minute more (TimeoutStopSec of systemd; the Helm chart sees to it).
    #final-timeout: 1m

    # Encryption of snapshots before they leave this machine, so that whoever reads the store does not
    # read your data. Without the key nobody restores from them, eco neither: keep a copy where no
    # disaster of the cluster reaches it.
    encryption:
      # The key that new snapshots are encrypted with: make it once with `eco snapshot new-key FILE`,
      # and give every node the same. Empty: they are stored as they are. A node whose key is missing
      # does not start. Example: /etc/eco/snapshot.key
      #key-file: ""
      # Earlier keys. Leave one here until `eco snapshot list` shows nothing that needs it any more.
      #old-key-files: []
      # In key-file's place a key of AWS KMS, as below tls. Whoever restores needs the right to use it.
      #kms-key: ""

  # Messages to people: when something has lasted that they should know of, and when it is over. Each is
  # sent by one node, to Slack or to whatever else takes {"text": "…"}; docs/monitoring.md says which.
  notify:
    # A file that holds the webhook's address and nothing else, the same on every node. Whoever knows the
    # address can write there: chmod 640 it. Example: /etc/eco/webhook
    #webhook-file: ""

  # What eco does for etcd's database by itself, one member at a time, the leader's last, and only while
  # all serve. etcd never gives the disk back what was deleted, so a database is rewritten now and then:
  # its etcd is stopped in order for that, some seconds for each Gi, and its clients go to the others. In
  # clusters of one or two members, that is only done when the database is full, or when you ask for it.
  maintenance:
    # The part of the day for it, in UTC, such as 01:30-05:00; it may reach over midnight. Empty: all of
    # it. A database that is full, or about to be, is seen to at once.
    #window: ""
    # How many per cent of a database have to be free for it to be rewritten, and how much at least. 0
    # per cent: only one that is full is rewritten.
    #free-share: 50
    #free-least: 256Mi
    # How often the leader's agent compares the data of all members. A member that differs from what the
    # majority holds is replaced, and its data is kept aside. Writes wait for a second or two for each Gi
    # while a member answers. 0: never, but to settle a difference that was found before.
    #compare-interval: 24h

  # eco's own log, on standard error.
  log:
    # text is for people, json has one object on each line; auto is text in a terminal, json elsewhere.
    #format: auto
    # The least important messages to write: debug, info, warn, error.
    #level: info
