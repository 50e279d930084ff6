apiVersion: 1
providers:
  - name: parley
    folder: Parley
    type: file
    options: {path: /dashboards}
