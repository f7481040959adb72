# Declares the inputs. docs/install/aws.md explains them.

variable "name" {
  description = "Prefix of the names of all resources. It must be unique in the account and region."
  type        = string
  default     = "neuwerk"
  nullable    = false

  validation {
    condition     = can(regex("^[a-z][a-z0-9-]{1,26}[a-z0-9]$", var.name))
    error_message = "The name must have 3 to 28 lowercase letters, digits or hyphens, start with a letter, and not end with a hyphen."
  }
}

variable "form" {
  description = "`pair` for an active node and a standby, or `balancer` for active nodes behind a Gateway Load Balancer."
  type        = string
  default     = "pair"
  nullable    = false

  validation {
    condition     = contains(["pair", "balancer"], var.form)
    error_message = "The form must be \"pair\" or \"balancer\"."
  }
}

variable "vpc_id" {
  description = "The VPC of the nodes and the clients."
  type        = string
  nullable    = false
}

variable "subnet_ids" {
  description = "Public subnets for the nodes. A pair takes one or two. A balancer takes one in each zone."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = length(var.subnet_ids) <= (var.form == "pair" ? 2 : 16)
    error_message = "A pair takes at most 2 subnets, and a balancer at most 16."
  }
}

variable "subnet_id" {
  description = "Short for `subnet_ids` with one subnet."
  type        = string
  default     = null

  validation {
    condition     = (var.subnet_id == null) != (length(var.subnet_ids) == 0)
    error_message = "Set either subnet_ids or subnet_id."
  }
}

variable "route_table_ids" {
  description = "The clients' route tables. The module creates the route 0.0.0.0/0 in each."
  type        = list(string)
  nullable    = false

  validation {
    condition     = length(var.route_table_ids) >= 1 && length(var.route_table_ids) <= 32
    error_message = "List 1 to 32 route tables."
  }
}

variable "client_cidrs" {
  description = "The clients' IPv4 networks."
  type        = list(string)
  nullable    = false

  validation {
    condition = length(var.client_cidrs) >= 1 && length(var.client_cidrs) <= 48 && alltrue([
      for cidr in var.client_cidrs : can(cidrnetmask(cidr)) && try(cidrsubnet(cidr, 0, 0) == cidr, false) && cidr != "0.0.0.0/0"
    ])
    error_message = "List 1 to 48 IPv4 networks without host bits, such as 10.0.1.0/24. 0.0.0.0/0 is not allowed."
  }
}

variable "policy" {
  description = "The policy as YAML or JSON text, such as `file(\"policy.yaml\")`."
  type        = string
  nullable    = false

  validation {
    condition     = can(keys(yamldecode(var.policy)))
    error_message = "The policy must be the text of a YAML or JSON document. For a file, write file(\"policy.yaml\")."
  }
}

variable "package_directory" {
  description = "The directory with the Debian packages from scripts/package. It can be omitted if the image of `ami_id` has Neuwerk."
  type        = string
  default     = null

  validation {
    condition     = var.package_directory != null || var.ami_id != null
    error_message = "Set package_directory, or set ami_id to an image that has Neuwerk."
  }
}

variable "architecture" {
  description = "`x86_64` or `arm64`."
  type        = string
  default     = "x86_64"
  nullable    = false

  validation {
    condition     = contains(["x86_64", "arm64"], var.architecture)
    error_message = "The architecture must be \"x86_64\" or \"arm64\"."
  }
}

variable "ami_id" {
  description = "A Debian image with cloud-init. The default is the newest official image of the release that the packages are for."
  type        = string
  default     = null
}

variable "instance_type" {
  description = "The default is c6i.large, or c6g.large for arm64."
  type        = string
  default     = null
}

variable "disk_gib" {
  description = "Size of each node's encrypted disk."
  type        = number
  default     = 16
  nullable    = false
}

variable "node_count" {
  description = "Number of nodes behind a balancer. With `scaling`, it is the minimum."
  type        = number
  default     = 2
  nullable    = false

  validation {
    condition     = contains(var.form == "pair" ? [2] : range(1, 33), var.node_count)
    error_message = "A pair has 2 nodes, and a balancer 1 to 32."
  }
}

variable "scaling" {
  description = "Lets a balancer add nodes by CPU load. The nodes then have no fixed public addresses."
  type        = object({ max_node_count = number, cpu_percent = optional(number, 50) })
  default     = null

  validation {
    condition     = var.scaling == null ? true : var.form == "balancer" && var.scaling.max_node_count >= var.node_count
    error_message = "Scaling needs the form \"balancer\", and a max_node_count of at least node_count."
  }
}

variable "elastic_address_ids" {
  description = "Allocation IDs of existing Elastic IP addresses for the clients' traffic: one for a pair, or one for each node of a balancer."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = contains([0, var.form == "pair" ? 1 : var.scaling == null ? var.node_count : 0], length(var.elastic_address_ids))
    error_message = "A pair takes one address. A balancer takes one for each node, and none with scaling."
  }
}

variable "admin_cidrs" {
  description = "IPv4 networks that may use SSH. The web console is reached through SSH."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = length(var.admin_cidrs) <= 8 && alltrue([for cidr in var.admin_cidrs : can(cidrnetmask(cidr)) && try(cidrsubnet(cidr, 0, 0) == cidr, false)])
    error_message = "List up to 8 IPv4 networks without host bits, such as 192.0.2.7/32."
  }
}

variable "ssh_key_name" {
  description = "The EC2 key pair for SSH."
  type        = string
  default     = null
}

variable "resolvers" {
  description = "The DNS servers that the nodes and their DNS proxies ask. The default is the resolver of the VPC."
  type        = list(string)
  default     = []
  nullable    = false

  validation {
    condition     = length(var.resolvers) <= 3 && alltrue([for address in var.resolvers : can(cidrnetmask("${address}/32"))])
    error_message = "List up to 3 IPv4 addresses."
  }
}

variable "settings" {
  description = "Further sections of config.yaml. A key of a section replaces the module's key. They become user data, so put no secret here."
  type        = any
  default     = {}
  nullable    = false

  validation {
    condition     = try(length(setintersection(keys(var.settings), ["cloud", "pair"])) == 0, false)
    error_message = "The settings must be a mapping without the sections cloud and pair, which the module writes."
  }
}

variable "api_endpoint" {
  description = "The URL to which the nodes send all calls of EC2 and S3, instead of the region's endpoints."
  type        = string
  default     = null
}

variable "s3_endpoint" {
  description = "The URL to which the nodes send the calls of S3. It takes precedence over api_endpoint."
  type        = string
  default     = null
}

variable "ec2_endpoint" {
  description = "The URL to which the nodes send the calls of EC2. It takes precedence over api_endpoint."
  type        = string
  default     = null
}

variable "metadata_endpoint" {
  description = "The URL of the instance metadata service."
  type        = string
  default     = "http://169.254.169.254"
  nullable    = false
}

variable "tags" {
  description = "Tags for all resources."
  type        = map(string)
  default     = {}
  nullable    = false
}
