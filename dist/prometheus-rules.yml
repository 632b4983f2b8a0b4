# SPDX-License-Identifier: GPL-2.0-or-later
# Alert rules for Prometheus. StoragedDown expects the scrape job to be named storaged.
groups:
  - name: storaged
    rules:
      - alert: StoragedDown
        expr: up{job="storaged"} == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "storaged on {{ $labels.instance }} can't be scraped"
      - alert: StoragedStorageDown
        expr: storaged_storage_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Storage {{ $labels.storage }} is not active on {{ $labels.node }}"
      # A local storage alerts for each node, and a shared one only once.
      - alert: StoragedStorageNearlyFull
        expr: >-
          ((storaged_storage_used_bytes / storaged_storage_size_bytes) and on (instance, storage) storaged_storage_state{shared="0"}
          or max without (instance, node) ((storaged_storage_used_bytes / storaged_storage_size_bytes) unless on (instance, storage) storaged_storage_state{shared="0"}))
          >= 0.85
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Storage {{ $labels.storage }}{{ with $labels.node }} on {{ . }}{{ end }} is at least 85% full"
      - alert: StoragedStorageFull
        expr: >-
          ((storaged_storage_used_bytes / storaged_storage_size_bytes) and on (instance, storage) storaged_storage_state{shared="0"}
          or max without (instance, node) ((storaged_storage_used_bytes / storaged_storage_size_bytes) unless on (instance, storage) storaged_storage_state{shared="0"}))
          >= 0.95
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Storage {{ $labels.storage }}{{ with $labels.node }} on {{ . }}{{ end }} is at least 95% full"
      - alert: StoragedStorageFillingUp
        expr: >-
          ((storaged_storage_full_timestamp_seconds - time()) and on (instance, storage) storaged_storage_state{shared="0"}
          or min without (instance, node) ((storaged_storage_full_timestamp_seconds - time()) unless on (instance, storage) storaged_storage_state{shared="0"}))
          < 7 * 86400
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: "Storage {{ $labels.storage }}{{ with $labels.node }} on {{ . }}{{ end }} will be full within a week"
      - alert: StoragedStorageSlow
        expr: storaged_storage_latency_seconds > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Storage {{ $labels.storage }} takes over a second to answer {{ $labels.node }}"
      - alert: StoragedHealthCheck
        expr: >-
          ((max without (severity) (storaged_storage_health_checks)) and on (instance, storage) storaged_storage_state{shared="0"}
          or max without (instance, node) ((max without (severity) (storaged_storage_health_checks)) unless on (instance, storage) storaged_storage_state{shared="0"}))
          > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Storage {{ $labels.storage }}{{ with $labels.node }} on {{ . }}{{ end }} has a failing health check"
      - alert: StoragedPathLost
        expr: count without (wwid) (storaged_lun_paths_active < storaged_lun_paths)
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} has lost paths to LUNs"
      - alert: StoragedPathSlow
        expr: max without (wwid, path) (storaged_path_slow) == 1
        labels: {severity: warning}
        annotations:
          summary: "The path from port {{ $labels.node_port }} of {{ $labels.node }} to array port {{ $labels.array_port }} is slow"
      - alert: StoragedLunFailed
        expr: storaged_lun_paths_active == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} has no usable path to LUN {{ $labels.wwid }}"
      - alert: StoragedNoQuorum
        expr: storaged_cluster_quorate == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} has no quorum"
      - alert: StoragedNodeOffline
        expr: count without (instance, node) (storaged_cluster_member_online == 0 and ignoring (member) storaged_cluster_quorate == 1)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.member }} is offline"
      - alert: StoragedWorkersHang
        expr: storaged_workers_abandoned > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Worker processes on {{ $labels.node }} hang in the kernel"
      - alert: StoragedCertificateExpires
        expr: storaged_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.node }} expires within 14 days"
      - alert: StoragedNotificationsFail
        expr: increase(storaged_notifications_total{result="error"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} can't send its notifications"
