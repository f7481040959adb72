# Renders config.yaml and the cloud-init user data of each group. Neither contains a secret.

locals {
  # boot/install replaces this name by that of the instance's interface.
  interface = "eth0"
  boot_path = "/opt/neuwerk-boot"

  host_services = concat(
    [{ proto = "dhcp" }],
    [{ proto = "icmp", sources = [data.aws_vpc.this.cidr_block] }],
    length(var.admin_cidrs) == 0 ? [] : [{ proto = "tcp", port = 22, sources = var.admin_cidrs }],
  )
  # The inputs decide who reaches a node. The image's sshd must not keep a node without admin_cidrs from starting.
  host_access = { host_services = local.host_services, allow_lockout = true }

  s3_endpoint = var.s3_endpoint != null ? var.s3_endpoint : var.api_endpoint
  endpoints = { for key, url in {
    metadata_endpoint = var.metadata_endpoint
    s3_endpoint       = local.s3_endpoint
    ec2_endpoint      = var.ec2_endpoint != null ? var.ec2_endpoint : var.api_endpoint
  } : key => url if url != null }

  # The DHCP options of the VPC may name the nodes themselves, so the nodes ignore them.
  resolvers = coalescelist(var.resolvers, [cidrhost(data.aws_vpc.this.cidr_block, 2)])

  common_config = {
    version = 1
    policy  = { url = "s3://${aws_s3_bucket.this.id}/${local.policy_key}", internal_cidr = var.client_cidrs }
    dns     = { upstreams = local.resolvers }
  }

  pair_configs = [for index in range(2 * local.pair_count) : {
    server = { name = "${var.name}-${index + 1}" }
    pair   = { node = index + 1, peer = aws_network_interface.node[1 - index].private_ip }
    cloud  = { aws = merge(local.endpoints, { route_tables = var.route_table_ids, elastic_address = local.shared_address_id }) }
    dataplane = merge(local.host_access, {
      ports = [{ interface = local.interface, side = "both", mode = "auto" }]
      snat  = local.snat_addresses[index]
      nat   = { ports = "${local.nat_ports.first}-${local.nat_ports.last}" }
    })
  }]

  balancer_configs = [for index in range(local.group_count * local.balancer_count) : {
    cloud     = { aws = local.endpoints }
    dataplane = merge(local.host_access, { ports = [{ interface = local.interface, side = "outside", mode = "auto" }] })
    balancer = {
      probe_port    = local.probe_port
      probe_sources = local.subnet_cidrs
      geneve        = { sources = local.subnet_cidrs, clients = var.client_cidrs }
    }
  }]

  configs = [
    for config in [for own in concat(local.pair_configs, local.balancer_configs) : merge(local.common_config, own)] :
    yamlencode(merge(config, { for section, keys in var.settings : section => try(merge(config[section], keys), keys) }))
  ]

  boot_environments = [for index in range(local.group_count) : {
    BUCKET_URL   = local.s3_endpoint == null ? "https://${aws_s3_bucket.this.bucket_regional_domain_name}" : "${trimsuffix(local.s3_endpoint, "/")}/${aws_s3_bucket.this.id}"
    METADATA_URL = trimsuffix(var.metadata_endpoint, "/")
    OBJECTS      = join(" ", local.boot_keys)
    RESOLVERS    = join(" ", local.resolvers)
    SNAT_ADDRESS = local.is_pair ? local.snat_addresses[index] : ""
  }]

  user_data = [for index in range(local.group_count) : "#cloud-config\n${yamlencode({
    write_files = [
      { path = "/etc/neuwerk/config.yaml", permissions = "0644", content = local.configs[index] },
      { path = "${local.boot_path}/environment", permissions = "0644", content = join("", [for name, value in local.boot_environments[index] : "${name}=\"${value}\"\n"]) },
      { path = "${local.boot_path}/download", permissions = "0755", content = file("${path.module}/boot/download") },
      { path = "${local.boot_path}/install", permissions = "0755", content = file("${path.module}/boot/install") },
      { path = "/etc/systemd/system/neuwerk-install.service", permissions = "0644", content = file("${path.module}/boot/neuwerk-install.service") },
    ]
    runcmd = [["systemctl", "enable", "--now", "--no-block", "neuwerk-install.service"]]
  })}"]
}
