# A self-managing etcd cluster: an auto scaling group whose instances all boot with one file.
#
#   bucket.tf   its memory: records and snapshots       access.tf   what its nodes may ask of AWS
#   network.tf  who reaches whom                        nodes.tf    its machines
#   alarms.tf   when a person should look             store.tf    that its memory stays where it is

data "aws_partition" "current" {}

locals {
  tags = merge({ Name = var.name }, var.tags)

  # The name by which clients reach the cluster. Certificates are made for it, and members advertise it.
  host = var.dns == null ? aws_lb.clients.dns_name : var.dns.name

  etcd = merge(
    {
      advertise-address         = local.host
      client-transport-security = { auto-tls = true }
      peer-transport-security   = { auto-tls = true }
    },
    try(var.config.etcd, {}),
  )
  config = merge({ cluster = var.name }, var.config, {
    etcd = local.etcd
    asg  = merge({ provider = "aws" }, try(var.config.asg, {}))
    snapshot = merge(
      { provider = "s3", bucket = local.bucket },
      local.prefix == "" ? {} : { prefix = local.prefix },
      try({ for key, value in var.config.snapshot : key => value if value != null }, {}),
    )
  })

  # Whether clients speak TLS to etcd, and whether the agents' port does: it has the cluster's own certificates alone.
  clients   = local.etcd["client-transport-security"]
  is_secure = try(local.clients.auto-tls, false) || try(local.clients.cert-file, "") != ""
  has_authority = anytrue([
    for side in [local.clients, local.etcd["peer-transport-security"]] :
    try(side.auto-tls, false) && try(side.cert-file, "") == ""
  ])
}
