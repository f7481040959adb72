# /etc/neuwerk/config.yaml: settings of this node. Firewall rules go in the policy: `neuwerkctl policy apply`.
# `man neuwerk-config` lists every key with its range and default. Unknown keys are errors.
version: 1

# The API and the metrics can use a separate management interface.
# bootstrap:
#   management_interface: eth0

policy:
  # The default action for a policy that does not set default_policy: deny or allow.
  default: deny
  # The internal networks that this appliance protects. Default: the networks of the inside ports.
  # internal_cidr: [10.0.0.0/8]
  # neuwerkd loads this file at startup if no policy has been applied yet, and on reload (SIGHUP) if it was edited.
  # file: /etc/neuwerk/policy.yaml

dataplane:
  # One port carries both directions ("one-arm"). For two interfaces, use the other two lines instead.
  ports:
    - {interface: eth1, side: both, mode: auto}
    # - {interface: eth1, side: inside, mode: auto}
    # - {interface: eth2, side: outside, mode: auto}

  # Source NAT: auto (use the address of the outside port), none (route without NAT), or IPv4 addresses.
  snat: auto
  # nat: {groups: {mail: [203.0.113.5]}}
  # Clients get fair shares of the flow table and the NAT ports. Fixed limits are optional.
  # admission: {max_active_flows_per_source: 20000}
  # Services of this host that stay reachable on the data ports. Other inbound connections are dropped.
  host_services: []
  #   - {proto: tcp, port: 22, side: inside, sources: [10.0.0.0/24]}
  #   - {proto: icmp}

# The proxy runs when a rule has match.tls, or hosts on an HTTP port. `port` also serves clients with HTTPS_PROXY.
# proxy:
#   port: 3128
#   deny_response: forbidden

# The API (HTTPS) and the metrics listen on the management interface, or on loopback if none is set.
# http:
#   bind: 192.0.2.10:8443
#   tls_san: [gate.example.com]

metrics:
  # /metrics, /health and /ready have no authentication. A public address requires allow_public_bind: true.
  bind: 127.0.0.1:8080

# A cluster shares one policy between several nodes. Setting a key below makes this node a cluster member.
# cluster:
#   store:
#     bind: 192.0.2.10:9600
#     join_seed: 192.0.2.11:9601

log:
  level: info
