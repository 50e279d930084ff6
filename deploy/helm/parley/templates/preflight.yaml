{{- $databases := ternary (fromYaml .Values.config).databases list .Values.migration.enabled -}}
{{- $check := and .Values.checkConfig (not .Values.noApply) -}}
{{- if or $check $databases -}}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" -}}
{{- $unusedOwners := ternary (deepCopy .Values.migration.ownerUrlSecrets) dict .Values.migration.enabled -}}
{{- /* The hook needs a copy of the config, because the release's ConfigMap is missing or old while it runs. */ -}}
apiVersion: v1
kind: ConfigMap
{{ include "parley.metadata" (dict "root" . "suffix" "-preflight" "annotations" (merge (dict "helm.sh/hook-weight" "-1") $hook)) }}
{{ include "parley.configData" . }}
---
apiVersion: batch/v1
kind: Job
{{ include "parley.metadata" (dict "root" . "suffix" "-preflight" "annotations" $hook) }}
spec:
  backoffLimit: 3
  template:
    metadata:
      labels: {{- merge (dict "app.kubernetes.io/component" "preflight") (include "parley.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "parley.pod" (dict "root" . "configMap" (print (include "parley.name" .) "-preflight")) | nindent 6 }}
      containers:
        {{- if $check }}
        {{- /* Running hosts would reject an invalid config and go on, but no new pod could start. */}}
        - name: check
          args: [apply, --file=/etc/parley/parley.yaml, --dry-run]
          {{- include "parley.container" . | nindent 10 }}
        {{- end }}
        {{- range $i, $database := $databases }}
        {{- if not (kindIs "string" .name) }}
        {{- fail "each database in config needs a name; quote one that Helm reads as a number or a boolean" }}
        {{- end }}
        {{- $_ := unset $unusedOwners .name }}
        - name: migrate-{{ $i }}
          args: [database, migrate, --file=/etc/parley/parley.yaml, "--", {{ quote .name }}]
          {{- include "parley.container" $ | nindent 10 }}
            {{- with get $.Values.migration.ownerUrlSecrets .name }}
            - {name: PARLEY_OWNER_URL, valueFrom: {secretKeyRef: {{ toJson . }}}}
            {{- end }}
        {{- end }}
{{- range $name, $_ := $unusedOwners }}
{{- fail (printf "migration.ownerUrlSecrets names %s, which is not a database of config" $name) }}
{{- end }}
{{- end }}
