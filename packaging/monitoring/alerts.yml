# Alerts for Prometheus' rule_files (docs/monitoring.md). The limits are meant to be changed.
groups:
  - name: rocketmq
    rules:
      - alert: RocketMQNotReady
        expr: rocketmq_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is not ready; its /readyz says why"}
      - alert: RocketMQNoMaster
        expr: >
          count by (cluster, node_id) (rocketmq_ready{node_type="broker"})
          unless count by (cluster, node_id) (rocketmq_broker_role{broker_id="0"})
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.node_id }} has no master and takes no messages"}
      - alert: RocketMQUnknownToNameServers
        expr: rocketmq_name_servers_registered == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "New clients do not find {{ $labels.instance }}"}
      - alert: RocketMQReplicaDoesNotCopy
        expr: rocketmq_master_connected == 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has no master to copy from"}
      - alert: RocketMQDiskFills
        expr: rocketmq_storage_size_bytes / rocketmq_storage_capacity_bytes > 0.8
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Above 85 % {{ $labels.instance }} deletes messages that have not expired"}
      - alert: RocketMQDiskFull
        expr: rocketmq_storage_full == 1
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} refuses messages"}
      - alert: RocketMQLogDamaged
        expr: rocketmq_storage_damaged_bytes > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} can't read messages that it has acknowledged"}
      - alert: RocketMQGroupLags
        expr: max by (cluster, consumer_group, topic) (rocketmq_consumer_lag_latency_milliseconds) > 600000
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.consumer_group }} is more than 10 minutes behind in {{ $labels.topic }}"}
      - alert: RocketMQDeadLetters
        expr: sum by (cluster, consumer_group, topic) (increase(rocketmq_send_to_dlq_messages_total[10m])) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.consumer_group }} has given up messages of {{ $labels.topic }}"}
