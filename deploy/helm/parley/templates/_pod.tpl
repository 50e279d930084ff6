{{/* What the pods of hosts and of the preflight hook share. Takes root and configMap. */}}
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
{{- /* There is no compile cache: a host runs no cached code from a world-writable folder, which an emptyDir is. */}}
volumes:
  - {name: config, configMap: {name: {{ .configMap }}}}
  {{- range $i, $name := $v.secrets }}
  - {name: secret-{{ $i }}, secret: {secretName: {{ quote $name }}}}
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
workingDir: /etc/parley
{{- with $v.envFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
env:
  {{- /* With these, kubectl exec runs commands that take no config file. */}}
  - {name: PARLEY_NAMESPACE, value: {{ include "parley.namespace" . | quote }}}
  {{- range $key, $value := $v.host }}
  {{- if and (hasPrefix "redis" $key) $value }}
  - {name: PARLEY_{{ upper $key }}, value: {{ quote $value }}}
  {{- end }}
  {{- end }}
  {{- with $v.env }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end -}}
