{{- if .Values.serviceMonitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "parley.metadata" (dict "root" . "labels" .Values.serviceMonitor.labels) }}
spec:
  selector:
    matchLabels: {{- merge (dict "app.kubernetes.io/component" "metrics") (include "parley.selector" . | fromYaml) | toYaml | nindent 6 }}
  endpoints: [{port: metrics, path: /metrics, interval: {{ .Values.serviceMonitor.interval }}}]
{{- end }}
