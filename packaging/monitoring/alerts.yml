# Alerting rules for Prometheus' rule_files (docs/monitoring.md). Adjust the thresholds to your needs.
groups:
  - name: rocketmq
    rules:
      # A dead server exports nothing, and `up` does not say which server it is. This series remembers
      # the last server of each target for as long as the target is down, whatever its job is called.
      # It survives a Prometheus outage of up to a day, and ends when the target is removed.
      - record: rocketmq:known_server
        expr: >
          max by (job, instance, cluster, node_type, node_id) (rocketmq_start_time_seconds)
          or on (job, instance) (
            topk by (job, instance) (1, last_over_time(rocketmq:known_server[1d]))
            and on (job, instance) up == 0
          )
      - alert: RocketMQBrokerDown
        expr: >
          (up == 0) * on (job, instance) group_left (cluster, node_id)
          topk by (job, instance) (1, rocketmq:known_server{node_type="broker"})
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The broker {{ $labels.node_id }} at {{ $labels.instance }} does not respond"}
      - alert: RocketMQNameServerDown
        expr: up == 0 and on (job, instance) rocketmq:known_server{node_type="nameserver"}
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The NameServer at {{ $labels.instance }} does not respond"}
      - alert: RocketMQControllerDown
        expr: up == 0 and on (job, instance) rocketmq:known_server{node_type="controller"}
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The controller at {{ $labels.instance }} does not respond"}
      - alert: RocketMQProxyDown
        expr: >
          (up == 0) * on (job, instance) group_left (cluster, node_id)
          topk by (job, instance) (1, rocketmq:known_server{node_type="proxy"})
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The proxy {{ $labels.node_id }} at {{ $labels.instance }} does not respond"}
      # These response codes mean a failure of the servers, not a client's mistake.
      - alert: RocketMQProxyCallsFail
        expr: >
          sum by (cluster, node_id, instance) (rate(rocketmq_rpc_latency_milliseconds_count{node_type="proxy",
            response_code=~"grpc_resource_exhausted|ha_not_available|internal_server_error|(master|slave)_persistence_timeout|proxy_timeout|service_not_available|system_busy|system_error|too_many_requests"}[5m]))
          / sum by (cluster, node_id, instance) (rate(rocketmq_rpc_latency_milliseconds_count{node_type="proxy"}[5m]))
          > 0.05
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $value | humanizePercentage }} of the calls to the proxy {{ $labels.node_id }} fail"}
      - alert: RocketMQProxyBuffersFill
        expr: rocketmq_proxy_buffered_bytes / rocketmq_proxy_max_buffered_bytes > 0.8
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "The proxy {{ $labels.node_id }} uses over 80% of maxBufferedBytes, and will refuse calls at that limit"}
      - alert: RocketMQControllerCannotWrite
        expr: increase(rocketmq_controller_failed_writes_total[10m]) > 0
        labels: {severity: critical}
        annotations: {summary: "The controller at {{ $labels.instance }} can't store votes; its log says why"}
      # A target that has never responded is recognized as RocketMQ only by the name of its job.
      - alert: RocketMQTargetDown
        expr: up{job=~"(?i).*rocketmq.*"} == 0 unless on (job, instance) rocketmq:known_server
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} does not respond: it is down, or lacks metricsExporterType=PROM"}
      # A server in a crash loop may never be down or unready for long enough to fire another alert.
      - alert: RocketMQRestartsOften
        expr: changes(rocketmq_start_time_seconds[15m]) >= 3
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has started {{ $value }} times in 15 minutes"}
      - alert: RocketMQNotReady
        expr: rocketmq_ready == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} is not ready; its /readyz says why"}
      # A Prometheus that scrapes only the far site sees no master. There a learner that copies from one
      # shows that the replica group has a master.
      - alert: RocketMQNoMaster
        expr: >
          count by (cluster, node_id) (rocketmq:known_server{node_type="broker"})
          unless count by (cluster, node_id) (rocketmq_broker_role{broker_id="0"})
          unless (
            max by (cluster, node_id) (rocketmq_site_is_home) == 0
            and max by (cluster, node_id) (rocketmq_master_connected) == 1
          )
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "The replica group {{ $labels.node_id }} has no master and accepts no messages"}
      # An ASYNC_MASTER knows only the slaves that have followed it. So the second comparison expects
      # each target of the same name to be a master, a replica in sync, or a learner at the far site.
      - alert: RocketMQReplicaMissing
        expr: >
          sum by (cluster, node_id) (rocketmq_replicas_in_sync)
            < sum by (cluster, node_id) (rocketmq_replicas_expected)
          or
          sum by (cluster, node_id) (rocketmq_replicas_in_sync)
            < count by (cluster, node_id) (rocketmq:known_server{node_type="broker"})
              - count by (cluster, node_id) (rocketmq_replicas_in_sync)
              - sum by (cluster, node_id) (
                rocketmq_replicas_far or on (job, instance) 0 * rocketmq_replicas_in_sync
              )
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "The replica group {{ $labels.node_id }} is missing a replica; replicas in sync: {{ $value }}"}
      # A replica that is only restarted returns within 5 seconds, and does not fire this alert.
      - alert: RocketMQReplicaDown
        expr: rocketmq_replica_missing_seconds >= 5
        labels: {severity: warning}
        annotations: {summary: "The replica group {{ $labels.node_id }} is missing its replica {{ $labels.replica }}"}
      - alert: RocketMQSiteLags
        expr: rocketmq_site_lag_seconds > 60
        for: 1m
        labels: {severity: warning}
        annotations: {summary: "The copy of {{ $labels.node_id }} at the site {{ $labels.far_site }} is {{ $value | humanizeDuration }} behind, and a takeover would lose that much"}
      # Only masters export their generation. The alert names the master of the earlier one.
      - alert: RocketMQOldHomeStillServes
        expr: >
          rocketmq_site_generation
          < on (cluster, node_id) group_left max by (cluster, node_id) (rocketmq_site_generation)
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} at the site {{ $labels.broker_site }} still serves {{ $labels.node_id }} after a takeover; stop it or its clients"}
      - alert: RocketMQAcknowledgedRecordsCut
        expr: rocketmq_ha_unrecovered_ranges > 0
        labels: {severity: critical}
        annotations: {summary: "A member of {{ $labels.node_id }} has cut acknowledged records from its log; run mqadmin listRecoverable before they expire"}
      - alert: RocketMQUnknownToNameServers
        expr: rocketmq_name_servers_registered == 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} is registered with no NameServer, so new clients do not find it"}
      - alert: RocketMQCatalogNotFollowed
        expr: rocketmq_catalog_state{catalog_state=~"unreachable|differs"} == 1
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "The replica group {{ $labels.node_id }} gets no changes from the catalog ({{ $labels.catalog_state }}); run mqadmin catalogStatus"}
      - alert: RocketMQReplicaDoesNotCopy
        expr: rocketmq_master_connected == 0
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} has no master to copy from"}
      - alert: RocketMQDiskFills
        expr: rocketmq_storage_size_bytes / rocketmq_storage_capacity_bytes > 0.8
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The disk of {{ $labels.instance }} is over 80% full; above 85%, the broker deletes consumed messages early and refuses the topics that keep the most"}
      - alert: RocketMQDiskFull
        expr: rocketmq_storage_full == 1
        labels: {severity: critical}
        annotations: {summary: "The disk of {{ $labels.instance }} is full, so the broker refuses messages"}
      - alert: RocketMQMessagesOutliveTheirLog
        expr: rocketmq_storage_kept_bytes{consumer_group!=""} > 0
        for: 1h
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.instance }} keeps expired messages of {{ $labels.topic }} for {{ $labels.consumer_group }}; let it catch up, or delete it"}
      - alert: RocketMQTopicRefused
        expr: rocketmq_storage_refused_topics > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} refuses a topic that keeps too much; mqadmin diskUsage names it and the remedy"}
      - alert: RocketMQLogDamaged
        expr: rocketmq_storage_damaged_bytes > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.instance }} can't read messages that it has acknowledged"}
      - alert: RocketMQCertificateExpires
        expr: rocketmq_tls_certificate_expiry_time_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations: {summary: "The certificate of {{ $labels.instance }} expires in less than 14 days; replace its files"}
      - alert: RocketMQGroupLags
        expr: max by (cluster, consumer_group, topic) (rocketmq_consumer_lag_latency_milliseconds) > 600000
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The consumer group {{ $labels.consumer_group }} is more than 10 minutes behind in {{ $labels.topic }}"}
      # While members differ, a busy consumer group owes some messages at any moment. They hold its
      # offset back, so the age of its lag tells whether they wait long.
      - alert: RocketMQMessagesWaitForMember
        expr: >
          sum by (cluster, consumer_group, topic) (
            rocketmq_consumer_owed_messages > 0
            and rocketmq_consumer_lag_latency_milliseconds > 180000
          )
        for: 2m
        labels: {severity: warning}
        annotations: {summary: "{{ $value }} messages of {{ $labels.topic }} wait for a member of {{ $labels.consumer_group }} that selects them; run mqadmin consumerProgress"}
      # It fires at half of the default of maxWaitForMemberMillis.
      - alert: RocketMQOrderedGroupBlocked
        expr: sum by (cluster, consumer_group, topic) (rocketmq_consumer_blocked_queues) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "The ordered consumer group {{ $labels.consumer_group }} is blocked in {{ $labels.topic }} because its members differ; finish the deployment before messages become dead letters"}
      # increase() misses what a counter has counted before its first scrape. In both rules below, the
      # part after `or` finds that.
      - alert: RocketMQDeadLetters
        expr: >
          sum by (cluster, consumer_group, topic) (
            increase(rocketmq_send_to_dlq_messages_total[10m]) > 0
            or (rocketmq_send_to_dlq_messages_total > 0 unless rocketmq_send_to_dlq_messages_total offset 10m)
              and on (job, instance) up offset 10m == 1
          )
        labels: {severity: warning}
        annotations: {summary: "The consumer group {{ $labels.consumer_group }} has dead-lettered messages of {{ $labels.topic }}"}
      - alert: RocketMQClientsRefused
        expr: >
          sum by (cluster, node_id, user, reason) (rate(rocketmq_refused_requests_total{reason!="rate_limit"}[3m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node_id }} refuses clients{{ with $labels.user }} of {{ . }}{{ end }} ({{ $labels.reason }}); its log has their addresses"
      - alert: RocketMQMessagesDropped
        expr: >
          sum by (cluster, node_id, reason) (
            increase(rocketmq_dropped_messages_total{reason!="dead_lettered"}[10m]) > 0
            or rocketmq_dropped_messages_total{reason!="dead_lettered"} > 0
              and on (job, instance) time() - rocketmq_start_time_seconds < 600
          )
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.node_id }} has dropped messages ({{ $labels.reason }}); its log says which"}
