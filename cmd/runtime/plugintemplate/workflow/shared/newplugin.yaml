queues:
  - {name: newplugin, jobs: {}}
plugins:
  - {name: newplugin, source: ., queue: newplugin, instances: warm}
