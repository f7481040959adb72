# Tests of alerts.yaml: promtool test rules alerts_test.yaml
# Each alert is quiet at first, fires only for the instance "failing", and resolves.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: up{job="neuwerk", instance="failing"}
        values: 1x4 0x3 1x9
      - series: up{job="neuwerk", instance="brief"}
        values: 1x4 0x1 1x11
      - series: up{job="other", instance="other"}
        values: 0x20
    alert_rule_test:
      - {alertname: NeuwerkDown, eval_time: 6m, exp_alerts: []}
      - alertname: NeuwerkDown
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: critical}
            exp_annotations:
              summary: Prometheus cannot scrape neuwerkd.
              description: Run systemctl status neuwerkd on the node.
      - {alertname: NeuwerkDown, eval_time: 9m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: node_check_warning{job="neuwerk", instance="failing", check="storage"}
        values: 0x4 1x11 0x9
      - series: node_check_warning{job="neuwerk", instance="brief", check="storage"}
        values: 0x4 1x8 0x12
    alert_rule_test:
      - {alertname: NeuwerkCheckWarns, eval_time: 14m, exp_alerts: []}
      - alertname: NeuwerkCheckWarns
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning, check: storage}
            exp_annotations:
              summary: The check storage warns.
              description: Run neuwerkctl status on the node.
      - {alertname: NeuwerkCheckWarns, eval_time: 17m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: node_check_ok{job="neuwerk", instance="failing", check="next_hop"}
        values: 1x4 0x3 1x9
      - series: node_check_ok{job="neuwerk", instance="brief", check="next_hop"}
        values: 1x4 0x1 1x11
      - series: node_check_ok{job="neuwerk", instance="busy", check="flow_table_headroom"}
        values: 0x20
    alert_rule_test:
      - {alertname: NeuwerkNotReady, eval_time: 6m, exp_alerts: []}
      - alertname: NeuwerkNotReady
        eval_time: 7m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: critical, check: next_hop}
            exp_annotations:
              summary: The readiness check next_hop fails.
              description: Run neuwerkctl ready on the node.
      - {alertname: NeuwerkNotReady, eval_time: 9m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: poller_restarts_total{job="neuwerk", instance="failing"}
        values: 0x19 1 2 3x20
      - series: poller_restarts_total{job="neuwerk", instance="twice"}
        values: 0x19 1 2x21
    alert_rule_test:
      - {alertname: NeuwerkPollerRestarting, eval_time: 21m, exp_alerts: []}
      - alertname: NeuwerkPollerRestarting
        eval_time: 22m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: The poller restarts repeatedly. New connections fail during each restart.
              description: Read journalctl -u neuwerkd.
      - {alertname: NeuwerkPollerRestarting, eval_time: 40m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: dp_flow_table_utilization_ratio{job="neuwerk", instance="failing"}
        values: 0.59x4 0.6x11 0.59x9
      - series: dp_flow_table_utilization_ratio{job="neuwerk", instance="brief"}
        values: 0.59x4 0.6x9 0.59x11
      - series: dp_flow_table_utilization_ratio{job="neuwerk", instance="large"}
        values: 0.69x26
      - series: dp_active_flows{job="neuwerk", instance="large"}
        values: 1447000x26
    alert_rule_test:
      - {alertname: NeuwerkFlowTableFilling, eval_time: 14m, exp_alerts: []}
      - alertname: NeuwerkFlowTableFilling
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: The flow table is at least 60% full.
              description: The table cannot grow. Check free memory and dataplane.flow_lines_max.
      - {alertname: NeuwerkFlowTableFilling, eval_time: 17m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: dp_drops_total{job="neuwerk", instance="failing", stage="poller", reason="dropped_no_port"}
        values: 0x4 60+60x9 600x9
      # One refused source can be a whole site, for example behind another NAT.
      - series: dp_admission_throttled_packets{job="neuwerk", instance="failing", resource="ports", source="10.0.0.1"}
        values: 50x24
      - series: dp_drops_total{job="neuwerk", instance="brief", stage="ring", reason="ring_full"}
        values: 0x4 900x19
      - series: dp_drops_total{job="neuwerk", instance="denying", stage="xdp", reason="denied_by_rule"}
        values: 0+900x24
    alert_rule_test:
      - {alertname: NeuwerkCapacityDrops, eval_time: 9m, exp_alerts: []}
      - alertname: NeuwerkCapacityDrops
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: critical, reason: dropped_no_port}
            exp_annotations:
              summary: The node drops allowed packets as dropped_no_port.
              description: Run neuwerkctl counters and neuwerkctl nat show.
      - {alertname: NeuwerkCapacityDrops, eval_time: 20m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: dp_admission_throttled_packets{job="neuwerk", instance="busy", resource="ports", source="10.0.0.2", source_group="apps"}
        values: 50x9 stale
      - series: dp_admission_throttled_packets{job="neuwerk", instance="calm"}
        values: 0x12
    alert_rule_test:
      - {alertname: NeuwerkSourceThrottled, eval_time: 4m, exp_alerts: []}
      - alertname: NeuwerkSourceThrottled
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: busy, severity: warning, resource: ports, source: 10.0.0.2, source_group: apps}
            exp_annotations:
              summary: The node throttles 10.0.0.2 of group apps (ports).
              description: Run neuwerkctl nat show. Look for a socket leak or a scan on that host.
      - {alertname: NeuwerkSourceThrottled, eval_time: 12m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: audit_lost_total{job="neuwerk", instance="failing"}
        values: 0x4 9x19
      - series: audit_lost_total{job="neuwerk", instance="restarted"}
        values: 9x4 0x19
    alert_rule_test:
      - {alertname: NeuwerkAuditLoss, eval_time: 4m, exp_alerts: []}
      - alertname: NeuwerkAuditLoss
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: Some denials are missing from the audit findings.
              description: Look for a scanning client with neuwerkctl events.
      - {alertname: NeuwerkAuditLoss, eval_time: 20m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: log_export_lost_total{job="neuwerk", instance="failing"}
        values: 0x4 9x19
      - series: log_export_lost_total{job="neuwerk", instance="restarted"}
        values: 9x4 0x19
    alert_rule_test:
      - {alertname: NeuwerkLogLoss, eval_time: 4m, exp_alerts: []}
      - alertname: NeuwerkLogLoss
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: A log output has lost records.
              description: Run neuwerkctl log-export status on the node.
      - {alertname: NeuwerkLogLoss, eval_time: 20m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: dns_upstreams_silent{job="neuwerk", instance="failing"}
        values: 0x4 1x6 0x9
      - series: dns_upstreams_silent{job="neuwerk", instance="brief"}
        values: 0x4 1x4 0x11
    alert_rule_test:
      - {alertname: NeuwerkDnsUpstreamDown, eval_time: 9m, exp_alerts: []}
      - alertname: NeuwerkDnsUpstreamDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: An upstream resolver does not answer.
              description: neuwerkctl ready names the upstream.
      - {alertname: NeuwerkDnsUpstreamDown, eval_time: 12m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: dns_queries_total{job="neuwerk", instance="failing", result="allow", reason="policy_allow"}
        values: 0+100x24
      - series: dns_queries_total{job="neuwerk", instance="failing", result="deny", reason="upstream_error"}
        values: 0x4 60+60x9 600x9
      - series: dns_queries_total{job="neuwerk", instance="denying", result="deny", reason="policy_deny"}
        values: 0+100x24
      - series: dns_queries_total{job="neuwerk", instance="denying", result="deny", reason="upstream_error"}
        values: 0+4x24
      - series: dns_queries_total{job="neuwerk", instance="idle", result="deny", reason="upstream_error"}
        values: 7x24
    alert_rule_test:
      - {alertname: NeuwerkDnsFailures, eval_time: 9m, exp_alerts: []}
      - alertname: NeuwerkDnsFailures
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: critical}
            exp_annotations:
              summary: More than 5% of DNS queries fail. Policy denials do not count.
              description: Group dns_queries_total by reason.
      - {alertname: NeuwerkDnsFailures, eval_time: 22m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: dp_dns_grants{job="neuwerk", instance="failing", source_group="a"}
        values: 65000x20
      - series: dp_dns_grants{job="neuwerk", instance="failing", source_group="b"}
        values: 60000x4 70000x6 60000x9
    alert_rule_test:
      - {alertname: NeuwerkDnsGrantsFilling, eval_time: 9m, exp_alerts: []}
      - alertname: NeuwerkDnsGrantsFilling
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: The DNS grant table is filling up. A full table evicts grants.
              description: Find the source with neuwerkctl dns grants.
      - {alertname: NeuwerkDnsGrantsFilling, eval_time: 12m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: policy_committed_version{job="neuwerk", instance="failing"}
        values: 7x4 8x15
      - series: policy_applied_version{job="neuwerk", instance="failing"}
        values: 7x11 8x8
    alert_rule_test:
      - {alertname: NeuwerkPolicyNotApplied, eval_time: 9m, exp_alerts: []}
      - alertname: NeuwerkPolicyNotApplied
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: The node does not enforce the newest policy revision.
              description: Run neuwerkctl policy status on the node.
      - {alertname: NeuwerkPolicyNotApplied, eval_time: 12m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: cluster_losses_survived{job="neuwerk", instance="failing"}
        values: 1x4 0x11 1x9
      - series: cluster_losses_survived{job="neuwerk", instance="brief"}
        values: 1x4 0x9 1x11
    alert_rule_test:
      - {alertname: NeuwerkQuorumAtRisk, eval_time: 14m, exp_alerts: []}
      - alertname: NeuwerkQuorumAtRisk
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: The cluster cannot tolerate the loss of another voter.
              description: Run neuwerkctl cluster info.
      - {alertname: NeuwerkQuorumAtRisk, eval_time: 17m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: raft_leader_changes_total{job="neuwerk", instance="failing"}
        values: 0x19 1 2 3 4x20
      - series: raft_leader_changes_total{job="neuwerk", instance="upgraded"}
        values: 0x19 1 2 3x21
    alert_rule_test:
      - {alertname: NeuwerkLeaderFlapping, eval_time: 22m, exp_alerts: []}
      - alertname: NeuwerkLeaderFlapping
        eval_time: 23m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: The Raft leader changes repeatedly.
              description: Check disk and network latency, and cluster.store.profile.
      - {alertname: NeuwerkLeaderFlapping, eval_time: 40m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: cert_expiry_seconds{job="neuwerk", instance="failing"}
        values: 1300000x4 1200000x16 1300000x9
      - series: cert_expiry_seconds{job="neuwerk", instance="brief"}
        values: 1300000x4 1200000x14 1300000x11
    alert_rule_test:
      - {alertname: NeuwerkCertificateExpiring, eval_time: 19m, exp_alerts: []}
      - alertname: NeuwerkCertificateExpiring
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: The cluster certificate of the node expires within 14 days.
              description: Automatic renewal has not succeeded. Read journalctl -u neuwerkd.
      - {alertname: NeuwerkCertificateExpiring, eval_time: 22m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: dist_connected{job="neuwerk", instance="failing"}
        values: 1x4 0x6 1x9
      - series: dist_connected{job="neuwerk", instance="brief"}
        values: 1x4 0x4 1x11
    alert_rule_test:
      - {alertname: NeuwerkDataPlaneDisconnected, eval_time: 9m, exp_alerts: []}
      - alertname: NeuwerkDataPlaneDisconnected
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: The data plane receives no policy updates.
              description: Run neuwerkctl status on the node.
      - {alertname: NeuwerkDataPlaneDisconnected, eval_time: 12m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: dist_nacks_total{job="neuwerk", instance="failing", code="bad_signature"}
        values: 0x4 1x19
    alert_rule_test:
      - {alertname: NeuwerkBundleRejected, eval_time: 4m, exp_alerts: []}
      - alertname: NeuwerkBundleRejected
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning, code: bad_signature}
            exp_annotations:
              summary: A data plane rejected a policy bundle as bad_signature.
              description: Run neuwerkctl nodes list on the control plane.
      - {alertname: NeuwerkBundleRejected, eval_time: 20m, exp_alerts: []}

  - interval: 1m
    input_series:
      - series: pair_active_nodes{job="neuwerk", instance="failing"}
        values: 1x19 2x19
    alert_rule_test:
      - {alertname: NeuwerkPairRoles, eval_time: 20m, exp_alerts: []}
      - alertname: NeuwerkPairRoles
        eval_time: 21m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: critical}
            exp_annotations:
              summary: The node sees no active node of its pair, or two.
              description: Run neuwerkctl pair status on both nodes.

  - interval: 1m
    input_series:
      - series: pair_in_sync{job="neuwerk", instance="failing"}
        values: 1x19 0x19
    alert_rule_test:
      - {alertname: NeuwerkPairNotInSync, eval_time: 21m, exp_alerts: []}
      - alertname: NeuwerkPairNotInSync
        eval_time: 22m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: A failover would lose connections.
              description: Run neuwerkctl pair status on both nodes.

  - interval: 1m
    input_series:
      - series: pair_peer_ready{job="neuwerk", instance="failing"}
        values: 1x19 0x19
    alert_rule_test:
      - {alertname: NeuwerkPairPeerNotReady, eval_time: 34m, exp_alerts: []}
      - alertname: NeuwerkPairPeerNotReady
        eval_time: 35m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: The other node of the pair cannot serve.
              description: Run neuwerkctl pair status on both nodes.

  - interval: 1m
    input_series:
      - series: pair_keepalived_up{job="neuwerk", instance="failing"}
        values: 1x19 0x19
      - series: pair_peer_keepalived_up{job="neuwerk", instance="peer"}
        values: 1x19 0x19
    alert_rule_test:
      - {alertname: NeuwerkPairKeepalivedDown, eval_time: 20m, exp_alerts: []}
      - alertname: NeuwerkPairKeepalivedDown
        eval_time: 21m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: critical}
            exp_annotations:
              summary: keepalived is stopped or silent on a node of the pair.
              description: Run neuwerkctl pair status, and restart keepalived where it says.
          - exp_labels: {job: neuwerk, instance: peer, severity: critical}
            exp_annotations:
              summary: keepalived is stopped or silent on a node of the pair.
              description: Run neuwerkctl pair status, and restart keepalived where it says.

  - interval: 1m
    input_series:
      - series: pair_takeover_here{job="neuwerk", instance="failing", name="rtb-1"}
        values: 1x19 0x19
      - series: pair_active{job="neuwerk", instance="failing"}
        values: 1x39
      - series: pair_takeover_here{job="neuwerk", instance="standby", name="rtb-1"}
        values: 0x39
      - series: pair_active{job="neuwerk", instance="standby"}
        values: 0x39
      - series: pair_takeover_failing{job="neuwerk", instance="failing"}
        values: 0x19 1x19
    alert_rule_test:
      - {alertname: NeuwerkPairRouteElsewhere, eval_time: 21m, exp_alerts: []}
      - alertname: NeuwerkPairRouteElsewhere
        eval_time: 22m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: critical}
            exp_annotations:
              summary: A route or address of the cloud does not point at the active node.
              description: Run neuwerkctl pair status on both nodes.
      - {alertname: NeuwerkPairTakeoverFailing, eval_time: 24m, exp_alerts: []}
      - alertname: NeuwerkPairTakeoverFailing
        eval_time: 25m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: The node cannot check or move the routes of the cloud.
              description: Run neuwerkctl pair status, which shows the error.

  - interval: 1m
    input_series:
      - series: pair_differing_settings{job="neuwerk", instance="failing"}
        values: 0x19 1x19
    alert_rule_test:
      - {alertname: NeuwerkPairSettingsDiffer, eval_time: 34m, exp_alerts: []}
      - alertname: NeuwerkPairSettingsDiffer
        eval_time: 35m
        exp_alerts:
          - exp_labels: {job: neuwerk, instance: failing, severity: warning}
            exp_annotations:
              summary: The nodes of the pair have different settings.
              description: Run neuwerkctl pair status on both nodes.
