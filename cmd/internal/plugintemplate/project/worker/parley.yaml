# Run this with "parley dev", and in production with "parley serve -f parley.yaml". "parley docs config" lists every key.

name: shop # tells this file from others in the namespace

host:
  api: {listen: "127.0.0.1:8080"} # the HTTP API and the web console; "parley token create" makes a token for both

queues:
  - name: shop
    max_size: 256MiB     # so that its backlog cannot fill Redis
    on_full_target: wait # its sends to a full queue wait for room
    jobs: {}
