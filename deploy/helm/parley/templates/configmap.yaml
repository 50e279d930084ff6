{{- include "parley.validate" . -}}
apiVersion: v1
kind: ConfigMap
{{ include "parley.metadata" (dict "root" .) }}
{{ include "parley.configData" . }}
