{{- /* The metrics have no authentication, so they are not on the API's Service, which may be a load balancer. */ -}}
apiVersion: v1
kind: Service
{{ include "parley.metadata" (dict "root" . "suffix" "-metrics" "labels" (dict "app.kubernetes.io/component" "metrics")) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "parley.selector" . | nindent 4 }}
  ports: [{name: metrics, port: 9465, targetPort: metrics}]
{{- if .Values.api.enabled }}
---
apiVersion: v1
kind: Service
{{ include "parley.metadata" (dict "root" . "annotations" .Values.api.service.annotations) }}
spec:
  type: {{ .Values.api.service.type }}
  selector: {{- include "parley.selector" . | nindent 4 }}
  ports: [{name: api, port: {{ .Values.api.service.port }}, targetPort: api}]
{{- end }}
