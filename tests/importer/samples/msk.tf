variable "zones" {
  default = 3
}

variable "topics" {
  type = map(object({
    partitions = number
    replicas   = optional(number, 3)
    config     = optional(map(string), {})
  }))
  default = {
    orders  = { partitions = 4 }
    scratch = { partitions = 1, replicas = 1, config = { "min.insync.replicas" = 1 } }
  }
}

locals {
  retention_hours = 3 * 24
}

resource "aws_subnet" "kafka" {
  count      = var.zones
  cidr_block = cidrsubnet("10.0.0.0/16", 8, count.index)
}

resource "aws_msk_configuration" "shop" {
  name              = "shop"
  server_properties = <<-END
    log.retention.hours = ${local.retention_hours}
    ssl.key.password = hunter2
  END
}

resource "aws_msk_cluster" "shop" {
  cluster_name           = "shop-${terraform.workspace}"
  kafka_version          = "3.9.x.kraft"
  number_of_broker_nodes = 2 * var.zones

  broker_node_group_info {
    instance_type  = "kafka.m7g.large"
    client_subnets = aws_subnet.kafka[*].id
  }

  configuration_info {
    arn      = aws_msk_configuration.shop.arn
    revision = aws_msk_configuration.shop.latest_revision
  }
}

resource "kafka_topic" "all" {
  for_each           = var.topics
  name               = "shop.${each.key}"
  partitions         = each.value.partitions
  replication_factor = each.value.replicas
  config             = merge({ "retention.ms" = data.external.policy.result }, each.value.config)
}
