# A control plane in the dialect of Runway.
listeners: [{id: http, address: ":8080", protocol: http}]
admin: {enabled: true, port: 8082}
cluster:
  role: control_plane
  control_plane:
    address: ":9444"
    skew_policy: n_minus_1
    require_node_uri: true
    tls: {enabled: true, cert_file: /etc/neuwerk/cp.crt, key_file: /etc/neuwerk/cp.key, client_ca_file: /etc/neuwerk/ca.crt}
