# It relies on each meaning that only language 1 has.
default_policy: deny
source_groups:
  - id: apps
    mode: enforce
    sources: {cidrs: [10.0.0.0/24]}
    rules:
      - {id: watch, action: deny, mode: audit, match: {proto: tcp, dst_ports: [2222]}}  # opens the port
      - id: web
        action: allow
        match: {dns_hostname: '\.example\.com$', proto: tcp, dst_ports: [8443]}
      - {id: bank, action: allow, match: {dst_ports: [443], tls: {sni: [bank.example.com]}}}
      - id: anonymous
        action: deny
        match:
          dst_ports: [9443]
          tls: {mode: intercept, http: {request: {headers: {deny_present: [authorization]}}}}
