# A data plane that is also a relay, in the dialect of Runway.
cluster:
  role: data_plane
  data_plane:
    address: ["cp.example.net:9444", _neuwerk._tcp.example.net]
    node_id: edge-1
    cache_dir: /var/lib/neuwerk/bundles
    boot_policy: /etc/neuwerk/boot.yaml
    signing_key: 11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo=
    peers: ["192.0.2.7:9443"]
    retry_interval: 500ms
    heartbeat_interval: 1m30s
    max_offline: 7d
    relay: {enabled: true, address: ":9445"}
    tls: {enabled: true, cert_file: /etc/neuwerk/dp.crt, key_file: /etc/neuwerk/dp.key, ca_file: /etc/neuwerk/ca.crt}
