# Runs each node in an Auto Scaling group of one, which replaces a failed instance. With `scaling`, one group has all nodes.
# No group has an instance refresh, because one apply would then replace both nodes of a pair at once.

locals {
  group_count    = max(local.fixed_node_count, 1)
  group_names    = [for index in range(local.group_count) : var.scaling == null ? "${var.name}-${index + 1}" : var.name]
  boot_timeout_s = 600
  debian_owner   = "136693071363"
  debian_release = anytrue([for file in flatten(values(local.package_files)) : strcontains(file, "+trixie_")]) ? 13 : 12
}

data "aws_ami" "node" {
  owners             = var.ami_id == null ? [local.debian_owner] : null
  most_recent        = true
  include_deprecated = var.ami_id != null

  filter {
    name   = var.ami_id == null ? "name" : "image-id"
    values = [coalesce(var.ami_id, "debian-${local.debian_release}-${local.debian_architecture}-2*")]
  }

  lifecycle {
    precondition {
      condition     = var.ami_id != null || startswith(data.aws_vpc.this.arn, "arn:aws:")
      error_message = "Debian's images have another owner in this partition: set ami_id."
    }
    postcondition {
      condition     = self.architecture == var.architecture
      error_message = "The image ${self.id} is for ${self.architecture}, but the architecture is ${var.architecture}."
    }
  }
}

resource "aws_launch_template" "node" {
  count                  = local.group_count
  name_prefix            = "${local.group_names[count.index]}-"
  image_id               = data.aws_ami.node.id
  instance_type          = coalesce(var.instance_type, var.architecture == "arm64" ? "c6g.large" : "c6i.large")
  key_name               = var.ssh_key_name
  user_data              = base64encode(local.user_data[count.index])
  update_default_version = true
  tags                   = var.tags

  iam_instance_profile {
    arn = aws_iam_instance_profile.node.arn
  }

  metadata_options {
    http_endpoint               = "enabled"
    http_tokens                 = "required"
    http_put_response_hop_limit = 1
  }

  block_device_mappings {
    device_name = data.aws_ami.node.root_device_name

    ebs {
      volume_size           = var.disk_gib
      volume_type           = "gp3"
      encrypted             = true
      delete_on_termination = true
    }
  }

  # EC2 refuses a security group or a public address beside an existing interface.
  network_interfaces {
    device_index                = 0
    network_interface_id        = var.scaling == null ? aws_network_interface.node[count.index].id : null
    delete_on_termination       = var.scaling != null
    security_groups             = var.scaling == null ? null : [aws_security_group.node.id]
    associate_public_ip_address = var.scaling == null ? null : true
  }

  lifecycle {
    precondition {
      condition     = length(setintersection(local.resolvers, aws_network_interface.node[*].private_ip)) == 0
      error_message = "resolvers has the address of a node. A node needs DNS while no node works."
    }
  }
}

resource "aws_autoscaling_group" "node" {
  count    = local.group_count
  name     = local.group_names[count.index]
  min_size = var.scaling == null ? 1 : var.node_count
  max_size = var.scaling == null ? 1 : var.scaling.max_node_count

  # With an existing interface, a group takes its zone instead of its subnet.
  availability_zones  = var.scaling == null ? [element(data.aws_subnet.node[*].availability_zone, count.index)] : null
  vpc_zone_identifier = var.scaling == null ? null : local.subnet_ids

  target_group_arns         = aws_lb_target_group.this[*].arn
  health_check_type         = local.is_pair ? "EC2" : "ELB"
  health_check_grace_period = local.boot_timeout_s

  launch_template {
    id      = aws_launch_template.node[count.index].id
    version = aws_launch_template.node[count.index].latest_version
  }

  dynamic "tag" {
    for_each = merge(local.tags, { Name = local.group_names[count.index] })

    content {
      key                 = tag.key
      value               = tag.value
      propagate_at_launch = true
    }
  }

  # A node needs these to install itself.
  depends_on = [
    aws_eip_association.node,
    aws_iam_role_policy.node,
    aws_lb_listener.this,
    aws_s3_object.package,
    aws_s3_object.pair_key,
    aws_s3_object.policy,
    aws_vpc_security_group_egress_rule.all,
  ]
}
