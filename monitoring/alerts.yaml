# Prometheus alert rules for Neuwerk. They expect the scrape job "neuwerk". See docs/operate/monitoring.md.
groups:
  - name: neuwerk
    rules:
      - alert: NeuwerkDown
        expr: up{job="neuwerk"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Prometheus cannot scrape neuwerkd.
          description: Run systemctl status neuwerkd on the node.

      - alert: NeuwerkNotReady
        expr: node_check_ok{job="neuwerk", check!="flow_table_headroom"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The readiness check {{ $labels.check }} fails.
          description: Run neuwerkctl ready on the node.

      - alert: NeuwerkCheckWarns
        expr: node_check_warning{job="neuwerk"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The check {{ $labels.check }} warns.
          description: Run neuwerkctl status on the node.

      - alert: NeuwerkPollerRestarting
        expr: increase(poller_restarts_total{job="neuwerk"}[15m]) > 2.5
        labels: {severity: warning}
        annotations:
          summary: The poller restarts repeatedly. New connections fail during each restart.
          description: Read journalctl -u neuwerkd.

      # Only a large table holds more than 1048576 flows, and it is full at 70%.
      - alert: NeuwerkFlowTableFilling
        expr: |
          dp_flow_table_utilization_ratio{job="neuwerk"} >= 0.7
          or dp_flow_table_utilization_ratio{job="neuwerk"} >= 0.6
          unless dp_active_flows{job="neuwerk"} > 1048576
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The flow table is at least 60% full.
          description: The table cannot grow. Check free memory and dataplane.flow_lines_max.

      - alert: NeuwerkCapacityDrops
        expr: |
          sum without (stage) (
            rate(dp_drops_total{job="neuwerk", reason=~"dropped_table_full|dropped_no_port|dropped_poller_busy|ring_full"}[2m])
          ) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The node drops allowed packets as {{ $labels.reason }}.
          description: Run neuwerkctl counters and neuwerkctl nat show.

      - alert: NeuwerkSourceThrottled
        expr: dp_admission_throttled_packets{job="neuwerk"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node throttles {{ $labels.source }} of group {{ $labels.source_group }} ({{ $labels.resource }}).
          description: Run neuwerkctl nat show. Look for a socket leak or a scan on that host.

      - alert: NeuwerkAuditLoss
        expr: increase(audit_lost_total{job="neuwerk"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: Some denials are missing from the audit findings.
          description: Look for a scanning client with neuwerkctl events.

      - alert: NeuwerkLogLoss
        expr: increase(log_export_lost_total{job="neuwerk"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: A log output has lost records.
          description: Run neuwerkctl log-export status on the node.

      - alert: NeuwerkDnsUpstreamDown
        expr: dns_upstreams_silent{job="neuwerk"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: An upstream resolver does not answer.
          description: neuwerkctl ready names the upstream.

      - alert: NeuwerkDnsFailures
        expr: |
          sum without (result, reason, source_group) (rate(dns_queries_total{
            job="neuwerk", reason=~"upstream_error|upstream_mismatch|rate_limited|overloaded|not_granted"
          }[5m]))
          / sum without (result, reason, source_group) (rate(dns_queries_total{job="neuwerk"}[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: More than 5% of DNS queries fail. Policy denials do not count.
          description: Group dns_queries_total by reason.

      - alert: NeuwerkDnsGrantsFilling
        expr: sum without (source_group) (dp_dns_grants{job="neuwerk"}) > 131072
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The DNS grant table is filling up. A full table evicts grants.
          description: Find the source with neuwerkctl dns grants.

      - alert: NeuwerkPolicyNotApplied
        expr: policy_committed_version{job="neuwerk"} > policy_applied_version{job="neuwerk"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node does not enforce the newest policy revision.
          description: Run neuwerkctl policy status on the node.

      - alert: NeuwerkQuorumAtRisk
        expr: cluster_losses_survived{job="neuwerk"} == 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The cluster cannot tolerate the loss of another voter.
          description: Run neuwerkctl cluster info.

      - alert: NeuwerkLeaderFlapping
        expr: increase(raft_leader_changes_total{job="neuwerk"}[15m]) > 3.5
        labels: {severity: warning}
        annotations:
          summary: The Raft leader changes repeatedly.
          description: Check disk and network latency, and cluster.store.profile.

      - alert: NeuwerkCertificateExpiring
        expr: cert_expiry_seconds{job="neuwerk"} < 14 * 86400
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The cluster certificate of the node expires within 14 days.
          description: Automatic renewal has not succeeded. Read journalctl -u neuwerkd.

      - alert: NeuwerkDataPlaneDisconnected
        expr: dist_connected{job="neuwerk"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The data plane receives no policy updates.
          description: Run neuwerkctl status on the node.

      - alert: NeuwerkBundleRejected
        expr: increase(dist_nacks_total{job="neuwerk"}[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: A data plane rejected a policy bundle as {{ $labels.code }}.
          description: Run neuwerkctl nodes list on the control plane.

      - alert: NeuwerkPairRoles
        expr: pair_active_nodes{job="neuwerk"} != 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The node sees no active node of its pair, or two.
          description: Run neuwerkctl pair status on both nodes.

      - alert: NeuwerkPairNotInSync
        expr: pair_in_sync{job="neuwerk"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A failover would lose connections.
          description: Run neuwerkctl pair status on both nodes.

      - alert: NeuwerkPairPeerNotReady
        expr: pair_peer_ready{job="neuwerk"} == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The other node of the pair cannot serve.
          description: Run neuwerkctl pair status on both nodes.

      - alert: NeuwerkPairKeepalivedDown
        expr: pair_keepalived_up{job="neuwerk"} == 0 or pair_peer_keepalived_up{job="neuwerk"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: keepalived is stopped or silent on a node of the pair.
          description: Run neuwerkctl pair status, and restart keepalived where it says.

      - alert: NeuwerkPairRouteElsewhere
        expr: min by (job, instance) (pair_takeover_here{job="neuwerk"}) == 0 and max by (job, instance) (pair_active{job="neuwerk"}) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A route or address of the cloud does not point at the active node.
          description: Run neuwerkctl pair status on both nodes.

      - alert: NeuwerkPairTakeoverFailing
        expr: pair_takeover_failing{job="neuwerk"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node cannot check or move the routes of the cloud.
          description: Run neuwerkctl pair status, which shows the error.

      - alert: NeuwerkPairSettingsDiffer
        expr: pair_differing_settings{job="neuwerk"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The nodes of the pair have different settings.
          description: Run neuwerkctl pair status on both nodes.
