{{/* What the pods of hosts and hooks share. Takes root and configMap, and for hosts cache. */}}
{{- define "parley.pod" -}}
{{- $v := .root.Values -}}
automountServiceAccountToken: false
{{- /* A Service named parley-something would otherwise define PARLEY_ variables, which are flags. */}}
enableServiceLinks: false
{{- range $key := list "serviceAccountName" "imagePullSecrets" "priorityClassName" "nodeSelector" "tolerations" "affinity" }}
{{- with get $v $key }}
{{ $key }}: {{ toRawJson . }}
{{- end }}
{{- end }}
securityContext: {{- toYaml $v.podSecurityContext | nindent 2 }}
{{- with $v.sidecars }}
{{- /* An ordinary container would keep a hook's Job from completing. */}}
initContainers:
  {{- range $sidecar := deepCopy . }}
  {{- $_ := set $sidecar "securityContext" ($sidecar.securityContext | default $v.securityContext) }}
  - {{ set $sidecar "restartPolicy" "Always" | toRawJson }}
  {{- end }}
{{- end }}
volumes:
  - {name: config, configMap: {name: {{ .configMap }}}}
  {{- range $i, $name := $v.secrets }}
  - {name: secret-{{ $i }}, secret: {secretName: {{ quote $name }}}}
  {{- end }}
  {{- with $v.registrySecret }}
  - {name: registry, secret: {secretName: {{ quote . }}, items: [{key: .dockerconfigjson, path: config.json}]}}
  {{- end }}
  {{- if $v.cache }}
  {{- /* A hook must not wait for a claim that the hosts hold. */}}
  - {{ set (deepCopy (.cache | default (dict "emptyDir" dict))) "name" "cache" | toRawJson }}
  {{- else if include "parley.hasDefaultCache" .root }}
  - {name: default-cache, emptyDir: {}}
  {{- end }}
  {{- range $v.extraVolumes }}
  - {{ toRawJson . }}
  {{- end }}
{{- end -}}

{{/* What their containers share. It ends with the list env. Volumes have no subPath, which would stop their updates. */}}
{{- define "parley.container" -}}
{{- $v := .Values -}}
image: {{ printf "%s%s%s" $v.image.repository (empty $v.image.tag | ternary "" (print ":" $v.image.tag)) (empty $v.image.digest | ternary "" (print "@" $v.image.digest)) | quote }}
imagePullPolicy: {{ $v.image.pullPolicy }}
securityContext: {{- toYaml $v.securityContext | nindent 2 }}
resources: {{- toYaml $v.resources | nindent 2 }}
volumeMounts:
  - {name: config, mountPath: /etc/parley, readOnly: true}
  {{- range $i, $name := $v.secrets }}
  - {name: secret-{{ $i }}, mountPath: /secrets/{{ $name }}, readOnly: true}
  {{- end }}
  {{- if $v.registrySecret }}
  - {name: registry, mountPath: /registry, readOnly: true}
  {{- end }}
  {{- if $v.cache }}
  - {name: cache, mountPath: /cache}
  {{- else if include "parley.hasDefaultCache" . }}
  - {name: default-cache, mountPath: /.cache}
  {{- end }}
  {{- range $v.extraVolumeMounts }}
  - {{ toRawJson . }}
  {{- end }}
workingDir: /etc/parley
{{- with $v.envFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
env:
  {{- /* With these, kubectl exec runs commands that take no config file. */}}
  - {name: PARLEY_NAMESPACE, value: {{ include "parley.namespace" . | quote }}}
  {{- with $v.environment }}
  - {name: PARLEY_ENV, value: {{ quote . }}}
  {{- end }}
  {{- range $key, $value := (include "parley.merged" . | fromJson).host }}
  {{- if and (hasPrefix "redis" $key) $value }}
  - {name: PARLEY_{{ upper $key }}, value: {{ quote $value }}}
  {{- end }}
  {{- end }}
  {{- if $v.registrySecret }}
  - {name: DOCKER_CONFIG, value: /registry}
  {{- end }}
  {{- with $v.env }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end -}}
