default_policy: deny
source_groups:
  - id: containers
    mode: enforce
    sources: {cidrs: [172.30.0.0/24]}
    default_action: reject
    rules:
      - {id: web, action: allow, match: {hosts: [example.com], proto: tcp, dst_ports: [80, 443]}}
