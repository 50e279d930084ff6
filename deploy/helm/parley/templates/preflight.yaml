{{- $databases := ternary (include "parley.merged" . | fromJson).databases list .Values.migration.enabled -}}
{{- $check := and .Values.checkConfig (not .Values.noApply) -}}
{{- if or $check $databases .Release.IsUpgrade -}}
{{- $unusedOwners := ternary (deepCopy .Values.migration.ownerUrlSecrets) dict .Values.migration.enabled -}}
{{ include "parley.hook" (dict "root" . "name" "preflight" "events" "pre-install,pre-upgrade") }}
        {{- if $check }}
        {{- /*
        Running hosts would reject an invalid config and go on, but no new pod could start. The dry run also fails while hosts of an
        earlier storage format run: a new pod would wait for those to stop, and the rollout for that pod to be ready.
        */}}
        - name: check
          args: [apply, --file=/etc/parley/parley.yaml, --allow-rollback, --dry-run, --check-plugins]
          {{- include "parley.container" . | nindent 10 }}
        {{- else if .Release.IsUpgrade }}
        {{- /* With a file that defines nothing, only the second check is left. */}}
        - name: check-format
          args: [apply, --file=/etc/parley/.empty.yaml, --dry-run]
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
