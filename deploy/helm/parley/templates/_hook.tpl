{{/*
A hook's Job, up to its list of containers. Takes root, name and events. The hook gets a copy of the config, because a kubelet may still
have the previous version of the release's ConfigMap, or none.
*/}}
{{- define "parley.hook" -}}
{{- $hook := dict "helm.sh/hook" .events "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" -}}
{{- $suffix := print "-" .name -}}
apiVersion: v1
kind: ConfigMap
{{ include "parley.metadata" (dict "root" .root "suffix" $suffix "annotations" (merge (dict "helm.sh/hook-weight" "-1") $hook)) }}
{{ include "parley.configData" .root }}
---
apiVersion: batch/v1
kind: Job
{{ include "parley.metadata" (dict "root" .root "suffix" $suffix "annotations" (merge (dict "helm.sh/hook-output-log-policy" "hook-failed") $hook)) }}
spec:
  backoffLimit: 3
  template:
    metadata:
      labels: {{- merge (dict "app.kubernetes.io/component" .name) (include "parley.selector" .root | fromYaml) .root.Values.podLabels | toYaml | nindent 8 }}
      annotations: {{- toYaml .root.Values.podAnnotations | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "parley.pod" (dict "root" .root "configMap" (print (include "parley.name" .root) $suffix)) | nindent 6 }}
      containers:
{{- end -}}
