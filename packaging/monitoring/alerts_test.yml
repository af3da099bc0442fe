# Tests of alerts.yml: promtool test rules alerts_test.yml
# The series have the labels that servers export, with one sample a minute. `stale` is how Prometheus
# ends the series of a target that does not respond. The clock begins at 0, so a server that was started
# a day earlier has the start time -86400.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a dead lone broker fires for as long as it is dead, whatever its job is called
    interval: 1m
    input_series:
      - series: 'up{job="mq",instance="a:5557"}'
        values: 1x4 0x2999 1x5
      - series: 'rocketmq_start_time_seconds{job="mq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x4 stale _x2999 180290x5
      - series: 'rocketmq_ready{job="mq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 1x4 stale _x2999 1x5
      - series: 'rocketmq_broker_role{job="mq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker",broker_id="0",role="master"}'
        values: 1x4 stale _x2999 1x5
    alert_rule_test:
      - {eval_time: 4m, alertname: RocketMQBrokerDown, exp_alerts: []}
      - {eval_time: 4m, alertname: RocketMQNoMaster, exp_alerts: []}
      - eval_time: 6m
        alertname: RocketMQBrokerDown
        exp_alerts:
          - exp_labels: {severity: critical, job: mq, instance: "a:5557", cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The broker broker-a at a:5557 does not respond"}
      - eval_time: 6m
        alertname: RocketMQNoMaster
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The replica group broker-a has no master and accepts no messages"}
      - {eval_time: 6m, alertname: RocketMQNameServerDown, exp_alerts: []}
      - eval_time: 50h
        alertname: RocketMQBrokerDown
        exp_alerts:
          - exp_labels: {severity: critical, job: mq, instance: "a:5557", cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The broker broker-a at a:5557 does not respond"}
      - eval_time: 50h
        alertname: RocketMQNoMaster
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The replica group broker-a has no master and accepts no messages"}
      - {eval_time: 50h6m, alertname: RocketMQBrokerDown, exp_alerts: []}
      - {eval_time: 50h6m, alertname: RocketMQNoMaster, exp_alerts: []}

  - name: a controller fails to write, and then dies
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="c:5559"}'
        values: 1x4 0x20
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="c:5559",node_id="n0",node_type="controller"}'
        values: -86400x4 stale
      - series: 'rocketmq_controller_failed_writes_total{job="rocketmq",instance="c:5559"}'
        values: 0 0 0 4 8 stale
    alert_rule_test:
      - {eval_time: 2m, alertname: RocketMQControllerCannotWrite, exp_alerts: []}
      - eval_time: 4m
        alertname: RocketMQControllerCannotWrite
        exp_alerts:
          - exp_labels: {severity: critical, job: rocketmq, instance: "c:5559"}
            exp_annotations: {summary: "The controller at c:5559 can't store votes; its log says why"}
      - {eval_time: 4m, alertname: RocketMQControllerDown, exp_alerts: []}
      - eval_time: 6m
        alertname: RocketMQControllerDown
        exp_alerts:
          - exp_labels: {severity: critical, job: rocketmq, instance: "c:5559"}
            exp_annotations: {summary: "The controller at c:5559 does not respond"}

  - name: a dead proxy fires one alert
    interval: 1m
    input_series:
      - series: 'up{job="mq",instance="p:5557"}'
        values: 1x4 0x120
      - series: 'rocketmq_start_time_seconds{job="mq",instance="p:5557",cluster="c",node_id="edge-1",node_type="proxy",proxy_mode="cluster"}'
        values: -86400x4 stale
    alert_rule_test:
      - {eval_time: 4m, alertname: RocketMQProxyDown, exp_alerts: []}
      - eval_time: 2h
        alertname: RocketMQProxyDown
        exp_alerts:
          - exp_labels: {severity: critical, job: mq, instance: "p:5557", cluster: c, node_id: edge-1}
            exp_annotations: {summary: "The proxy edge-1 at p:5557 does not respond"}
      - {eval_time: 2h, alertname: RocketMQBrokerDown, exp_alerts: []}
      - {eval_time: 2h, alertname: RocketMQNoMaster, exp_alerts: []}

  - name: empty polls are no failures of a proxy; timeouts are, and full buffers warn
    interval: 1m
    input_series:
      - series: 'rocketmq_rpc_latency_milliseconds_count{job="mq",instance="p:5557",cluster="c",node_id="edge-1",node_type="proxy",response_code="ok"}'
        values: 0+400x60
      - series: 'rocketmq_rpc_latency_milliseconds_count{job="mq",instance="p:5557",cluster="c",node_id="edge-1",node_type="proxy",response_code="message_not_found"}'
        values: 0+500x60
      - series: 'rocketmq_rpc_latency_milliseconds_count{job="mq",instance="p:5557",cluster="c",node_id="edge-1",node_type="proxy",response_code="proxy_timeout"}'
        values: 0x20 100+100x19 2000x20
      - series: 'rocketmq_proxy_buffered_bytes{job="mq",instance="p:5557",cluster="c",node_id="edge-1",node_type="proxy"}'
        values: 100x20 900x19 100x20
      - series: 'rocketmq_proxy_max_buffered_bytes{job="mq",instance="p:5557",cluster="c",node_id="edge-1",node_type="proxy"}'
        values: 1000x60
    alert_rule_test:
      - {eval_time: 20m, alertname: RocketMQProxyCallsFail, exp_alerts: []}
      - {eval_time: 20m, alertname: RocketMQProxyBuffersFill, exp_alerts: []}
      - eval_time: 35m
        alertname: RocketMQProxyCallsFail
        exp_alerts:
          - exp_labels: {severity: warning, instance: "p:5557", cluster: c, node_id: edge-1}
            exp_annotations: {summary: "10% of the calls to the proxy edge-1 fail"}
      - eval_time: 35m
        alertname: RocketMQProxyBuffersFill
        exp_alerts:
          - exp_labels: {severity: warning, job: mq, instance: "p:5557", cluster: c, node_id: edge-1, node_type: proxy}
            exp_annotations: {summary: "The proxy edge-1 uses over 80% of maxBufferedBytes, and will refuse calls at that limit"}
      - {eval_time: 50m, alertname: RocketMQProxyCallsFail, exp_alerts: []}
      - {eval_time: 50m, alertname: RocketMQProxyBuffersFill, exp_alerts: []}

  - name: a dead NameServer fires one alert
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="ns:5558"}'
        values: 1x4 0x120
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="ns:5558",node_id="10.0.0.1:9876",node_type="nameserver"}'
        values: -86400x4 stale
    alert_rule_test:
      - {eval_time: 4m, alertname: RocketMQNameServerDown, exp_alerts: []}
      - eval_time: 6m
        alertname: RocketMQNameServerDown
        exp_alerts:
          - exp_labels: {severity: critical, job: rocketmq, instance: "ns:5558"}
            exp_annotations: {summary: "The NameServer at ns:5558 does not respond"}
      - eval_time: 2h
        alertname: RocketMQNameServerDown
        exp_alerts:
          - exp_labels: {severity: critical, job: rocketmq, instance: "ns:5558"}
            exp_annotations: {summary: "The NameServer at ns:5558 does not respond"}
      - {eval_time: 2h, alertname: RocketMQBrokerDown, exp_alerts: []}
      - {eval_time: 2h, alertname: RocketMQTargetDown, exp_alerts: []}
      - {eval_time: 2h, alertname: RocketMQNoMaster, exp_alerts: []}

  - name: a target that has never answered fires if its job is named after RocketMQ
    interval: 1m
    input_series:
      - series: 'up{job="RocketMQ-prod",instance="a:5557"}'
        values: 0x10
      - series: 'up{job="node",instance="a:9100"}'
        values: 0x10
    alert_rule_test:
      - eval_time: 10m
        alertname: RocketMQTargetDown
        exp_alerts:
          - exp_labels: {severity: critical, job: RocketMQ-prod, instance: "a:5557"}
            exp_annotations: {summary: "a:5557 does not respond: it is down, or lacks metricsExporterType=PROM"}
      - {eval_time: 10m, alertname: RocketMQBrokerDown, exp_alerts: []}

  - name: a restart that one scrape misses fires nothing
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="a:5557"}'
        values: 1x4 0 1x10
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x4 stale 330x10
      - series: 'rocketmq_broker_role{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker",broker_id="0",role="master"}'
        values: 1x4 stale 1x10
    alert_rule_test:
      - {eval_time: 5m, alertname: RocketMQBrokerDown, exp_alerts: []}
      - {eval_time: 6m, alertname: RocketMQBrokerDown, exp_alerts: []}
      - {eval_time: 6m, alertname: RocketMQNoMaster, exp_alerts: []}
      - {eval_time: 10m, alertname: RocketMQRestartsOften, exp_alerts: []}

  - name: a broker that keeps restarting fires
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="a:5557"}'
        values: 1 0 1 0 1 0 1
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400 stale 100 stale 220 stale 340
    alert_rule_test:
      - eval_time: 6m
        alertname: RocketMQRestartsOften
        exp_alerts:
          - exp_labels: {severity: warning, job: rocketmq, instance: "a:5557", cluster: c, node_id: broker-a, node_type: broker}
            exp_annotations: {summary: "a:5557 has started 3 times in 15 minutes"}

  - name: a broker is still known after an hour without scrapes, by its last name
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="a:5557"}'
        values: 1x4 0 stale _x60 0x10
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="a:5557",cluster="c",node_id="renamed",node_type="broker"}'
        values: -86400x1 stale
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: _x2 100x2 stale
    alert_rule_test:
      - eval_time: 75m
        alertname: RocketMQBrokerDown
        exp_alerts:
          - exp_labels: {severity: critical, job: rocketmq, instance: "a:5557", cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The broker broker-a at a:5557 does not respond"}

  - name: removing the target of a dead broker ends its alerts
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="a:5557"}'
        values: 1x4 0x4 stale
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x4 stale
    alert_rule_test:
      - eval_time: 9m
        alertname: RocketMQBrokerDown
        exp_alerts:
          - exp_labels: {severity: critical, job: rocketmq, instance: "a:5557", cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The broker broker-a at a:5557 does not respond"}
      - {eval_time: 10m, alertname: RocketMQBrokerDown, exp_alerts: []}
      - {eval_time: 10m, alertname: RocketMQNoMaster, exp_alerts: []}

  - name: the dead slave of an ASYNC_MASTER is missing until its target is removed
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="a:5557"}'
        values: 1x130
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x130
      - series: 'rocketmq_broker_role{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker",broker_id="0",role="master"}'
        values: 1x130
      - series: 'rocketmq_replicas_in_sync{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 1x4 0x125
      - series: 'rocketmq_replicas_expected{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 0x130
      - series: 'up{job="rocketmq",instance="b:5557"}'
        values: 1x4 0x115 stale
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="b:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x4 stale
    alert_rule_test:
      - {eval_time: 4m, alertname: RocketMQReplicaMissing, exp_alerts: []}
      - eval_time: 7m
        alertname: RocketMQReplicaMissing
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The replica group broker-a is missing a replica; replicas in sync: 0"}
      - eval_time: 7m
        alertname: RocketMQBrokerDown
        exp_alerts:
          - exp_labels: {severity: critical, job: rocketmq, instance: "b:5557", cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The broker broker-a at b:5557 does not respond"}
      - {eval_time: 7m, alertname: RocketMQNoMaster, exp_alerts: []}
      - eval_time: 2h
        alertname: RocketMQReplicaMissing
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The replica group broker-a is missing a replica; replicas in sync: 0"}
      - {eval_time: 2h2m, alertname: RocketMQReplicaMissing, exp_alerts: []}

  - name: a replica that is down is named, but not one that is restarted
    interval: 1m
    input_series:
      - series: 'rocketmq_replica_missing_seconds{cluster="c",node_id="broker-a",replica="n2"}'
        values: 0 2 0 8 68
    alert_rule_test:
      - {eval_time: 1m, alertname: RocketMQReplicaDown, exp_alerts: []}
      - eval_time: 3m
        alertname: RocketMQReplicaDown
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a, replica: n2}
            exp_annotations: {summary: "The replica group broker-a is missing its replica n2"}

  - name: acknowledged records that were cut are critical until they are recovered
    interval: 1m
    input_series:
      - series: 'rocketmq_ha_unrecovered_ranges{cluster="c",node_id="broker-a"}'
        values: 0 1 0
    alert_rule_test:
      - {eval_time: 0m, alertname: RocketMQAcknowledgedRecordsCut, exp_alerts: []}
      - eval_time: 1m
        alertname: RocketMQAcknowledgedRecordsCut
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c, node_id: broker-a}
            exp_annotations: {summary: "A member of broker-a has cut acknowledged records from its log; run mqadmin listRecoverable before they expire"}
      - {eval_time: 2m, alertname: RocketMQAcknowledgedRecordsCut, exp_alerts: []}

  - name: a slave that answers but does not keep up is missing
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="a:5557"}'
        values: 1x30
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x30
      - series: 'up{job="rocketmq",instance="b:5557"}'
        values: 1x30
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="b:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x30
      - series: 'rocketmq_replicas_in_sync{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 1x4 0x9 1x9
      - series: 'rocketmq_replicas_expected{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 0x30
    alert_rule_test:
      - eval_time: 7m
        alertname: RocketMQReplicaMissing
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The replica group broker-a is missing a replica; replicas in sync: 0"}
      - {eval_time: 16m, alertname: RocketMQReplicaMissing, exp_alerts: []}

  - name: the slave of a SYNC_MASTER is missing even if it was never a target
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="a:5557"}'
        values: 1x30
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x30
      - series: 'rocketmq_replicas_in_sync{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 0x30
      - series: 'rocketmq_replicas_expected{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 1x30
    alert_rule_test:
      - eval_time: 30m
        alertname: RocketMQReplicaMissing
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The replica group broker-a is missing a replica; replicas in sync: 0"}

  - name: a DLedger group misses its dead leader, also when that is no target any more
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="n0:5557"}'
        values: 1x4 stale
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="n0:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x4 stale
      - series: 'rocketmq_broker_role{job="rocketmq",instance="n0:5557",cluster="c",node_id="broker-a",node_type="broker",broker_id="0",role="leader"}'
        values: 1x4 stale
      - series: 'rocketmq_replicas_in_sync{job="rocketmq",instance="n0:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 2x4 stale
      - series: 'rocketmq_replicas_expected{job="rocketmq",instance="n0:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 2x4 stale
      - series: 'up{job="rocketmq",instance="n1:5557"}'
        values: 1x30
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="n1:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x30
      - series: 'rocketmq_broker_role{job="rocketmq",instance="n1:5557",cluster="c",node_id="broker-a",node_type="broker",broker_id="0",role="leader"}'
        values: _x5 1x25
      - series: 'rocketmq_replicas_in_sync{job="rocketmq",instance="n1:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: _x5 1x25
      - series: 'rocketmq_replicas_expected{job="rocketmq",instance="n1:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: _x5 2x25
      - series: 'up{job="rocketmq",instance="n2:5557"}'
        values: 1x30
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="n2:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x30
    alert_rule_test:
      - {eval_time: 4m, alertname: RocketMQReplicaMissing, exp_alerts: []}
      - eval_time: 7m
        alertname: RocketMQReplicaMissing
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The replica group broker-a is missing a replica; replicas in sync: 1"}
      - eval_time: 30m
        alertname: RocketMQReplicaMissing
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The replica group broker-a is missing a replica; replicas in sync: 1"}
      - {eval_time: 30m, alertname: RocketMQNoMaster, exp_alerts: []}

  - name: a slave whose master is dead takes no messages
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="a:5557"}'
        values: 1x4 0x25
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x4 stale
      - series: 'rocketmq_broker_role{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker",broker_id="0",role="master"}'
        values: 1x4 stale
      - series: 'up{job="rocketmq",instance="b:5557"}'
        values: 1x30
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="b:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x30
      - series: 'rocketmq_broker_role{job="rocketmq",instance="b:5557",cluster="c",node_id="broker-a",node_type="broker",broker_id="1",role="slave"}'
        values: 1x30
    alert_rule_test:
      - {eval_time: 4m, alertname: RocketMQNoMaster, exp_alerts: []}
      - eval_time: 30m
        alertname: RocketMQNoMaster
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The replica group broker-a has no master and accepts no messages"}

  - name: lone brokers of two installations with the same names miss no replica
    interval: 1m
    input_series:
      - series: 'up{job="prod",instance="a:5557"}'
        values: 1x30
      - series: 'rocketmq_start_time_seconds{job="prod",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x30
      - series: 'rocketmq_replicas_in_sync{job="prod",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 0x30
      - series: 'rocketmq_replicas_expected{job="prod",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 0x30
      - series: 'up{job="test",instance="b:5557"}'
        values: 1x30
      - series: 'rocketmq_start_time_seconds{job="test",instance="b:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x30
      - series: 'rocketmq_replicas_in_sync{job="test",instance="b:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 0x30
      - series: 'rocketmq_replicas_expected{job="test",instance="b:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 0x30
    alert_rule_test:
      - {eval_time: 30m, alertname: RocketMQReplicaMissing, exp_alerts: []}

  - name: a dropped message fires for ten minutes, with its reason
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="a:5557"}'
        values: 1x30
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x30
      - series: 'rocketmq_dropped_messages_total{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker",reason="transaction_given_up"}'
        values: 0x4 1x25
      - series: 'rocketmq_dropped_messages_total{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker",reason="unreadable"}'
        values: 0x30
      # Dead letters have an alert of their own.
      - series: 'rocketmq_dropped_messages_total{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker",reason="dead_lettered"}'
        values: 0+1x30
    alert_rule_test:
      - {eval_time: 4m, alertname: RocketMQMessagesDropped, exp_alerts: []}
      - eval_time: 5m
        alertname: RocketMQMessagesDropped
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a, reason: transaction_given_up}
            exp_annotations: {summary: "broker-a has dropped messages (transaction_given_up); its log says which"}
      - {eval_time: 16m, alertname: RocketMQMessagesDropped, exp_alerts: []}

  - name: a message that is dropped before the first scrape fires
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="a:5557"}'
        values: 0x4 1x25
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: _x5 290x25
      - series: 'rocketmq_dropped_messages_total{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker",reason="unreadable"}'
        values: _x5 1x25
    alert_rule_test:
      - eval_time: 6m
        alertname: RocketMQMessagesDropped
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a, reason: unreadable}
            exp_annotations: {summary: "broker-a has dropped messages (unreadable); its log says which"}
      - {eval_time: 16m, alertname: RocketMQMessagesDropped, exp_alerts: []}

  - name: a dead letter fires, also if it is the first sample of its series
    interval: 1m
    input_series:
      - series: 'up{job="rocketmq",instance="a:5557"}'
        values: 1x50
      - series: 'rocketmq_start_time_seconds{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x50
      - series: 'rocketmq_send_to_dlq_messages_total{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker",consumer_group="billing",is_system="false",topic="orders"}'
        values: 7x14 8x35
      - series: 'rocketmq_send_to_dlq_messages_total{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker",consumer_group="shipping",is_system="false",topic="orders"}'
        values: _x35 1x15
    alert_rule_test:
      - {eval_time: 5m, alertname: RocketMQDeadLetters, exp_alerts: []}
      - eval_time: 15m
        alertname: RocketMQDeadLetters
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, consumer_group: billing, topic: orders}
            exp_annotations: {summary: "The consumer group billing has dead-lettered messages of orders"}
      - eval_time: 35m
        alertname: RocketMQDeadLetters
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, consumer_group: shipping, topic: orders}
            exp_annotations: {summary: "The consumer group shipping has dead-lettered messages of orders"}
      - {eval_time: 46m, alertname: RocketMQDeadLetters, exp_alerts: []}

  - name: a group fires when it has not reached the catalog for two minutes
    interval: 1m
    input_series:
      - series: 'rocketmq_catalog_state{node_id="broker-b",catalog_state="follows"}'
        values: 1x4 stale
      - series: 'rocketmq_catalog_state{node_id="broker-b",catalog_state="unreachable"}'
        values: _x5 1x5
    alert_rule_test:
      - {eval_time: 6m, alertname: RocketMQCatalogNotFollowed, exp_alerts: []}
      - eval_time: 8m
        alertname: RocketMQCatalogNotFollowed
        exp_alerts:
          - exp_labels: {severity: warning, node_id: broker-b, catalog_state: unreachable}
            exp_annotations: {summary: "The replica group broker-b gets no changes from the catalog (unreachable); run mqadmin catalogStatus"}

  - name: refusals fire while they go on, but not a single one or a rate limit
    interval: 1m
    input_series:
      - series: 'rocketmq_refused_requests_total{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker",reason="wrong_password",user="shop"}'
        values: _x5 20+20x14 300x15
      - series: 'rocketmq_refused_requests_total{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker",reason="unsigned",user=""}'
        values: 0x9 1x10 2+1x15
      - series: 'rocketmq_refused_requests_total{job="rocketmq",instance="a:5557",cluster="c",node_id="broker-a",node_type="broker",reason="rate_limit",user="shop"}'
        values: 0+100x35
    alert_rule_test:
      - {eval_time: 9m, alertname: RocketMQClientsRefused, exp_alerts: []}
      - eval_time: 15m
        alertname: RocketMQClientsRefused
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a, user: shop, reason: wrong_password}
            exp_annotations: {summary: "broker-a refuses clients of shop (wrong_password); its log has their addresses"}
      - eval_time: 30m
        alertname: RocketMQClientsRefused
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a, reason: unsigned}
            exp_annotations: {summary: "broker-a refuses clients (unsigned); its log has their addresses"}

  - name: a certificate fires from 14 days before its end until it is renewed
    interval: 1m
    input_series:
      # It ends 14 days and 10 minutes after the first sample.
      - series: 'rocketmq_tls_certificate_expiry_time_seconds{job="rocketmq",instance="a:5557"}'
        values: 1210200x19 7776000x10
    alert_rule_test:
      - {eval_time: 9m, alertname: RocketMQCertificateExpires, exp_alerts: []}
      - eval_time: 11m
        alertname: RocketMQCertificateExpires
        exp_alerts:
          - exp_labels: {severity: warning, job: rocketmq, instance: "a:5557"}
            exp_annotations: {summary: "The certificate of a:5557 expires in less than 14 days; replace its files"}
      - {eval_time: 21m, alertname: RocketMQCertificateExpires, exp_alerts: []}

  - name: owed messages and blocked queues fire when they wait long, and not while messages flow
    interval: 1m
    input_series:
      - series: 'rocketmq_consumer_owed_messages{job="mq",instance="a:5557",cluster="c",consumer_group="waits",topic="orders"}'
        values: 40x9 stale
      - series: 'rocketmq_consumer_blocked_queues{job="mq",instance="a:5557",cluster="c",consumer_group="waits",topic="orders"}'
        values: 0x9 stale
      - series: 'rocketmq_consumer_lag_latency_milliseconds{job="mq",instance="a:5557",cluster="c",consumer_group="waits",topic="orders"}'
        values: 0+60000x9 0x5
      - series: 'rocketmq_consumer_owed_messages{job="mq",instance="a:5557",cluster="c",consumer_group="flows",topic="orders"}'
        values: 3x15
      - series: 'rocketmq_consumer_blocked_queues{job="mq",instance="a:5557",cluster="c",consumer_group="flows",topic="orders"}'
        values: 0x15
      - series: 'rocketmq_consumer_lag_latency_milliseconds{job="mq",instance="a:5557",cluster="c",consumer_group="flows",topic="orders"}'
        values: 5000x15
      - series: 'rocketmq_consumer_owed_messages{job="mq",instance="a:5557",cluster="c",consumer_group="ordered",topic="orders"}'
        values: 0x9 stale
      - series: 'rocketmq_consumer_blocked_queues{job="mq",instance="a:5557",cluster="c",consumer_group="ordered",topic="orders"}'
        values: 2x9 stale
      - series: 'rocketmq_consumer_lag_latency_milliseconds{job="mq",instance="a:5557",cluster="c",consumer_group="ordered",topic="orders"}'
        values: 0+60000x9 0x5
    alert_rule_test:
      - {eval_time: 5m, alertname: RocketMQMessagesWaitForMember, exp_alerts: []}
      - eval_time: 6m
        alertname: RocketMQMessagesWaitForMember
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, consumer_group: waits, topic: orders}
            exp_annotations: {summary: "40 messages of orders wait for a member of waits that selects them; run mqadmin consumerProgress"}
      - {eval_time: 10m, alertname: RocketMQMessagesWaitForMember, exp_alerts: []}
      - {eval_time: 4m, alertname: RocketMQOrderedGroupBlocked, exp_alerts: []}
      - eval_time: 5m
        alertname: RocketMQOrderedGroupBlocked
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, consumer_group: ordered, topic: orders}
            exp_annotations: {summary: "The ordered consumer group ordered is blocked in orders because its members differ; finish the deployment before messages become dead letters"}
      - {eval_time: 10m, alertname: RocketMQOrderedGroupBlocked, exp_alerts: []}

  - name: two healthy sites fire nothing, a far site that is away leaves the home complete, and a home replica still counts
    interval: 1m
    input_series:
      - series: 'rocketmq_start_time_seconds{job="mq",instance="e0:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x30
      - series: 'rocketmq_broker_role{job="mq",instance="e0:5557",cluster="c",node_id="broker-a",node_type="broker",broker_id="0",role="leader"}'
        values: 1x30
      - series: 'rocketmq_site_is_home{job="mq",instance="e0:5557",cluster="c",node_id="broker-a",node_type="broker",broker_site="east"}'
        values: 1x30
      - series: 'rocketmq_site_generation{job="mq",instance="e0:5557",cluster="c",node_id="broker-a",node_type="broker",broker_site="east"}'
        values: 0x30
      - series: 'rocketmq_replicas_expected{job="mq",instance="e0:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 1x30
      - series: 'rocketmq_replicas_in_sync{job="mq",instance="e0:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 1x20 0x9
      - series: 'rocketmq_replicas_far{job="mq",instance="e0:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 1x30
      - series: 'rocketmq_site_lag_seconds{job="mq",instance="e0:5557",cluster="c",node_id="broker-a",node_type="broker",far_site="west"}'
        values: 0.05x10 60+60x19
      - series: 'rocketmq_start_time_seconds{job="mq",instance="e1:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x30
      - series: 'up{job="mq",instance="w0:5557"}'
        values: 1x10 0x19
      - series: 'rocketmq_start_time_seconds{job="mq",instance="w0:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x10 stale
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname, severity, instance) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RocketMQSiteLags",severity="warning",instance="e0:5557"}', value: 1}
          - {labels: '{alertname="RocketMQBrokerDown",severity="critical",instance="w0:5557"}', value: 1}
    alert_rule_test:
      - {eval_time: 12m, alertname: RocketMQSiteLags, exp_alerts: []}
      - eval_time: 13m
        alertname: RocketMQSiteLags
        exp_alerts:
          - exp_labels: {severity: warning, job: mq, instance: "e0:5557", cluster: c, node_id: broker-a, node_type: broker, far_site: west}
            exp_annotations: {summary: "The copy of broker-a at the site west is 3m 0s behind, and a takeover would lose that much"}
      - eval_time: 24m
        alertname: RocketMQReplicaMissing
        exp_alerts:
          - exp_labels: {severity: warning, cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The replica group broker-a is missing a replica; replicas in sync: 0"}

  - name: a Prometheus that scrapes only the far site misses no master while the learners copy
    interval: 1m
    input_series:
      - series: 'rocketmq_start_time_seconds{job="mq",instance="w0:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x20
      - series: 'rocketmq_site_is_home{job="mq",instance="w0:5557",cluster="c",node_id="broker-a",node_type="broker",broker_site="west"}'
        values: 0x20
      - series: 'rocketmq_master_connected{job="mq",instance="w0:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 1x10 0x9
    promql_expr_test:
      - expr: count by (alertname, severity, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []
    alert_rule_test:
      - eval_time: 13m
        alertname: RocketMQNoMaster
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The replica group broker-a has no master and accepts no messages"}

  - name: a learner that copies does not hide that a scraped home has no master
    interval: 1m
    input_series:
      - series: 'rocketmq_start_time_seconds{job="mq",instance="e1:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: -86400x5
      - series: 'rocketmq_site_is_home{job="mq",instance="e1:5557",cluster="c",node_id="broker-a",node_type="broker",broker_site="east"}'
        values: 1x5
      - series: 'rocketmq_site_is_home{job="mq",instance="w0:5557",cluster="c",node_id="broker-a",node_type="broker",broker_site="west"}'
        values: 0x5
      - series: 'rocketmq_master_connected{job="mq",instance="w0:5557",cluster="c",node_id="broker-a",node_type="broker"}'
        values: 1x5
    alert_rule_test:
      - eval_time: 2m
        alertname: RocketMQNoMaster
        exp_alerts:
          - exp_labels: {severity: critical, cluster: c, node_id: broker-a}
            exp_annotations: {summary: "The replica group broker-a has no master and accepts no messages"}

  - name: the old home fires for as long as it leads beside the new one
    interval: 1m
    input_series:
      - series: 'rocketmq_site_generation{job="mq",instance="e0:5557",cluster="c",node_id="broker-a",node_type="broker",broker_site="east"}'
        values: 0x10 stale
      - series: 'rocketmq_site_generation{job="mq",instance="w0:5557",cluster="c",node_id="broker-a",node_type="broker",broker_site="west"}'
        values: _x5 4x15
      - series: 'rocketmq_site_generation{job="mq",instance="e9:5557",cluster="c",node_id="broker-b",node_type="broker",broker_site="east"}'
        values: 0x20
    alert_rule_test:
      - {eval_time: 4m, alertname: RocketMQOldHomeStillServes, exp_alerts: []}
      - eval_time: 7m
        alertname: RocketMQOldHomeStillServes
        exp_alerts:
          - exp_labels: {severity: critical, job: mq, instance: "e0:5557", cluster: c, node_id: broker-a, node_type: broker, broker_site: east}
            exp_annotations: {summary: "e0:5557 at the site east still serves broker-a after a takeover; stop it or its clients"}
      - {eval_time: 11m, alertname: RocketMQOldHomeStillServes, exp_alerts: []}
  - name: kept messages fire only for a consumer group, and a refused topic at once
    interval: 1m
    input_series:
      - series: 'rocketmq_storage_kept_bytes{instance="a:5557",topic="orders",consumer_group="billing"}'
        values: 4096x70
      - series: 'rocketmq_storage_kept_bytes{instance="a:5557",topic="audit",consumer_group=""}'
        values: 4096x70
      - series: 'rocketmq_storage_refused_topics{instance="a:5557"}'
        values: 0x4 1x5
    alert_rule_test:
      - {eval_time: 30m, alertname: RocketMQMessagesOutliveTheirLog, exp_alerts: []}
      - eval_time: 65m
        alertname: RocketMQMessagesOutliveTheirLog
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:5557", topic: orders, consumer_group: billing}
            exp_annotations: {summary: "a:5557 keeps expired messages of orders for billing; let it catch up, or delete it"}
      - {eval_time: 4m, alertname: RocketMQTopicRefused, exp_alerts: []}
      - eval_time: 6m
        alertname: RocketMQTopicRefused
        exp_alerts:
          - exp_labels: {severity: critical, instance: "a:5557"}
            exp_annotations: {summary: "a:5557 refuses a topic that keeps too much; mqadmin diskUsage names it and the remedy"}
