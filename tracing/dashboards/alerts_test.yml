# Each alarm fires where it should, and stays silent where it should: promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: ParleyQueueOff fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '0x5 1x20'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ParleyQueueOff
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: critical}
            exp_annotations:
              summary: "Queue orders is off: nothing is received from it"
              runbook: docs/operations/runbook.md#a-queue-is-off
  - name: ParleyQueueOff fires for one plugin of a template
    interval: 1m
    input_series:
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="t-*"}', values: '0x5 1x20'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ParleyQueueOff
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: "t-*", severity: critical}
            exp_annotations:
              summary: "A queue of template t-* is off: nothing is received from it"
              runbook: docs/operations/runbook.md#a-queue-is-off
  - name: "ParleyQueueOff is silent: in the first minute"
    interval: 1m
    input_series:
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '0x5 1x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: ParleyQueueOff, exp_alerts: []}
  - name: "ParleyQueueOff is silent: it was turned on again"
    interval: 1m
    input_series:
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '1x5 0x20'}
    alert_rule_test:
      - {eval_time: 8m, alertname: ParleyQueueOff, exp_alerts: []}
  - name: "ParleyQueueOff is silent: an operator has paused it"
    interval: 1m
    input_series:
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '0x5 1x20'}
      - {series: 'parley_queue_paused{service_namespace="shop",messaging_destination_name="orders"}', values: '_x6 1x20'}
    alert_rule_test:
      - {eval_time: 20m, alertname: ParleyQueueOff, exp_alerts: []}
  - name: "ParleyQueueOff is silent: Redis is down during a pause"
    interval: 1m
    input_series:
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '1x3 stale'}
      - {series: 'parley_queue_paused{service_namespace="shop",messaging_destination_name="orders"}', values: '1x3 stale'}
      - {series: 'parley_redis_up{service_namespace="shop"}', values: '1x3 0x20'}
    alert_rule_test:
      - {eval_time: 20m, alertname: ParleyQueueOff, exp_alerts: []}
  - name: ParleyQueuePaused fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_paused{service_namespace="shop",messaging_destination_name="orders"}', values: '1x70'}
    alert_rule_test:
      - eval_time: 65m
        alertname: ParleyQueuePaused
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "Queue orders has been paused for an hour"
              runbook: docs/operations/runbook.md#a-queue-is-paused
  - name: "ParleyQueuePaused is silent: in the first hour"
    interval: 1m
    input_series:
      - {series: 'parley_queue_paused{service_namespace="shop",messaging_destination_name="orders"}', values: '1x70'}
    alert_rule_test:
      - {eval_time: 55m, alertname: ParleyQueuePaused, exp_alerts: []}
  - name: ParleyMessagesExpire fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_losing{service_namespace="shop",messaging_destination_name="orders"}', values: '0x5 1x10'}
    alert_rule_test:
      - eval_time: 9m
        alertname: ParleyMessagesExpire
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "Messages of queue orders expire, and nothing receives from it"
              runbook: docs/operations/runbook.md#messages-expire
  - name: "ParleyMessagesExpire is silent: its worker restarts"
    interval: 1m
    input_series:
      - {series: 'parley_queue_losing{service_namespace="shop",messaging_destination_name="orders"}', values: '0x5 1 0x10'}
    alert_rule_test:
      - {eval_time: 6m, alertname: ParleyMessagesExpire, exp_alerts: []}
  - name: ParleyQueueFenced fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_fenced{service_namespace="shop",messaging_destination_name="orders"}', values: '0x5 1x20'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ParleyQueueFenced
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: critical}
            exp_annotations:
              summary: "Queue orders waits for a database after a restart or failover of Redis"
              runbook: docs/operations/runbook.md#a-queue-is-fenced
  - name: "ParleyQueueFenced is silent: the sweep has lifted the fence"
    interval: 1m
    input_series:
      - {series: 'parley_queue_fenced{service_namespace="shop",messaging_destination_name="orders"}', values: '0x5 1 0x10'}
    alert_rule_test:
      - {eval_time: 8m, alertname: ParleyQueueFenced, exp_alerts: []}
  - name: ParleyDeadLettersArrive fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_dead_letters_added_total{service_namespace="shop",messaging_destination_name="orders"}', values: '0x20 1x20'}
    alert_rule_test:
      - eval_time: 25m
        alertname: ParleyDeadLettersArrive
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "Messages of queue orders become dead letters"
              runbook: docs/operations/runbook.md#messages-are-dead-lettered
  - name: "ParleyDeadLettersArrive is silent: there are old ones only"
    interval: 1m
    input_series:
      - {series: 'parley_queue_dead_letters_added_total{service_namespace="shop",messaging_destination_name="orders"}', values: '7x40'}
    alert_rule_test:
      - {eval_time: 25m, alertname: ParleyDeadLettersArrive, exp_alerts: []}
  - name: "ParleyDeadLettersArrive is silent: ten minutes later"
    interval: 1m
    input_series:
      - {series: 'parley_queue_dead_letters_added_total{service_namespace="shop",messaging_destination_name="orders"}', values: '0x20 1x20'}
    alert_rule_test:
      - {eval_time: 35m, alertname: ParleyDeadLettersArrive, exp_alerts: []}
  - name: ParleyMessagesWaitLong fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_messages_age_seconds{service_namespace="shop",messaging_destination_name="orders"}', values: '1200x30'}
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 10m
        alertname: ParleyMessagesWaitLong
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "A message of queue orders has waited 20m 0s for a worker"
              runbook: docs/operations/runbook.md#messages-are-not-consumed
  - name: "ParleyMessagesWaitLong is silent: the queue is off, which has an alarm of its own"
    interval: 1m
    input_series:
      - {series: 'parley_queue_messages_age_seconds{service_namespace="shop",messaging_destination_name="orders"}', values: '1200x30'}
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '1x30'}
    alert_rule_test:
      - {eval_time: 10m, alertname: ParleyMessagesWaitLong, exp_alerts: []}
  - name: "ParleyMessagesWaitLong is silent: they wait for minutes"
    interval: 1m
    input_series:
      - {series: 'parley_queue_messages_age_seconds{service_namespace="shop",messaging_destination_name="orders"}', values: '600x30'}
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '0x30'}
    alert_rule_test:
      - {eval_time: 10m, alertname: ParleyMessagesWaitLong, exp_alerts: []}
  - name: ParleyNobodyReceives fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="ready"}', values: '3x30'}
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="locked"}', values: '0x30'}
      - {series: 'parley_queue_readers{service_namespace="shop",messaging_destination_name="orders"}', values: '0x30'}
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 15m
        alertname: ParleyNobodyReceives
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: critical}
            exp_annotations:
              summary: "Messages wait on queue orders, and no reader is open"
              runbook: docs/operations/runbook.md#messages-are-not-consumed
  - name: "ParleyNobodyReceives is silent: a reader is open"
    interval: 1m
    input_series:
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="ready"}', values: '3x30'}
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="locked"}', values: '0x30'}
      - {series: 'parley_queue_readers{service_namespace="shop",messaging_destination_name="orders"}', values: '4x30'}
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '0x30'}
    alert_rule_test:
      - {eval_time: 15m, alertname: ParleyNobodyReceives, exp_alerts: []}
  - name: "ParleyNobodyReceives is silent: somebody receives who is no host"
    interval: 1m
    input_series:
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="ready"}', values: '3x30'}
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="locked"}', values: '0x7 1 0x30'}
      - {series: 'parley_queue_readers{service_namespace="shop",messaging_destination_name="orders"}', values: '0x30'}
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '0x30'}
    alert_rule_test:
      - {eval_time: 15m, alertname: ParleyNobodyReceives, exp_alerts: []}
  - name: "ParleyNobodyReceives is silent: the queue is off"
    interval: 1m
    input_series:
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="ready"}', values: '3x30'}
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="locked"}', values: '0x30'}
      - {series: 'parley_queue_readers{service_namespace="shop",messaging_destination_name="orders"}', values: '0x30'}
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '1x30'}
    alert_rule_test:
      - {eval_time: 15m, alertname: ParleyNobodyReceives, exp_alerts: []}
  - name: "ParleyNobodyReceives is silent: the ready message is behind a backoff in its session"
    interval: 1m
    input_series:
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="ready"}', values: '1x30'}
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="locked"}', values: '0x30'}
      - {series: 'parley_queue_readers{service_namespace="shop",messaging_destination_name="orders"}', values: '0x30'}
      - {series: 'parley_queue_messages_age_seconds{service_namespace="shop",messaging_destination_name="orders"}', values: '0x30'}
    alert_rule_test:
      - {eval_time: 15m, alertname: ParleyNobodyReceives, exp_alerts: []}
  - name: ParleyNoHost fires
    interval: 1m
    input_series:
      - {series: 'parley_build_info{service_namespace="shop"}', values: '1x5'}
    alert_rule_test:
      - eval_time: 14m
        alertname: ParleyNoHost
        exp_alerts:
          - exp_labels: {service_namespace: shop, severity: critical}
            exp_annotations:
              summary: "No host of namespace shop shows its metrics"
              runbook: docs/operations/runbook.md#messages-are-not-consumed
  - name: ParleyNoHost fires while another namespace is scraped
    interval: 1m
    input_series:
      - {series: 'parley_build_info{service_namespace="shop",instance="a"}', values: '1x5'}
      - {series: 'parley_build_info{service_namespace="mail",instance="b"}', values: '1x5'}
      - {series: 'parley_build_info{service_namespace="mail",instance="c"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 14m
        alertname: ParleyNoHost
        exp_alerts:
          - exp_labels: {service_namespace: shop, severity: critical}
            exp_annotations:
              summary: "No host of namespace shop shows its metrics"
              runbook: docs/operations/runbook.md#messages-are-not-consumed
  - name: ParleyNoHost fires if none was ever scraped
    interval: 1m
    alert_rule_test:
      - eval_time: 3m
        alertname: ParleyNoHost
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "No host of Parley shows its metrics"
              runbook: docs/operations/runbook.md#messages-are-not-consumed
  - name: "ParleyNoHost is silent: a host is there"
    interval: 1m
    input_series:
      - {series: 'parley_build_info{service_namespace="shop"}', values: '1x30'}
    alert_rule_test:
      - {eval_time: 14m, alertname: ParleyNoHost, exp_alerts: []}
  - name: ParleyPluginCannotRun fires
    interval: 1m
    input_series:
      - {series: 'parley_activation{service_namespace="shop",messaging_destination_name="orders",parley_state="plugin_fault",parley_plugin="stock"}', values: '1x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: ParleyPluginCannotRun
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, parley_plugin: stock, severity: critical}
            exp_annotations:
              summary: "Plugin stock cannot run; its messages wait"
              runbook: docs/operations/runbook.md#messages-are-not-consumed
  - name: "ParleyPluginCannotRun is silent: it runs"
    interval: 1m
    input_series:
      - {series: 'parley_activation{service_namespace="shop",messaging_destination_name="orders",parley_state="plugin_fault",parley_plugin="stock"}', values: '0x10'}
      - {series: 'parley_activation{service_namespace="shop",messaging_destination_name="orders",parley_state="inactive",parley_plugin="stock"}', values: '1x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: ParleyPluginCannotRun, exp_alerts: []}
  - name: ParleyTransmissionStuck fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_transmission{service_namespace="shop",messaging_destination_name="orders",parley_reason="the queue bills is off"}', values: '4x30'}
    alert_rule_test:
      - eval_time: 15m
        alertname: ParleyTransmissionStuck
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, parley_reason: the queue bills is off, severity: warning}
            exp_annotations:
              summary: "Messages of queue orders do not reach their target: the queue bills is off"
              runbook: docs/operations/runbook.md#transmission-is-stuck
  - name: "ParleyTransmissionStuck is silent: they are on their way"
    interval: 1m
    input_series:
      - {series: 'parley_queue_transmission{service_namespace="shop",messaging_destination_name="orders",parley_reason="not_tried"}', values: '4x30'}
    alert_rule_test:
      - {eval_time: 15m, alertname: ParleyTransmissionStuck, exp_alerts: []}
  - name: "ParleyTransmissionStuck is silent: the target takes them after a while"
    interval: 1m
    input_series:
      - {series: 'parley_queue_transmission{service_namespace="shop",messaging_destination_name="orders",parley_reason="the queue bills is off"}', values: '4x5 _x30'}
    alert_rule_test:
      - {eval_time: 15m, alertname: ParleyTransmissionStuck, exp_alerts: []}
  - name: ParleyTimersLate fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_timers{service_namespace="shop",messaging_destination_name="orders",parley_state="late"}', values: '2x10'}
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '0x10'}
    alert_rule_test:
      - eval_time: 5m
        alertname: ParleyTimersLate
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "2 timers or scheduled messages of queue orders are late: no host keeps house"
              runbook: docs/operations/runbook.md#timers-are-late
  - name: "ParleyTimersLate is silent: they wait for their time"
    interval: 1m
    input_series:
      - {series: 'parley_queue_timers{service_namespace="shop",messaging_destination_name="orders",parley_state="late"}', values: '0x10'}
      - {series: 'parley_queue_timers{service_namespace="shop",messaging_destination_name="orders",parley_state="armed"}', values: '9x10'}
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: ParleyTimersLate, exp_alerts: []}
  - name: "ParleyTimersLate is silent: the queue is off, where timers wait too"
    interval: 1m
    input_series:
      - {series: 'parley_queue_timers{service_namespace="shop",messaging_destination_name="orders",parley_state="late"}', values: '2x10'}
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="orders"}', values: '1x10'}
    alert_rule_test:
      - {eval_time: 5m, alertname: ParleyTimersLate, exp_alerts: []}
  - name: ParleyHostStalls fires
    interval: 1m
    input_series:
      - {series: 'parley_lease_losses_total{service_namespace="shop",messaging_destination_name="orders"}', values: '0x5 3x20'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ParleyHostStalls
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "Readers of queue orders lost their lease; what they held is handled again"
              runbook: docs/operations/runbook.md#a-host-was-lost
  - name: "ParleyHostStalls is silent: nothing was lost"
    interval: 1m
    input_series:
      - {series: 'parley_lease_losses_total{service_namespace="shop",messaging_destination_name="orders"}', values: '3x20'}
    alert_rule_test:
      - {eval_time: 8m, alertname: ParleyHostStalls, exp_alerts: []}
  - name: "ParleyHostStalls fires for the first crash that a host reports"
    interval: 1m
    input_series:
      - {series: 'parley_attempts_total{instance="a",service_namespace="shop",messaging_destination_name="orders",error_type="HostCrash",parley_outcome="rolled_back"}', values: '_x15 2x20'}
      - {series: 'parley_build_info{instance="a",service_namespace="shop"}', values: '1x35'}
      - {series: 'process_uptime_seconds{instance="a"}', values: '9000+60x35'}
    alert_rule_test:
      - eval_time: 18m
        alertname: ParleyHostStalls
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "Readers of queue orders lost their lease; what they held is handled again"
              runbook: docs/operations/runbook.md#a-host-was-lost
      - {eval_time: 30m, alertname: ParleyHostStalls, exp_alerts: []}
  - name: "ParleyHostStalls fires for a later crash"
    interval: 1m
    input_series:
      - {series: 'parley_attempts_total{instance="a",service_namespace="shop",messaging_destination_name="orders",error_type="HostCrash",parley_outcome="rolled_back"}', values: '2x15 3x20'}
      - {series: 'parley_build_info{instance="a",service_namespace="shop"}', values: '1x35'}
      - {series: 'process_uptime_seconds{instance="a"}', values: '9000+60x35'}
    alert_rule_test:
      - eval_time: 18m
        alertname: ParleyHostStalls
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "Readers of queue orders lost their lease; what they held is handled again"
              runbook: docs/operations/runbook.md#a-host-was-lost
      - {eval_time: 30m, alertname: ParleyHostStalls, exp_alerts: []}
  - name: "ParleyHostStalls fires when a restarted host reports the crash before its first scrape"
    interval: 1m
    input_series:
      - {series: 'parley_attempts_total{instance="a",service_namespace="shop",messaging_destination_name="orders",error_type="HostCrash",parley_outcome="rolled_back"}', values: '2x35'}
      - {series: 'parley_build_info{instance="a",service_namespace="shop"}', values: '1x35'}
      - {series: 'process_uptime_seconds{instance="a"}', values: '9000+60x14 5+60x20'}
    alert_rule_test:
      - eval_time: 18m
        alertname: ParleyHostStalls
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "Readers of queue orders lost their lease; what they held is handled again"
              runbook: docs/operations/runbook.md#a-host-was-lost
      - {eval_time: 30m, alertname: ParleyHostStalls, exp_alerts: []}
  - name: "ParleyHostStalls fires for a lock that expired before the first scrape of a new host"
    interval: 1m
    input_series:
      - {series: 'parley_lease_losses_total{instance="a",service_namespace="shop",messaging_destination_name="orders"}', values: '_x15 1x20'}
      - {series: 'process_uptime_seconds{instance="a"}', values: '_x15 5+60x20'}
    alert_rule_test:
      - eval_time: 18m
        alertname: ParleyHostStalls
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "Readers of queue orders lost their lease; what they held is handled again"
              runbook: docs/operations/runbook.md#a-host-was-lost
      - {eval_time: 30m, alertname: ParleyHostStalls, exp_alerts: []}
  - name: "ParleyHostStalls is silent: Prometheus begins to scrape a host that reported a crash long ago"
    interval: 1m
    input_series:
      - {series: 'parley_attempts_total{instance="a",service_namespace="shop",messaging_destination_name="orders",error_type="HostCrash",parley_outcome="rolled_back"}', values: '_x15 2x20'}
      - {series: 'parley_build_info{instance="a",service_namespace="shop"}', values: '_x15 1x20'}
      - {series: 'process_uptime_seconds{instance="a"}', values: '_x15 9000+60x20'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyHostStalls, exp_alerts: []}
      - {eval_time: 18m, alertname: ParleyHostStalls, exp_alerts: []}
  - name: ParleyDatabaseDown fires
    interval: 1m
    input_series:
      - {series: 'parley_database_up{service_namespace="live",parley_database="shop"}', values: '0x20'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ParleyDatabaseDown
        exp_alerts:
          - exp_labels: {service_namespace: live, parley_database: shop, severity: critical}
            exp_annotations:
              summary: "Hosts cannot use database shop; messages of its plugins are postponed"
              runbook: docs/operations/runbook.md#a-database-is-in-trouble
  - name: "ParleyDatabaseDown is silent: one sweep failed"
    interval: 1m
    input_series:
      - {series: 'parley_database_up{service_namespace="live",parley_database="shop"}', values: '1x5 0 1x20'}
    alert_rule_test:
      - {eval_time: 8m, alertname: ParleyDatabaseDown, exp_alerts: []}
  - name: ParleyReceiptsPending fires
    interval: 1m
    input_series:
      - {series: 'parley_database_receipts_pending{service_namespace="live",parley_database="shop"}', values: '3x20'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ParleyReceiptsPending
        exp_alerts:
          - exp_labels: {service_namespace: live, parley_database: shop, severity: warning}
            exp_annotations:
              summary: "3 transactions committed in database shop, and their effects are not yet applied"
              runbook: docs/operations/runbook.md#a-database-is-in-trouble
  - name: "ParleyReceiptsPending is silent: the sweep catches up"
    interval: 1m
    input_series:
      - {series: 'parley_database_receipts_pending{service_namespace="live",parley_database="shop"}', values: '3 3 0 3 3 0 3 3 3 0'}
    alert_rule_test:
      - {eval_time: 8m, alertname: ParleyReceiptsPending, exp_alerts: []}
  - name: ParleyReceiptsLost fires
    interval: 1m
    input_series:
      - {series: 'parley_database_queues_rewound{service_namespace="live",parley_database="shop"}', values: '0 0 2x5'}
    alert_rule_test:
      - eval_time: 3m
        alertname: ParleyReceiptsLost
        exp_alerts:
          - exp_labels: {service_namespace: live, parley_database: shop, severity: critical}
            exp_annotations:
              summary: "Redis has lost effects of transactions that database shop committed"
              runbook: docs/operations/runbook.md#a-database-is-in-trouble
  - name: "ParleyReceiptsLost is silent: nothing was lost"
    interval: 1m
    input_series:
      - {series: 'parley_database_queues_rewound{service_namespace="live",parley_database="shop"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 8m, alertname: ParleyReceiptsLost, exp_alerts: []}
  - name: ParleyFenceIsLate fires
    interval: 1m
    input_series:
      - {series: 'parley_database_fence_late{service_namespace="live",parley_database="shop"}', values: '1x5'}
    alert_rule_test:
      - eval_time: 3m
        alertname: ParleyFenceIsLate
        exp_alerts:
          - exp_labels: {service_namespace: live, parley_database: shop, severity: info}
            exp_annotations:
              summary: "Scripts cannot call INFO, so after a failover jobs can run before the commits of database shop are restored"
              runbook: docs/operations/runbook.md#a-queue-is-fenced
  - name: "ParleyFenceIsLate is silent: scripts notice a change"
    interval: 1m
    input_series:
      - {series: 'parley_database_fence_late{service_namespace="live",parley_database="shop"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 8m, alertname: ParleyFenceIsLate, exp_alerts: []}
  - name: ParleyOutboxLag fires
    interval: 1m
    input_series:
      - {series: 'parley_outbox_lag_seconds{service_namespace="live",parley_database="shop"}', values: '120x20'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ParleyOutboxLag
        exp_alerts:
          - exp_labels: {service_namespace: live, parley_database: shop, severity: warning}
            exp_annotations:
              summary: "An outbox row of database shop has waited 2m 0s"
              runbook: docs/operations/runbook.md#a-database-is-in-trouble
  - name: "ParleyOutboxLag is silent: the relay keeps up"
    interval: 1m
    input_series:
      - {series: 'parley_outbox_lag_seconds{service_namespace="live",parley_database="shop"}', values: '5x20'}
    alert_rule_test:
      - {eval_time: 8m, alertname: ParleyOutboxLag, exp_alerts: []}
  - name: ParleyRedisMemory fires
    interval: 1m
    input_series:
      - {series: 'parley_redis_memory_bytes{server_address="redis:6379",instance="a"}', values: '900x20'}
      - {series: 'parley_redis_memory_limit_bytes{server_address="redis:6379",instance="b"}', values: '1000x20'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ParleyRedisMemory
        exp_alerts:
          - exp_labels: {server_address: redis:6379, severity: critical}
            exp_annotations:
              summary: "Redis at redis:6379 uses 90% of its memory; when it is full, sends are refused"
              runbook: docs/operations/runbook.md#redis-is-full
  - name: "ParleyRedisMemory is silent: there is room"
    interval: 1m
    input_series:
      - {series: 'parley_redis_memory_bytes{server_address="redis:6379"}', values: '500x20'}
      - {series: 'parley_redis_memory_limit_bytes{server_address="redis:6379"}', values: '1000x20'}
    alert_rule_test:
      - {eval_time: 8m, alertname: ParleyRedisMemory, exp_alerts: []}
  - name: "ParleyRedisMemory is silent: it has no limit"
    interval: 1m
    input_series:
      - {series: 'parley_redis_memory_bytes{server_address="redis:6379"}', values: '900x20'}
    alert_rule_test:
      - {eval_time: 8m, alertname: ParleyRedisMemory, exp_alerts: []}
  - name: ParleyJobsEvicted fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_jobs_evicted_total{service_namespace="shop",messaging_destination_name="reports",parley_reason="maxmemory"}', values: '0+50x20'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ParleyJobsEvicted
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: reports, severity: warning}
            exp_annotations:
              summary: "Redis is nearly full, so queue reports loses finished jobs before their retention"
              runbook: docs/operations/runbook.md#redis-is-full
  - name: "ParleyJobsEvicted is silent: the queue's own limit evicts"
    interval: 1m
    input_series:
      - {series: 'parley_queue_jobs_evicted_total{service_namespace="shop",messaging_destination_name="reports",parley_reason="max_finished"}', values: '0+50x20'}
      - {series: 'parley_queue_jobs_evicted_total{service_namespace="shop",messaging_destination_name="reports",parley_reason="maxmemory"}', values: '7x20'}
    alert_rule_test:
      - {eval_time: 8m, alertname: ParleyJobsEvicted, exp_alerts: []}
  - name: ParleyMaintenanceBlocked fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_maintenance_blocked{service_namespace="shop",messaging_destination_name="inventory"}', values: '1x20'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ParleyMaintenanceBlocked
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: inventory, severity: warning}
            exp_annotations:
              summary: "Background work of queue inventory is blocked, such as the move of its archive, so it may fill Redis"
              runbook: docs/operations/runbook.md#maintenance-is-blocked
  - name: "ParleyMaintenanceBlocked is silent: it has resumed"
    interval: 1m
    input_series:
      - {series: 'parley_queue_maintenance_blocked{service_namespace="shop",messaging_destination_name="inventory"}', values: '1x3 0x17'}
    alert_rule_test:
      - {eval_time: 8m, alertname: ParleyMaintenanceBlocked, exp_alerts: []}
  - name: ParleyRedisDown fires
    interval: 1m
    input_series:
      - {series: 'parley_redis_up{service_namespace="shop",instance="a"}', values: '1x5 0x20'}
      - {series: 'parley_redis_up{service_namespace="shop",instance="b"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 8m
        alertname: ParleyRedisDown
        exp_alerts:
          - exp_labels: {service_namespace: shop, severity: critical}
            exp_annotations:
              summary: "A host of namespace shop cannot reach Redis, or Redis rejects writes"
              runbook: docs/operations/runbook.md#redis-is-down
  - name: "ParleyRedisDown is silent: one scrape during a failover"
    interval: 1m
    input_series:
      - {series: 'parley_redis_up{service_namespace="shop"}', values: '1x5 0 1x20'}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertname="ParleyRedisDown",alertstate="firing"}[20m])', eval_time: 20m, exp_samples: []}
  - name: Queue alerts outlast an outage of Redis, and resolve after it
    interval: 1m
    input_series:
      - {series: 'parley_redis_up{service_namespace="shop"}', values: '1x3 0x19 1x10'}
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="bills"}', values: '1x3 stale _x19 0x10'}
      - {series: 'parley_queue_transmission{service_namespace="shop",messaging_destination_name="orders",parley_reason="off"}', values: '4x3 stale'}
      - {series: 'parley_queue_timers{service_namespace="shop",messaging_destination_name="orders",parley_state="late"}', values: '2x3 stale _x19 0x10'}
      - {series: 'parley_queue_messages_age_seconds{service_namespace="shop",messaging_destination_name="orders"}', values: '1000x3 stale _x19 0x10'}
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="ready"}', values: '7x3 stale _x19 0x10'}
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="locked"}', values: '0x3 stale _x19 0x10'}
      - {series: 'parley_queue_readers{service_namespace="shop",messaging_destination_name="orders"}', values: '0x3 stale _x19 0x10'}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",service_namespace="shop"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="ParleyRedisDown"}', value: 1}
          - {labels: '{alertname="ParleyQueueOff"}', value: 1}
          - {labels: '{alertname="ParleyTransmissionStuck"}', value: 1}
          - {labels: '{alertname="ParleyTimersLate"}', value: 1}
          - {labels: '{alertname="ParleyMessagesWaitLong"}', value: 1}
          - {labels: '{alertname="ParleyNobodyReceives"}', value: 1}
      - {expr: 'ALERTS{service_namespace="shop"}', eval_time: 25m, exp_samples: []}
  - name: ParleyCircuitOpen fires
    interval: 1m
    input_series:
      - {series: 'http_client_request_duration_seconds_count{service_namespace="shop",parley_plugin="pay",server_address="api.example",error_type="circuit_open"}', values: '0+5x30'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyCircuitOpen
        exp_alerts:
          - exp_labels: {service_namespace: shop, parley_plugin: pay, server_address: api.example, severity: warning}
            exp_annotations:
              summary: "A circuit breaker stops the calls of plugin pay to api.example"
              runbook: docs/operations/runbook.md#messages-stay-in-retrying
  - name: "ParleyCircuitOpen is silent: a short outage"
    interval: 1m
    input_series:
      - {series: 'http_client_request_duration_seconds_count{service_namespace="shop",parley_plugin="pay",server_address="api.example",error_type="circuit_open"}', values: '0x19 5 10x10'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyCircuitOpen, exp_alerts: []}
  - name: ParleyCallsFail fires
    interval: 1m
    input_series:
      - {series: 'http_client_request_duration_seconds_count{service_namespace="shop",parley_plugin="pay",server_address="api.example"}', values: '0+10x30'}
      - {series: 'http_client_request_duration_seconds_count{service_namespace="shop",parley_plugin="pay",server_address="api.example",error_type="500"}', values: '0+5x30'}
      - {series: 'http_client_request_duration_seconds_count{service_namespace="shop",parley_plugin="pay",server_address="api.example",error_type="unreachable"}', values: '0+5x30'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyCallsFail
        exp_alerts:
          - exp_labels: {service_namespace: shop, parley_plugin: pay, server_address: api.example, severity: warning}
            exp_annotations:
              summary: "50% of the calls of plugin pay to api.example get a 5xx or no response"
              runbook: docs/operations/runbook.md#http-calls-fail
  - name: "ParleyCallsFail is silent: client errors and a few 5xx"
    interval: 1m
    input_series:
      - {series: 'http_client_request_duration_seconds_count{service_namespace="shop",parley_plugin="pay",server_address="api.example"}', values: '0+10x30'}
      - {series: 'http_client_request_duration_seconds_count{service_namespace="shop",parley_plugin="pay",server_address="api.example",error_type="404"}', values: '0+50x30'}
      - {series: 'http_client_request_duration_seconds_count{service_namespace="shop",parley_plugin="pay",server_address="api.example",error_type="500"}', values: '0+1x30'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyCallsFail, exp_alerts: []}
  - name: ParleyRateLimitBacklog fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_rate_limit_backlog_seconds{service_namespace="shop",messaging_destination_name="orders"}', values: '1200x30'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyRateLimitBacklog
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "At its rate limit, queue orders needs 20m 0s to drain"
              runbook: docs/operations/runbook.md#a-rate-limit-causes-a-backlog
  - name: "ParleyRateLimitBacklog is silent: it drains in ten minutes"
    interval: 1m
    input_series:
      - {series: 'parley_queue_rate_limit_backlog_seconds{service_namespace="shop",messaging_destination_name="orders"}', values: '600x30'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyRateLimitBacklog, exp_alerts: []}
  - name: ParleyJobsFail fires
    interval: 1m
    input_series:
      - {series: 'parley_job_duration_seconds_count{service_namespace="shop",messaging_destination_name="orders",parley_state="failed"}', values: '0+1x30'}
      - {series: 'parley_job_duration_seconds_count{service_namespace="shop",messaging_destination_name="orders",parley_state="completed"}', values: '0+3x30'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyJobsFail
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "25% of the jobs of queue orders fail"
              runbook: docs/operations/runbook.md#jobs-or-workflow-steps-fail
  - name: "ParleyJobsFail is silent: one in a hundred"
    interval: 1m
    input_series:
      - {series: 'parley_job_duration_seconds_count{service_namespace="shop",messaging_destination_name="orders",parley_state="failed"}', values: '0+1x30'}
      - {series: 'parley_job_duration_seconds_count{service_namespace="shop",messaging_destination_name="orders",parley_state="completed"}', values: '0+99x30'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyJobsFail, exp_alerts: []}
  - name: ParleyReloadFailed fires
    interval: 1m
    input_series:
      - {series: 'parley_reload_failed{service_namespace="shop",instance="a"}', values: '0x19 1x10'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyReloadFailed
        exp_alerts:
          - exp_labels: {service_namespace: shop, instance: a, severity: warning}
            exp_annotations:
              summary: "Host a rejected a new config file, secret or certificate, and might not start again"
              runbook: docs/operations/runbook.md#a-reload-failed
  - name: "ParleyReloadFailed is silent: the file was fixed"
    interval: 1m
    input_series:
      - {series: 'parley_reload_failed{service_namespace="shop",instance="a"}', values: '1x19 0x10'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyReloadFailed, exp_alerts: []}
  - name: ParleyWorkflowStepsFail fires
    interval: 1m
    input_series:
      - {series: 'parley_workflow_steps_total{service_namespace="shop",messaging_destination_name="orders",parley_outcome="failed"}', values: '0+1x30'}
      - {series: 'parley_workflow_steps_total{service_namespace="shop",messaging_destination_name="orders",parley_outcome="completed"}', values: '0+1x30'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyWorkflowStepsFail
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "50% of the workflow steps of queue orders fail"
              runbook: docs/operations/runbook.md#jobs-or-workflow-steps-fail
  - name: "ParleyWorkflowStepsFail is silent: one retry in ten"
    interval: 1m
    input_series:
      - {series: 'parley_workflow_steps_total{service_namespace="shop",messaging_destination_name="orders",parley_outcome="failed"}', values: '0+1x30'}
      - {series: 'parley_workflow_steps_total{service_namespace="shop",messaging_destination_name="orders",parley_outcome="completed"}', values: '0+9x30'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyWorkflowStepsFail, exp_alerts: []}
  - name: ParleyTelemetryDropped fires
    interval: 1m
    input_series:
      - {series: 'parley_telemetry_dropped_total{service_namespace="shop",instance="a",parley_reason="queue_full"}', values: '0x22 900x7'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyTelemetryDropped
        exp_alerts:
          - exp_labels: {service_namespace: shop, instance: a, parley_reason: queue_full, severity: warning}
            exp_annotations:
              summary: "Host a drops telemetry: queue_full"
              runbook: docs/operations/runbook.md#telemetry-is-dropped
  - name: "ParleyTelemetryDropped is silent: an old drop, and a busy queue"
    interval: 1m
    input_series:
      - {series: 'parley_telemetry_dropped_total{service_namespace="shop",instance="a",parley_reason="queue_full"}', values: '0x5 900x24'}
      - {series: 'parley_telemetry_dropped_total{service_namespace="shop",instance="a",parley_reason="storage_limit"}', values: '0+900x30'}
      - {series: 'parley_telemetry_dropped_total{service_namespace="shop",instance="a",parley_reason="span_limit"}', values: '0+900x30'}
      - {series: 'parley_telemetry_dropped_total{service_namespace="shop",instance="a",parley_reason="log_limit"}', values: '0+900x30'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyTelemetryDropped, exp_alerts: []}
  - name: ParleySendsUndelivered fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="transfer_dead_letter"}', values: '0x9 1x20'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleySendsUndelivered
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "Sends of queue orders did not arrive, and are transfer dead letters"
              runbook: docs/operations/runbook.md#a-send-did-not-arrive
  - name: "ParleySendsUndelivered is silent: somebody is resubmitting them"
    interval: 1m
    input_series:
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="orders",parley_state="transfer_dead_letter"}', values: '0x26 1x3'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleySendsUndelivered, exp_alerts: []}
  - name: ParleyWorkStalls fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_stalled{service_namespace="shop",messaging_destination_name="orders"}', values: '0x19 1x6 0 1x2'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyWorkStalls
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "A message of queue orders is postponed again and again, or an attempt shows no progress"
              runbook: docs/operations/runbook.md#work-makes-no-progress
  - name: "ParleyWorkStalls is silent: a rolling deploy"
    interval: 1m
    input_series:
      - {series: 'parley_queue_stalled{service_namespace="shop",messaging_destination_name="orders"}', values: '0x27 1x2'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyWorkStalls, exp_alerts: []}
  - name: ParleyQueueFull fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_full{service_namespace="shop",messaging_destination_name="orders"}', values: '0x19 1x10'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyQueueFull
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "Queue orders is at its max_size, so sends are rejected"
              runbook: docs/operations/runbook.md#a-queue-is-full
  - name: "ParleyQueueFull is silent: a short burst"
    interval: 1m
    input_series:
      - {series: 'parley_queue_full{service_namespace="shop",messaging_destination_name="orders"}', values: '0x27 1x2'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyQueueFull, exp_alerts: []}
  - name: ParleyRequestsUnanswered fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_requests_unanswered{service_namespace="shop",messaging_destination_name="orders"}', values: '0x9 1x20'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyRequestsUnanswered
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "Requests of queue orders were consumed, and have had no reply"
              runbook: docs/operations/runbook.md#a-conversation-gets-no-reply
  - name: "ParleyRequestsUnanswered is silent: a reply takes a few minutes"
    interval: 1m
    input_series:
      - {series: 'parley_queue_requests_unanswered{service_namespace="shop",messaging_destination_name="orders"}', values: '0x26 1x3'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyRequestsUnanswered, exp_alerts: []}
  - name: ParleyJobsOnWithdrawnVersion fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_jobs_withdrawn{service_namespace="shop",messaging_destination_name="orders"}', values: '0x9 1x20'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyJobsOnWithdrawnVersion
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, severity: warning}
            exp_annotations:
              summary: "Workflows of queue orders are left on a version that was aborted or rolled back"
              runbook: docs/operations/runbook.md#a-canary-was-aborted
  - name: "ParleyJobsOnWithdrawnVersion is silent: they are finishing"
    interval: 1m
    input_series:
      - {series: 'parley_queue_jobs_withdrawn{service_namespace="shop",messaging_destination_name="orders"}', values: '0x26 1x3'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyJobsOnWithdrawnVersion, exp_alerts: []}
  - name: ParleyQueueHeldBack fires
    interval: 1m
    input_series:
      - {series: 'parley_queue_held_back{service_namespace="shop",messaging_destination_name="orders",parley_reason="memory"}', values: '0x9 1x20'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyQueueHeldBack
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, parley_reason: memory, severity: warning}
            exp_annotations:
              summary: "Messages of queue orders are held back: memory"
              runbook: docs/operations/runbook.md#messages-are-not-consumed
  - name: "ParleyQueueHeldBack is silent: a burst"
    interval: 1m
    input_series:
      - {series: 'parley_queue_held_back{service_namespace="shop",messaging_destination_name="orders",parley_reason="memory"}', values: '0x26 1x3'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyQueueHeldBack, exp_alerts: []}
  - name: ParleyHostsDiffer fires
    interval: 1m
    input_series:
      - {series: 'parley_hosts_differences{service_namespace="shop"}', values: '0x9 1x20'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyHostsDiffer
        exp_alerts:
          - exp_labels: {service_namespace: shop, severity: warning}
            exp_annotations:
              summary: "The hosts of namespace shop have different config files"
              runbook: docs/operations/runbook.md#hosts-have-different-config-files
  - name: "ParleyHostsDiffer is silent: a rolling restart"
    interval: 1m
    input_series:
      - {series: 'parley_hosts_differences{service_namespace="shop"}', values: '0x26 1x3'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyHostsDiffer, exp_alerts: []}
  - name: ParleyCollectorAway fires
    interval: 1m
    input_series:
      - {series: 'parley_telemetry_export_failing{service_namespace="shop",instance="a"}', values: '0x9 1x20'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyCollectorAway
        exp_alerts:
          - exp_labels: {service_namespace: shop, instance: a, severity: warning}
            exp_annotations:
              summary: "Host a cannot export telemetry: its collector is away or rejects it"
              runbook: docs/operations/runbook.md#telemetry-is-dropped
  - name: "ParleyCollectorAway is silent: the collector restarts"
    interval: 1m
    input_series:
      - {series: 'parley_telemetry_export_failing{service_namespace="shop",instance="a"}', values: '0x26 1x3'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyCollectorAway, exp_alerts: []}
  - name: ParleyCallsSlow fires
    interval: 1m
    input_series:
      - {series: 'http_client_request_duration_seconds_sum{service_namespace="shop",messaging_destination_name="orders",parley_plugin="p",server_address="api"}', values: '0+60x30'}
      - {series: 'http_client_request_duration_seconds_count{service_namespace="shop",messaging_destination_name="orders",parley_plugin="p",server_address="api"}', values: '0+10x30'}
      - {series: 'parley_queue_messages_age_seconds{service_namespace="shop",messaging_destination_name="orders"}', values: '0+60x30'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyCallsSlow
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: orders, server_address: api, severity: warning}
            exp_annotations:
              summary: "Messages of queue orders wait, and its calls to api take 6s"
              runbook: docs/operations/runbook.md#http-calls-are-slow
  - name: "ParleyCallsSlow is silent: the workers keep up"
    interval: 1m
    input_series:
      - {series: 'http_client_request_duration_seconds_sum{service_namespace="shop",messaging_destination_name="orders",parley_plugin="p",server_address="api"}', values: '0+60x30'}
      - {series: 'http_client_request_duration_seconds_count{service_namespace="shop",messaging_destination_name="orders",parley_plugin="p",server_address="api"}', values: '0+10x30'}
      - {series: 'parley_queue_messages_age_seconds{service_namespace="shop",messaging_destination_name="orders"}', values: '0x30'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyCallsSlow, exp_alerts: []}
  - name: "ParleyJobsFail is silent: one in twenty is declined at once, and the others wait for a week"
    interval: 1m
    input_series:
      - {series: 'parley_job_duration_seconds_count{service_namespace="shop",messaging_destination_name="orders",parley_state="failed"}', values: '0+1x30'}
      - {series: 'parley_queue_jobs{service_namespace="shop",messaging_destination_name="orders",parley_state="waiting"}', values: '0+19x30'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyJobsFail, exp_alerts: []}
  - name: "ParleyRareJobFailed fires"
    interval: 1m
    input_series:
      - {series: 'parley_queue_jobs_last_failed{service_namespace="shop",messaging_destination_name="orders"}', values: '0x9 1x20'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyRareJobFailed
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: "orders", severity: warning}
            exp_annotations:
              summary: "The latest workflow of queue orders has failed, and none has completed since"
              runbook: docs/operations/runbook.md#jobs-or-workflow-steps-fail
  - name: "ParleyRareJobFailed is silent: a rerun has completed"
    interval: 1m
    input_series:
      - {series: 'parley_queue_jobs_last_failed{service_namespace="shop",messaging_destination_name="orders"}', values: '1x19 0x10'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyRareJobFailed, exp_alerts: []}
  - name: "ParleyScheduleBlocked fires"
    interval: 1m
    input_series:
      - {series: 'parley_schedule_blocked{service_namespace="shop",messaging_destination_name="orders"}', values: '0x9 1x20'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyScheduleBlocked
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: "orders", severity: warning}
            exp_annotations:
              summary: "A schedule of queue orders skips run after run, because an earlier one is unfinished"
              runbook: docs/operations/runbook.md#a-schedule-skips-its-runs
  - name: "ParleyScheduleBlocked is silent: a run has taken five minutes"
    interval: 1m
    input_series:
      - {series: 'parley_schedule_blocked{service_namespace="shop",messaging_destination_name="orders"}', values: '0x24 1x5'}
    alert_rule_test:
      - {eval_time: 30m, alertname: ParleyScheduleBlocked, exp_alerts: []}
  - name: "ParleyTimersLate fires for a template of which one plugin is off"
    interval: 1m
    input_series:
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="tenant-*"}', values: '1x30'}
      - {series: 'parley_queue_timers{service_namespace="shop",messaging_destination_name="tenant-*",parley_state="late"}', values: '2x30'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyTimersLate
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: "tenant-*", severity: warning}
            exp_annotations:
              summary: "2 timers or scheduled messages of queue tenant-* are late: no host keeps house"
              runbook: docs/operations/runbook.md#timers-are-late
  - name: "ParleyNobodyReceives fires for a template of which one plugin is off"
    interval: 1m
    input_series:
      - {series: 'parley_queue_off{service_namespace="shop",messaging_destination_name="tenant-*"}', values: '1x30'}
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="tenant-*",parley_state="ready"}', values: '2x30'}
      - {series: 'parley_queue_messages{service_namespace="shop",messaging_destination_name="tenant-*",parley_state="locked"}', values: '0x30'}
      - {series: 'parley_queue_readers{service_namespace="shop",messaging_destination_name="tenant-*"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 30m
        alertname: ParleyNobodyReceives
        exp_alerts:
          - exp_labels: {service_namespace: shop, messaging_destination_name: "tenant-*", severity: critical}
            exp_annotations:
              summary: "Messages wait on queue tenant-*, and no reader is open"
              runbook: docs/operations/runbook.md#messages-are-not-consumed
