# Run this with "parley dev", and in production with "parley serve -f parley.yaml". "parley docs config" lists every key.

name: shop # tells this file from others in the namespace

host:
  api: {listen: "127.0.0.1:8490"}

webhooks:
  - name: payments
    provider: standard-webhooks
    secret: env:WEBHOOK_SECRET
    queue: shop
    events: [payment.succeeded]
    signal: {name: paid, job: order}
  - {name: orders, provider: standard-webhooks, secret: "env:WEBHOOK_SECRET", queue: shop, type: checkout}

databases:
  - {name: shop, url: "env:SHOP_DB", outbox: on}

message_types: [{name: reserve}, {name: answer}]
contracts:
  - {name: Reservation, messages: {reserve: initiator, answer: target}}
services:
  - {name: Warehouse, queue: stock, contracts: [Reservation]}

queues:
  - {name: mail, max_size: 16MiB}
  - {name: digest, max_size: 16MiB, on_full_target: wait}
  - name: stock
    max_size: 16MiB
    on_full_target: wait
    on_dead_letter: end
  - name: shop
    max_size: 256MiB     # so that its backlog cannot fill Redis
    on_full_target: wait # its sends to a full queue wait for room
    jobs: {}
    max_delivery_count: 3

plugins:
  - name: digest
    source: digest
    queue: digest
  - name: stock
    source: stock
    queue: stock
    capabilities: ["database:shop"]
  - name: worker
    source: worker
    queue: shop
    capabilities:
      - clock
      - random
      - queue:shop
      - service:Warehouse
      - queue:digest
      - database:shop
      - http:http://127.0.0.1:8492
    config:
      store_url: http://127.0.0.1:8492
      shipping_url: http://127.0.0.1:8492
    secrets: {SHIPPING_KEY: "env:SHIPPING_KEY"} # dev also reads .env
