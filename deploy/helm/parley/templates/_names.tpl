{{/* The name of the release's objects. It leaves room for suffixes such as -preflight. */}}
{{- define "parley.name" -}}
{{- ternary .Release.Name (printf "%s-parley" .Release.Name) (contains "parley" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{/* Selects the hosts, and not the preflight hook's pod. */}}
{{- define "parley.selector" -}}
app.kubernetes.io/name: parley
app.kubernetes.io/instance: {{ quote .Release.Name }}
app.kubernetes.io/component: host
{{- end -}}

{{- define "parley.labels" -}}
app.kubernetes.io/name: parley
app.kubernetes.io/instance: {{ quote .Release.Name }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* The metadata of an object. Takes root, and optionally suffix, labels and annotations. */}}
{{- define "parley.metadata" -}}
metadata:
  name: {{ include "parley.name" .root }}{{ .suffix }}
  namespace: {{ quote .root.Release.Namespace }}
  labels: {{- mergeOverwrite (include "parley.labels" .root | fromYaml) (.labels | default dict) | toYaml | nindent 4 }}
  {{- with .annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end -}}
