# SPDX-License-Identifier: GPL-2.0-or-later
# For promtool test rules. Each series is well for 70 minutes, then fails: no alert until that has lasted long enough.
rule_files: [../../dist/prometheus-rules.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="storaged",instance="n1:8006"}', values: 1+0x69 0+0x70}
    alert_rule_test:
      - {alertname: StoragedDown, eval_time: 72m}
      - alertname: StoragedDown
        eval_time: 73m
        exp_alerts:
          - exp_labels: {job: "storaged", instance: "n1:8006", severity: "critical"}
            exp_annotations: {summary: "storaged on n1:8006 can't be scraped"}
  - interval: 1m
    input_series:
      - {series: 'storaged_storage_up{node="n1",storage="ibm"}', values: 1+0x69 0+0x70}
    alert_rule_test:
      - {alertname: StoragedStorageDown, eval_time: 71m}
      - alertname: StoragedStorageDown
        eval_time: 72m
        exp_alerts:
          - exp_labels: {node: "n1", storage: "ibm", severity: "critical"}
            exp_annotations: {summary: "Storage ibm is not active on n1"}
  - interval: 1m
    input_series:
      - {series: 'storaged_storage_used_bytes{node="n1",storage="ibm"}', values: 84+0x69 85+0x70}
      - {series: 'storaged_storage_size_bytes{node="n1",storage="ibm"}', values: 100+0x69 100+0x70}
    alert_rule_test:
      - {alertname: StoragedStorageNearlyFull, eval_time: 79m}
      - alertname: StoragedStorageNearlyFull
        eval_time: 80m
        exp_alerts:
          - exp_labels: {storage: "ibm", severity: "warning"}
            exp_annotations: {summary: "Storage ibm is at least 85% full"}
  - interval: 1m
    input_series:
      - {series: 'storaged_storage_used_bytes{node="n1",storage="ibm"}', values: 94+0x69 95+0x70}
      - {series: 'storaged_storage_size_bytes{node="n1",storage="ibm"}', values: 100+0x69 100+0x70}
    alert_rule_test:
      - {alertname: StoragedStorageFull, eval_time: 71m}
      - alertname: StoragedStorageFull
        eval_time: 72m
        exp_alerts:
          - exp_labels: {storage: "ibm", severity: "critical"}
            exp_annotations: {summary: "Storage ibm is at least 95% full"}
  - interval: 1m
    input_series:
      - {series: 'storaged_storage_full_timestamp_seconds{node="n1",storage="ibm"}', values: 700000+0x69 600000+0x70}
    alert_rule_test:
      - {alertname: StoragedStorageFillingUp, eval_time: 129m}
      - alertname: StoragedStorageFillingUp
        eval_time: 130m
        exp_alerts:
          - exp_labels: {storage: "ibm", severity: "warning"}
            exp_annotations: {summary: "Storage ibm will be full within a week"}
  - interval: 1m
    input_series:
      - {series: 'storaged_storage_latency_seconds{node="n1",storage="ibm"}', values: 0.9+0x69 1.1+0x70}
    alert_rule_test:
      - {alertname: StoragedStorageSlow, eval_time: 79m}
      - alertname: StoragedStorageSlow
        eval_time: 80m
        exp_alerts:
          - exp_labels: {node: "n1", storage: "ibm", severity: "warning"}
            exp_annotations: {summary: "Storage ibm takes over a second to answer n1"}
  - interval: 1m
    input_series:
      - {series: 'storaged_storage_health_checks{node="n1",storage="ibm",severity="error"}', values: 0+0x69 1+0x70}
    alert_rule_test:
      - {alertname: StoragedHealthCheck, eval_time: 74m}
      - alertname: StoragedHealthCheck
        eval_time: 75m
        exp_alerts:
          - exp_labels: {storage: "ibm", severity: "warning"}
            exp_annotations: {summary: "Storage ibm has a failing health check"}
  - interval: 1m
    input_series:
      - {series: 'storaged_lun_paths_active{node="n1",wwid="3600a"}', values: 4+0x69 3+0x70}
      - {series: 'storaged_lun_paths{node="n1",wwid="3600a"}', values: 4+0x69 4+0x70}
    alert_rule_test:
      - {alertname: StoragedPathLost, eval_time: 72m}
      - alertname: StoragedPathLost
        eval_time: 73m
        exp_alerts:
          - exp_labels: {node: "n1", severity: "warning"}
            exp_annotations: {summary: "Node n1 has lost paths to LUNs"}
  - interval: 1m
    input_series:
      - {series: 'storaged_lun_paths_active{node="n1",wwid="3600a"}', values: 1+0x69 0+0x70}
    alert_rule_test:
      - {alertname: StoragedLunFailed, eval_time: 71m}
      - alertname: StoragedLunFailed
        eval_time: 72m
        exp_alerts:
          - exp_labels: {node: "n1", wwid: "3600a", severity: "critical"}
            exp_annotations: {summary: "Node n1 has no usable path to LUN 3600a"}
  - interval: 1m
    input_series:
      - {series: 'storaged_cluster_quorate{node="n1"}', values: 1+0x69 0+0x70}
    alert_rule_test:
      - {alertname: StoragedNoQuorum, eval_time: 71m}
      - alertname: StoragedNoQuorum
        eval_time: 72m
        exp_alerts:
          - exp_labels: {node: "n1", severity: "critical"}
            exp_annotations: {summary: "Node n1 has no quorum"}
  - interval: 1m
    input_series:
      - {series: 'storaged_cluster_member_online{node="n1",member="n2"}', values: 1+0x69 0+0x70}
      - {series: 'storaged_cluster_quorate{node="n1"}', values: 1+0x69 1+0x70}
    alert_rule_test:
      - {alertname: StoragedNodeOffline, eval_time: 71m}
      - alertname: StoragedNodeOffline
        eval_time: 72m
        exp_alerts:
          - exp_labels: {member: "n2", severity: "critical"}
            exp_annotations: {summary: "Node n2 is offline"}
  - interval: 1m
    input_series:
      - {series: 'storaged_workers_abandoned{node="n1"}', values: 0+0x69 1+0x70}
    alert_rule_test:
      - {alertname: StoragedWorkersHang, eval_time: 74m}
      - alertname: StoragedWorkersHang
        eval_time: 75m
        exp_alerts:
          - exp_labels: {node: "n1", severity: "warning"}
            exp_annotations: {summary: "Worker processes on n1 hang in the kernel"}
  - interval: 1m
    input_series:
      - {series: 'storaged_certificate_expiry_timestamp_seconds{node="n1",certificate="https"}', values: 1300000+0x69 1200000+0x70}
    alert_rule_test:
      - {alertname: StoragedCertificateExpires, eval_time: 79m}
      - alertname: StoragedCertificateExpires
        eval_time: 80m
        exp_alerts:
          - exp_labels: {node: "n1", certificate: "https", severity: "warning"}
            exp_annotations: {summary: "The https certificate of n1 expires within 14 days"}
  - interval: 1m
    input_series:
      - {series: 'storaged_notifications_total{node="n1",result="error"}', values: 3+0x69 4+1x70}
    alert_rule_test:
      - {alertname: StoragedNotificationsFail, eval_time: 79m}
      - alertname: StoragedNotificationsFail
        eval_time: 80m
        exp_alerts:
          - exp_labels: {node: "n1", result: "error", severity: "warning"}
            exp_annotations: {summary: "Node n1 can't send its notifications"}
  - interval: 1m
    input_series:
      - {series: 'storaged_storage_state{instance="a",node="n1",storage="local",shared="0"}', values: 1x20}
      - {series: 'storaged_storage_state{instance="b",node="n2",storage="local",shared="0"}', values: 1x20}
      - {series: 'storaged_storage_used_bytes{instance="a",node="n1",storage="local"}', values: 5x20}
      - {series: 'storaged_storage_used_bytes{instance="b",node="n2",storage="local"}', values: 96x20}
      - {series: 'storaged_storage_size_bytes{instance="a",node="n1",storage="local"}', values: 100x20}
      - {series: 'storaged_storage_size_bytes{instance="b",node="n2",storage="local"}', values: 100x20}
    alert_rule_test:
      - alertname: StoragedStorageFull
        eval_time: 15m
        exp_alerts:
          - exp_labels: {instance: "b", node: "n2", storage: "local", severity: "critical"}
            exp_annotations: {summary: "Storage local on n2 is at least 95% full"}
  - interval: 1m
    input_series:
      - {series: 'storaged_path_slow{node="n1",wwid="36a",path="sdb",node_port="0x1",array_port="0x5"}', values: 0x9 1x10}
      - {series: 'storaged_path_slow{node="n1",wwid="36b",path="sdc",node_port="0x1",array_port="0x5"}', values: 0x9 1x10}
    alert_rule_test:
      - {alertname: StoragedPathSlow, eval_time: 9m}
      - alertname: StoragedPathSlow
        eval_time: 10m
        exp_alerts:
          - exp_labels: {node: "n1", node_port: "0x1", array_port: "0x5", severity: "warning"}
            exp_annotations: {summary: "The path from port 0x1 of n1 to array port 0x5 is slow"}
