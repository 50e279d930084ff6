# The namespace of parley demo. Retention and times to live keep its memory bounded. The demo itself reads the queue workstations.
host: {drain: 5s}
queues:
  - {name: payments, max_delivery_count: 3, retry: {initial: 500ms, max: 2s}, dead_letter_retention: 1h, default_message_time_to_live: 1h}
  - {name: emails, max_delivery_count: 2, dead_letter_retention: 1h, default_message_time_to_live: 1h}
  - {name: reports, default_message_time_to_live: 1h}
  - {name: hooks, max_delivery_count: 3, retry: {initial: 0s}, dead_letter_retention: 15m, default_message_time_to_live: 15m}
  - {name: triaged, default_message_time_to_live: 15m}
  - {name: inventory, retention: on, on_dead_letter: end, dead_letter_retention: 1h}
  - {name: workstations, on_dead_letter: end}
  - {name: assembly, retention: on, on_dead_letter: end}
  - {name: checkouts, jobs: {retention: 1h}, max_delivery_count: 2, retry: {initial: 500ms}, dead_letter_retention: 1h}
  - {name: parcels, jobs: {retention: 1h}}
services:
  - {name: Warehouse, queue: inventory, contracts: [DEFAULT]}
  - {name: Workstation, queue: workstations}
  - {name: AssemblyLine, queue: assembly}
topics:
  - name: orders
    subscriptions:
      - {name: billing, forward_to: payments, rules: [{name: paid, sql: "amount > 0"}]}
      - {name: shipping, default_message_time_to_live: 1h, rules: [{name: physical, sql: "digital = FALSE"}]}
      - {name: fraud-review, default_message_time_to_live: 1h, rules: [{name: large, sql: "amount > 470 AND region <> 'eu'"}]}
schedules:
  - {name: sales-report, cron: "* * * * *", queue: reports, body: '{"report":"sales"}'}
  - {name: nightly-export, cron: "0 2 * * *", time_zone: Europe/Stockholm, queue: reports, body: '{"report":"export"}'}
plugins:
  - {name: github-triage, source: github-triage.wasm, queue: hooks}
  - {name: inventory, source: inventory.wasm, queue: inventory, config: {stock: gear-7=100000, obsolete: shaft-2}}
