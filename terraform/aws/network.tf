# Checks the given network, and creates the security group, the network interfaces and the public addresses.
# Each node keeps its interface when its instance is replaced, so nothing is attached at boot and no address changes.

locals {
  is_pair          = var.form == "pair"
  subnet_ids       = length(var.subnet_ids) > 0 ? var.subnet_ids : [var.subnet_id]
  subnet_cidrs     = distinct(data.aws_subnet.node[*].cidr_block)
  fixed_node_count = var.scaling == null ? var.node_count : 0
  tags             = merge({ Name = var.name }, var.tags)

  # Two networks overlap if they are equal at the shorter prefix length. Behind a balancer, a client network may contain a subnet.
  overlapping_cidrs = [
    for pair in setproduct(var.client_cidrs, local.subnet_cidrs) : pair[0]
    if length(distinct([for cidr in pair : cidrhost("${cidrhost(cidr, 0)}/${min([for each in pair : split("/", each)[1]]...)}", 0)])) == 1 &&
    (local.is_pair || tonumber(split("/", pair[0])[1]) >= tonumber(split("/", pair[1])[1]))
  ]
}

data "aws_vpc" "this" {
  id = var.vpc_id
}

data "aws_subnet" "node" {
  count = length(local.subnet_ids)
  id    = local.subnet_ids[count.index]

  lifecycle {
    postcondition {
      condition     = self.vpc_id == var.vpc_id
      error_message = "The subnet ${self.id} is not in the VPC ${var.vpc_id}."
    }
  }
}

data "aws_route_tables" "of_nodes" {
  vpc_id = var.vpc_id

  filter {
    name   = "association.subnet-id"
    values = local.subnet_ids
  }
}

resource "aws_security_group" "node" {
  name_prefix = "${var.name}-"
  description = "Neuwerk nodes"
  vpc_id      = var.vpc_id
  tags        = local.tags

  lifecycle {
    precondition {
      condition     = length(local.overlapping_cidrs) == 0
      error_message = "client_cidrs overlaps a subnet of the nodes: ${join(", ", local.overlapping_cidrs)}. List the clients' own subnets."
    }
    precondition {
      condition     = length(setintersection(data.aws_route_tables.of_nodes.ids, var.route_table_ids)) == 0
      error_message = "route_table_ids has the route table of a subnet of the nodes. The nodes would send their traffic to themselves."
    }
    precondition {
      condition     = data.aws_vpc.this.enable_dns_support || length(var.resolvers) > 0
      error_message = "The VPC has no resolver of its own: turn on its DNS support, or set resolvers."
    }
  }
}

resource "aws_vpc_security_group_ingress_rule" "ssh" {
  count             = length(var.admin_cidrs)
  security_group_id = aws_security_group.node.id
  description       = "SSH"
  cidr_ipv4         = var.admin_cidrs[count.index]
  ip_protocol       = "tcp"
  from_port         = 22
  to_port           = 22
  tags              = local.tags
}

resource "aws_vpc_security_group_egress_rule" "all" {
  security_group_id = aws_security_group.node.id
  description       = "The policy of Neuwerk decides"
  cidr_ipv4         = "0.0.0.0/0"
  ip_protocol       = "-1"
  tags              = local.tags
}

resource "aws_network_interface" "node" {
  count             = local.fixed_node_count
  subnet_id         = element(local.subnet_ids, count.index)
  security_groups   = [aws_security_group.node.id]
  source_dest_check = !local.is_pair # Behind a balancer, all packets have the node's own address.
  private_ips_count = local.is_pair ? 1 : 0
  tags              = merge(local.tags, { Name = "${var.name}-${count.index + 1}" })
}

# Behind a balancer, the clients' traffic uses these addresses. In a pair, they carry only the nodes' own traffic.
resource "aws_eip" "node" {
  count  = local.is_pair || length(var.elastic_address_ids) == 0 ? local.fixed_node_count : 0
  domain = "vpc"
  tags   = merge(local.tags, { Name = "${var.name}-${count.index + 1}" })
}

data "aws_eip" "given" {
  count = length(var.elastic_address_ids)
  id    = var.elastic_address_ids[count.index]
}

resource "aws_eip_association" "node" {
  count                = local.fixed_node_count
  allocation_id        = concat(aws_eip.node[*].id, var.elastic_address_ids)[count.index]
  network_interface_id = aws_network_interface.node[count.index].id
  private_ip_address   = aws_network_interface.node[count.index].private_ip
}
