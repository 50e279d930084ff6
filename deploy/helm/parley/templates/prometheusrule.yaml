{{- if .Values.prometheusRule.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "parley.metadata" (dict "root" . "labels" .Values.prometheusRule.labels) }}
spec: {{- required "dashboards/alerts.yml is missing from the chart: clone the repository with symbolic links" (.Files.Get "dashboards/alerts.yml") | nindent 2 }}
{{- end }}
