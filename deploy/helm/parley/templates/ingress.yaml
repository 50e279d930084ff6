{{- with .Values.ingress }}
{{- if .enabled }}
{{- if not (and $.Values.api.enabled .host) }}
{{- fail "ingress.enabled needs ingress.host and api.enabled" }}
{{- end -}}
apiVersion: networking.k8s.io/v1
kind: Ingress
{{ include "parley.metadata" (dict "root" $ "annotations" .annotations) }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if .tlsSecretName }}
  tls: [{hosts: [{{ quote .host }}], secretName: {{ quote .tlsSecretName }}}]
  {{- end }}
  rules:
    - host: {{ quote .host }}
      http:
        paths:
          {{- range .paths }}
          - path: {{ quote . }}
            pathType: Prefix
            backend: {service: {name: {{ include "parley.name" $ }}, port: {name: api}}}
          {{- end }}
{{- end }}
{{- end }}
