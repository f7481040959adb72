# Puts the network `filtered` behind Neuwerk. The policy is neuwerk/policy.yaml.
name: neuwerk-example

services:
  neuwerk:
    image: localhost/neuwerk:latest
    init: true
    restart: unless-stopped
    environment: {NEUWERK_GATEWAY: 172.30.0.1}
    networks: [egress, filtered] # Docker takes the default route from the name that sorts first.
    volumes: ["./neuwerk:/etc/neuwerk:ro", "state:/var/lib/neuwerk"]
    cap_drop: [ALL]
    cap_add:
      - SYS_ADMIN # loads and pins BPF programs
      - NET_ADMIN # attaches them
      - NET_RAW # opens packet sockets
      - IPC_LOCK # locks the buffers of AF_XDP
      # Whatever reads the network runs as an unprivileged user, who owns the stored files.
      - SETUID
      - SETGID
      - KILL
      - CHOWN
      - DAC_OVERRIDE
    security_opt: [apparmor=unconfined, no-new-privileges] # Docker's AppArmor profile forbids mounts.
    sysctls: {net.ipv4.ip_forward: 0, net.ipv4.ip_unprivileged_port_start: 0}
    healthcheck: {test: [CMD, neuwerkctl, ready], interval: 5s, start_period: 60s}

  # Replace this service with your own, and keep its last four keys.
  app:
    image: localhost/neuwerk:latest
    entrypoint: [busybox, sleep, inf]
    init: true
    networks: [filtered]
    dns: [172.30.0.1]
    cap_drop: [NET_RAW] # With it, a container could send frames to the host's side of the bridge.
    depends_on: {neuwerk: {condition: service_healthy}}

networks:
  egress: {}
  # Docker routes the containers to the gateway address, but does not take that address itself.
  filtered:
    enable_ipv6: false
    driver_opts:
      com.docker.network.bridge.inhibit_ipv4: "true"
      com.docker.network.bridge.enable_ip_masquerade: "false"
    ipam:
      config: [{subnet: 172.30.0.0/24, gateway: 172.30.0.1}]

volumes:
  state: {}
