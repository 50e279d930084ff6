# The host reloads this file when you save it. parley sample-config shows every key.

host:
  http: ":9465"
  api: {listen: ":8080"}
  console: {trace_url: "http://localhost:16686/trace/{trace_id}"}
  telemetry: {otlp: "http://jaeger:4318"}

databases:
  - {name: shop, url: "env:SHOP_DB", outbox: on}

queues:
  - {name: inventory, max_delivery_count: 3, rate_limit: {rate: 50/s}}

plugins:
  - {name: stock, source: /modules/stock.wasm, queue: inventory, capabilities: ["database:shop"]}
