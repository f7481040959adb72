# Two fabrics in the dialect of Maverics.
features:
  experimental.clusters: true
clusters:
  - name: regional-cache
    addresses:
      membership: /ip4/0.0.0.0/tcp/9450
      data: /ip4/0.0.0.0/tcp/9451
    discovery:
      method: static
      static:
        nodes:
          - endpoints:
              membership: /ip4/10.0.1.1/tcp/9450
          - endpoints:
              membership: /ip6/2001:db8::1/tcp/9450
    encryption:
      psk: <secrets.regional-psk>
  - name: global-routing
    addresses:
      membership: /ip4/0.0.0.0/tcp/9460
      data: /ip4/0.0.0.0/tcp/9461
    discovery:
      method: srvdns
      srvDNS:
        dnsAddress: "10.0.0.53:53"
        pollInterval: "45s"
        names:
          - _maverics-global._tcp.orchestrator.internal
    encryption:
      psk: <secrets.global-psk>
      nodeKey:
        file: /etc/neuwerk/node.key
caches:
  - name: regional-data
    type: cluster
    cluster:
      name: regional-cache
session:
  store:
    type: cluster
    cluster:
      name: regional-cache
http:
  routing:
    enabled: true
    type: cluster
    cluster:
      name: global-routing
