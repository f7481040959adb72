# Everything that no rule allows is denied.
default_policy: deny
source_groups:
  # The build machines fetch code and packages.
  - id: ci-runners
    mode: enforce
    sources: {cidrs: [10.0.0.0/25]}
    rules:
      - id: source-code
        action: allow
        match: {hosts: [git.example.com], proto: tcp, dst_ports: [22, 443]}
      - id: packages
        action: allow
        match: {hosts: ['*.packages.example.org'], proto: tcp, dst_ports: [443]}
      - id: old-mirror # Remove it when nothing uses it.
        action: allow
        match: {dst_ips: [203.0.113.80], proto: tcp, dst_ports: [80]}

  - id: web-servers
    mode: enforce
    sources: {cidrs: [10.0.0.128/26]}
    rules:
      - {id: no-mail, action: deny, match: {proto: tcp, dst_ports: [25]}}
      - {id: payments, action: allow, match: {hosts: [payments.example.net], proto: tcp, dst_ports: [443]}}

  # Audit mode reports denials and lets the traffic pass.
  - id: staging
    mode: audit
    sources: {cidrs: [10.0.0.192/26]}
    default_action: deny

tests:
  - {name: runners can clone, from: 10.0.0.2, to: git.example.com, proto: tcp, dport: 443, expect: allow}
  - {name: no direct mail, from: 10.0.0.130, to: 198.51.100.10, proto: tcp, dport: 25, expect: deny}
