---
# The header stays.
x-owner: 'network team'
default_policy:   deny   # aligned

sets:
- id: partners
  entries: [   # one on each line
    192.0.2.1,   # first
    # above the second
    "192.0.2.2",
    {value: 192.0.2.3, expires: '2099-01-01'}  # last
  ]
- {id: ports, entries: [ 80,443, ]}
source_groups:   # on the key
    # above the first group
    -   id: wide
        description: |
            two lines
            # and no comment
        mode: enforce
        sources:
            cidrs:
                - 10.0.0.0/24  # one floor
                # - 10.0.9.0/24
                - 10.0.1.0/24
        rules:
            - description: >-
                folded
                text
              id: block
              action: allow
              match:
                  hosts:
                  - a.example
# at the margin
            -
              id: bare-dash
              action: deny
              description:
              match: {}

            - {id: wrapped, action: allow,
               match: {proto: tcp,   # inside
                       dst_ports: [22]}}
    -   {id: flow, mode: audit, sources: {cidrs: [10.1.0.0/24]}, rules: [{id: a, action: deny, match: {}}, {"id": "b", action: deny, match: {}}]}
    -   id: empty
        mode: enforce
        rules: []  # none yet
        sources: {cidrs: [10.2.0.0/24]}
inbound:
# The end stays.
