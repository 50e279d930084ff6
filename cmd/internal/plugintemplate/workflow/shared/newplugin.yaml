queues:
  - {name: newplugin, jobs: {}, max_size: 256MiB, on_full_target: wait}
plugins:
  - {name: newplugin, source: ., queue: newplugin}
