host:
  api: {listen: "127.0.0.1:8470"}
plugin_templates:
  - name: "tenant-*"
    secret_key: env:TENANT_KEY
    limits: {time: 5s, memory: 64MiB}
    queue: {jobs: {}, max_delivery_count: 1}
    plans:
      pro: {limits: {time: 60s}, max_queue_readers: 16, queue: {max_size: 64MiB}}
    webhooks:
      - {name: orders, provider: hmac, secret: ORDERS_HOOK, id_header: X-Id}
