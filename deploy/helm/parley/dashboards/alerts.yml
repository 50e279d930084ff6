# Alarms for Prometheus: name this file under rule_files in prometheus.yml. What to do about each stands in docs/operations/runbook.md, in the section that its runbook
# names. Every host shows the same of a queue, so the rules take the greatest value. Change the numbers to what your queues can bear.
# The name of a template ends in a star. Its series leave out the waits of a plugin that is off, so one such plugin must not silence a rule.
groups:
  - name: parley
    rules:
      # Hosts export no queue metrics while Redis is down. These rules keep the last values until it is back, so that alerts neither resolve nor
      # start their "for" again.
      - record: namespace:parley_redis_up:max
        expr: max by (service_namespace) (parley_redis_up)
      - record: queue:parley_queue_off:held
        expr: |
          max by (service_namespace, messaging_destination_name) (parley_queue_off)
          or (queue:parley_queue_off:held and on (service_namespace) namespace:parley_redis_up:max == 0)
      - record: queue:parley_queue_paused:held
        expr: |
          max by (service_namespace, messaging_destination_name) (parley_queue_paused)
          or (queue:parley_queue_paused:held and on (service_namespace) namespace:parley_redis_up:max == 0)
      - record: queue:parley_queue_messages:held
        expr: |
          max by (service_namespace, messaging_destination_name, parley_state) (parley_queue_messages{parley_state=~"ready|locked"})
          or (queue:parley_queue_messages:held and on (service_namespace) namespace:parley_redis_up:max == 0)
      - record: queue:parley_queue_messages_age_seconds:held
        expr: |
          max by (service_namespace, messaging_destination_name) (parley_queue_messages_age_seconds)
          or (queue:parley_queue_messages_age_seconds:held and on (service_namespace) namespace:parley_redis_up:max == 0)
      - record: queue:parley_queue_readers:held
        expr: |
          max by (service_namespace, messaging_destination_name) (parley_queue_readers)
          or (queue:parley_queue_readers:held and on (service_namespace) namespace:parley_redis_up:max == 0)
      - record: queue:parley_queue_transmission:held
        expr: |
          max by (service_namespace, messaging_destination_name, parley_reason) (parley_queue_transmission)
          or (queue:parley_queue_transmission:held and on (service_namespace) namespace:parley_redis_up:max == 0)
      - record: queue:parley_queue_timers:held
        expr: |
          max by (service_namespace, messaging_destination_name, parley_state) (parley_queue_timers{parley_state="late"})
          or (queue:parley_queue_timers:held and on (service_namespace) namespace:parley_redis_up:max == 0)
      # increase() misses what a counter had at its first scrape. So it counts whole on a host that has just started, and if it has just appeared.
      - record: host:parley_lost_attempts:increase10m
        expr: |
          (parley_lease_losses_total and on (job, instance) process_uptime_seconds < 600)
          or increase(parley_lease_losses_total[10m])
          or (parley_attempts_total{error_type="HostCrash"} and on (job, instance) process_uptime_seconds < 600)
          or (
            parley_attempts_total{error_type="HostCrash"} and count_over_time(parley_attempts_total{error_type="HostCrash"}[10m])
            < on (job, instance) group_left () sum by (job, instance) (count_over_time(parley_build_info[10m]))
          )
          or increase(parley_attempts_total{error_type="HostCrash"}[10m])
      - alert: ParleyRedisDown
        expr: |
          min by (service_namespace, server_address) (parley_redis_master_up) == 0
          or on (service_namespace)
          min by (service_namespace) (parley_redis_up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A host of namespace {{ $labels.service_namespace }} cannot reach Redis{{ with $labels.server_address }} at {{ . }}{{ end }}, or Redis rejects writes"
          runbook: docs/operations/runbook.md#redis-is-down
      - alert: ParleyQueueOff
        expr: |
          max by (service_namespace, messaging_destination_name) (queue:parley_queue_off:held) > 0
          unless
          max by (service_namespace, messaging_destination_name) (queue:parley_queue_paused:held) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ if match `[*]$` $labels.messaging_destination_name }}A queue of template{{ else }}Queue{{ end }} {{ $labels.messaging_destination_name }} is off: nothing is received from it"
          runbook: docs/operations/runbook.md#a-queue-is-off
      - alert: ParleyQueuePaused
        expr: max by (service_namespace, messaging_destination_name) (queue:parley_queue_paused:held) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.messaging_destination_name }} has been paused for an hour"
          runbook: docs/operations/runbook.md#a-queue-is-paused
      - alert: ParleyMessagesExpire
        expr: max by (service_namespace, messaging_destination_name) (parley_queue_losing) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Messages of queue {{ $labels.messaging_destination_name }} expire, and nothing receives from it"
          runbook: docs/operations/runbook.md#messages-expire
      - alert: ParleyQueueFenced
        expr: max by (service_namespace, messaging_destination_name) (parley_queue_fenced) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Queue {{ $labels.messaging_destination_name }} waits for a database after a restart or failover of Redis"
          runbook: docs/operations/runbook.md#a-queue-is-fenced
      - alert: ParleyDeadLettersArrive
        expr: max by (service_namespace, messaging_destination_name) (increase(parley_queue_dead_letters_added_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Messages of queue {{ $labels.messaging_destination_name }} become dead letters"
          runbook: docs/operations/runbook.md#messages-are-dead-lettered
      - alert: ParleyMessagesWaitLong
        expr: |
          max by (service_namespace, messaging_destination_name) (queue:parley_queue_messages_age_seconds:held) > 900
          unless
          max by (service_namespace, messaging_destination_name) (queue:parley_queue_off:held{messaging_destination_name!~".*[*]"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A message of queue {{ $labels.messaging_destination_name }} has waited {{ $value | humanizeDuration }} for a worker"
          runbook: docs/operations/runbook.md#messages-are-not-consumed
      - alert: ParleyNobodyReceives
        expr: |
          max by (service_namespace, messaging_destination_name) (queue:parley_queue_messages:held{parley_state="ready"}) > 0
          and
          max by (service_namespace, messaging_destination_name) (queue:parley_queue_messages:held{parley_state="locked"}) == 0
          and
          max by (service_namespace, messaging_destination_name) (queue:parley_queue_readers:held) == 0
          unless
          max by (service_namespace, messaging_destination_name) (queue:parley_queue_messages_age_seconds:held) == 0
          unless
          max by (service_namespace, messaging_destination_name) (queue:parley_queue_off:held{messaging_destination_name!~".*[*]"}) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Messages wait on queue {{ $labels.messaging_destination_name }}, and no reader is open"
          runbook: docs/operations/runbook.md#messages-are-not-consumed
      # A namespace is expected for a day after its last host. Silence the alert for one that you have retired.
      - alert: ParleyNoHost
        expr: |
          max by (service_namespace) (max_over_time(parley_build_info[1d]))
          unless
          max by (service_namespace) (parley_build_info)
          or on () absent(parley_build_info)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "No host of {{ with $labels.service_namespace }}namespace {{ . }}{{ else }}Parley{{ end }} shows its metrics"
          runbook: docs/operations/runbook.md#messages-are-not-consumed
      - alert: ParleyPluginCannotRun
        expr: 'max by (service_namespace, messaging_destination_name, parley_plugin) (parley_activation{parley_state="plugin_fault"}) > 0'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Plugin {{ $labels.parley_plugin }} cannot run; its messages wait"
          runbook: docs/operations/runbook.md#messages-are-not-consumed
      - alert: ParleyTransmissionStuck
        expr: 'max by (service_namespace, messaging_destination_name, parley_reason) (queue:parley_queue_transmission:held{parley_reason!="not_tried"}) > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Messages of queue {{ $labels.messaging_destination_name }} do not reach their target: {{ $labels.parley_reason }}"
          runbook: docs/operations/runbook.md#transmission-is-stuck
      - alert: ParleyTimersLate
        expr: |
          max by (service_namespace, messaging_destination_name) (queue:parley_queue_timers:held{parley_state="late"}) > 0
          unless
          max by (service_namespace, messaging_destination_name) (queue:parley_queue_off:held{messaging_destination_name!~".*[*]"}) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} timers or scheduled messages of queue {{ $labels.messaging_destination_name }} are late: no host keeps house"
          runbook: docs/operations/runbook.md#timers-are-late
      - alert: ParleyHostStalls
        expr: sum by (service_namespace, messaging_destination_name) (host:parley_lost_attempts:increase10m) > 0
        labels: {severity: warning}
        annotations:
          summary: "Readers of queue {{ $labels.messaging_destination_name }} lost their lease; what they held is handled again"
          runbook: docs/operations/runbook.md#a-host-was-lost
      - alert: ParleyDatabaseDown
        expr: max by (service_namespace, parley_database) (parley_database_up) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Hosts cannot use database {{ $labels.parley_database }}; messages of its plugins are postponed"
          runbook: docs/operations/runbook.md#a-database-is-in-trouble
      - alert: ParleyReceiptsPending
        expr: max by (service_namespace, parley_database) (parley_database_receipts_pending) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} transactions committed in database {{ $labels.parley_database }}, and their effects are not yet applied"
          runbook: docs/operations/runbook.md#a-database-is-in-trouble
      - alert: ParleyReceiptsLost
        expr: max by (service_namespace, parley_database) (parley_database_queues_rewound) > 0
        labels: {severity: critical}
        annotations:
          summary: "Redis has lost effects of transactions that database {{ $labels.parley_database }} committed"
          runbook: docs/operations/runbook.md#a-database-is-in-trouble
      - alert: ParleyFenceIsLate
        expr: max by (service_namespace, parley_database) (parley_database_fence_late) > 0
        labels: {severity: info}
        annotations:
          summary: "Scripts cannot call INFO, so after a failover jobs can run before the commits of database {{ $labels.parley_database }} are restored"
          runbook: docs/operations/runbook.md#a-queue-is-fenced
      - alert: ParleyOutboxLag
        expr: max by (service_namespace, parley_database) (parley_outbox_lag_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "An outbox row of database {{ $labels.parley_database }} has waited {{ $value | humanizeDuration }}"
          runbook: docs/operations/runbook.md#a-database-is-in-trouble
      - alert: ParleyRedisMemory
        expr: |
          max by (server_address) (parley_redis_memory_bytes)
          /
          max by (server_address) (parley_redis_memory_limit_bytes) > 0.8
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Redis at {{ $labels.server_address }} uses {{ $value | humanizePercentage }} of its memory; when it is full, sends are refused"
          runbook: docs/operations/runbook.md#redis-is-full
      - alert: ParleyJobsEvicted
        expr: max by (service_namespace, messaging_destination_name) (increase(parley_queue_jobs_evicted_total{parley_reason="maxmemory"}[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Redis is nearly full, so queue {{ $labels.messaging_destination_name }} loses finished jobs before their retention"
          runbook: docs/operations/runbook.md#redis-is-full
      - alert: ParleyMaintenanceBlocked
        expr: max by (service_namespace, messaging_destination_name) (parley_queue_maintenance_blocked) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Background work of queue {{ $labels.messaging_destination_name }} is blocked, such as the move of its archive, so it may fill Redis"
          runbook: docs/operations/runbook.md#maintenance-is-blocked
      # Other programs export this standard metric too. Only ours has the label parley_plugin.
      - alert: ParleyCircuitOpen
        expr: sum by (service_namespace, parley_plugin, server_address) (rate(http_client_request_duration_seconds_count{parley_plugin!="",error_type="circuit_open"}[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "A circuit breaker stops the calls of plugin {{ $labels.parley_plugin }} to {{ $labels.server_address }}"
          runbook: docs/operations/runbook.md#messages-stay-in-retrying
      - alert: ParleyCallsFail
        expr: |
          sum by (service_namespace, parley_plugin, server_address) (rate(http_client_request_duration_seconds_count{parley_plugin!="",error_type!~"|circuit_open|canceled|4.."}[5m]))
          /
          sum by (service_namespace, parley_plugin, server_address) (rate(http_client_request_duration_seconds_count{parley_plugin!="",error_type!="circuit_open"}[5m])) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the calls of plugin {{ $labels.parley_plugin }} to {{ $labels.server_address }} get a 5xx or no response"
          runbook: docs/operations/runbook.md#http-calls-fail
      - alert: ParleyRateLimitBacklog
        expr: max by (service_namespace, messaging_destination_name) (parley_queue_rate_limit_backlog_seconds) > 900
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "At its rate limit, queue {{ $labels.messaging_destination_name }} needs {{ $value | humanizeDuration }} to drain"
          runbook: docs/operations/runbook.md#a-rate-limit-causes-a-backlog
      # Workflows that have begun to wait count as successes, since the failures among them may come at once and the rest end in a week.
      - alert: ParleyJobsFail
        expr: |
          sum by (service_namespace, messaging_destination_name) (rate(parley_job_duration_seconds_count{parley_state="failed"}[10m]))
          /
          sum by (service_namespace, messaging_destination_name) (rate(parley_job_duration_seconds_count[10m])) > 0.1
          unless
          (
            sum by (service_namespace, messaging_destination_name) (rate(parley_job_duration_seconds_count[10m]))
            + max by (service_namespace, messaging_destination_name) (deriv(parley_queue_jobs{parley_state="waiting"}[10m]))
          )
          /
          sum by (service_namespace, messaging_destination_name) (rate(parley_job_duration_seconds_count{parley_state="failed"}[10m])) > 10
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the jobs of queue {{ $labels.messaging_destination_name }} fail"
          runbook: docs/operations/runbook.md#jobs-or-workflow-steps-fail
      - alert: ParleyRareJobFailed
        expr: max by (service_namespace, messaging_destination_name) (max_over_time(parley_queue_jobs_last_failed[2m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The latest workflow of queue {{ $labels.messaging_destination_name }} has failed, and none has completed since"
          runbook: docs/operations/runbook.md#jobs-or-workflow-steps-fail
      - alert: ParleyScheduleBlocked
        expr: max by (service_namespace, messaging_destination_name) (max_over_time(parley_schedule_blocked[2m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A schedule of queue {{ $labels.messaging_destination_name }} skips run after run, because an earlier one is unfinished"
          runbook: docs/operations/runbook.md#a-schedule-skips-its-runs
      - alert: ParleyReloadFailed
        expr: max by (service_namespace, instance) (parley_reload_failed) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Host {{ $labels.instance }} rejected a new config file, secret or certificate, and might not start again"
          runbook: docs/operations/runbook.md#a-reload-failed
      - alert: ParleyWorkflowStepsFail
        expr: |
          sum by (service_namespace, messaging_destination_name) (rate(parley_workflow_steps_total{parley_outcome="failed"}[10m]))
          /
          sum by (service_namespace, messaging_destination_name) (rate(parley_workflow_steps_total[10m])) > 0.25
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the workflow steps of queue {{ $labels.messaging_destination_name }} fail"
          runbook: docs/operations/runbook.md#jobs-or-workflow-steps-fail
      - alert: ParleyTelemetryDropped
        expr: sum by (service_namespace, instance, parley_reason) (increase(parley_telemetry_dropped_total{parley_reason!~"log_limit|span_limit|statement_limit|storage_limit"}[10m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Host {{ $labels.instance }} drops telemetry: {{ $labels.parley_reason }}"
          runbook: docs/operations/runbook.md#telemetry-is-dropped
      - alert: ParleySendsUndelivered
        expr: 'max by (service_namespace, messaging_destination_name) (parley_queue_messages{parley_state="transfer_dead_letter"}) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Sends of queue {{ $labels.messaging_destination_name }} did not arrive, and are transfer dead letters"
          runbook: docs/operations/runbook.md#a-send-did-not-arrive
      - alert: ParleyWorkStalls
        expr: max by (service_namespace, messaging_destination_name) (max_over_time(parley_queue_stalled[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A message of queue {{ $labels.messaging_destination_name }} is postponed again and again, or an attempt shows no progress"
          runbook: docs/operations/runbook.md#work-makes-no-progress
      - alert: ParleyQueueFull
        expr: max by (service_namespace, messaging_destination_name) (parley_queue_full) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.messaging_destination_name }} is at its max_size, so sends are rejected"
          runbook: docs/operations/runbook.md#a-queue-is-full
      - alert: ParleyRequestsUnanswered
        expr: max by (service_namespace, messaging_destination_name) (parley_queue_requests_unanswered) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Requests of queue {{ $labels.messaging_destination_name }} were consumed, and have had no reply"
          runbook: docs/operations/runbook.md#a-conversation-gets-no-reply
      - alert: ParleyJobsOnWithdrawnVersion
        expr: max by (service_namespace, messaging_destination_name) (parley_queue_jobs_withdrawn) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Workflows of queue {{ $labels.messaging_destination_name }} are left on a version that was aborted or rolled back"
          runbook: docs/operations/runbook.md#a-canary-was-aborted
      # The limits that it leaves out are routine, or have their own alerts.
      - alert: ParleyQueueHeldBack
        expr: |
          max by (service_namespace, messaging_destination_name, parley_reason) (parley_queue_held_back) > 0
          unless
          max by (service_namespace, messaging_destination_name, parley_reason) (parley_queue_held_back{parley_reason=~"readers|rate|circuit|no_consumer"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Messages of queue {{ $labels.messaging_destination_name }} are held back: {{ $labels.parley_reason }}"
          runbook: docs/operations/runbook.md#messages-are-not-consumed
      - alert: ParleyCallsSlow
        expr: |
          sum by (service_namespace, messaging_destination_name, server_address) (rate(http_client_request_duration_seconds_sum{parley_plugin!=""}[10m]))
          /
          sum by (service_namespace, messaging_destination_name, server_address) (rate(http_client_request_duration_seconds_count{parley_plugin!=""}[10m])) > 1
          and on (service_namespace, messaging_destination_name)
          max by (service_namespace, messaging_destination_name) (queue:parley_queue_messages_age_seconds:held) > 60
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Messages of queue {{ $labels.messaging_destination_name }} wait, and its calls to {{ $labels.server_address }} take {{ $value | humanizeDuration }}"
          runbook: docs/operations/runbook.md#http-calls-are-slow
      - alert: ParleyHostsDiffer
        expr: max by (service_namespace) (parley_hosts_differences) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The hosts of namespace {{ $labels.service_namespace }} have different config files"
          runbook: docs/operations/runbook.md#hosts-have-different-config-files
      - alert: ParleyCollectorAway
        expr: max by (service_namespace, instance) (parley_telemetry_export_failing) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Host {{ $labels.instance }} cannot export telemetry: its collector is away or rejects it"
          runbook: docs/operations/runbook.md#telemetry-is-dropped
