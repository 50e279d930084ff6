{{/* The config file: the user's text, unchanged, and then the key host, so that errors have the user's line numbers. */}}
{{- define "parley.configFile" -}}
{{- $host := mergeOverwrite (deepCopy .Values.host) (dict "http" ":9465" "drain" (printf "%ds" (int .Values.drainSeconds))) -}}
{{- if .Values.api.enabled -}}
{{- $host = mergeOverwrite $host (dict "api" (dict "listen" ":8080")) -}}
{{- end -}}
{{- $oidc := ((include "parley.merged" . | fromJson).host.console | default dict).oidc -}}
{{- if and $oidc (not $oidc.redirect_url) -}}
{{- $host = mergeOverwrite $host (dict "console" (dict "oidc" (dict "redirect_url" (include "parley.redirectURL" .)))) -}}
{{- end -}}
{{- if .Values.cache -}}
{{- /* Volumes belong to root, and fsGroup makes them writable for a group. */ -}}
{{- $host = mergeOverwrite $host (dict "cache" "/cache" "trust_cache" true) -}}
{{- else if include "parley.hasDefaultCache" . -}}
{{- $host = mergeOverwrite $host (dict "trust_cache" true) -}}
{{- end -}}
{{- printf "%s\nhost: %s\n" .Values.config (toRawJson $host) -}}
{{- end -}}

{{- define "parley.namespace" -}}
{{- (include "parley.merged" . | fromJson).namespace | default "default" -}}
{{- end -}}

{{- define "parley.callbackPath" -}}
{{- (include "parley.merged" . | fromJson).host.console.path | default "" | trimSuffix "/" }}/login/callback
{{- end -}}

{{- define "parley.redirectURL" -}}
{{- (include "parley.merged" . | fromJson).host.console.oidc.redirect_url | default (print "https://" .Values.ingress.host (include "parley.callbackPath" .)) -}}
{{- end -}}

{{- define "parley.validateOIDC" -}}
{{- $oidc := (include "parley.merged" . | fromJson).host.console.oidc -}}
{{- if not .Values.api.enabled -}}
  {{- fail "host.console.oidc needs api.enabled" -}}
{{- end -}}
{{- if and $oidc.client_secret (not (regexMatch "^(file|env):" (toString $oidc.client_secret))) -}}
  {{- fail "host.console.oidc.client_secret would be stored in a ConfigMap; put it in a Secret, list that under secrets, and write file:/secrets/NAME/KEY" -}}
{{- end -}}
{{- $isExposed := false -}}
{{- range .Values.ingress.paths -}}
  {{- $isExposed = or $isExposed (hasPrefix (print (trimSuffix "/" .) "/") (include "parley.callbackPath" $)) -}}
{{- end -}}
{{- if not (or $oidc.redirect_url (and .Values.ingress.enabled $isExposed)) -}}
  {{- fail "set host.console.oidc.redirect_url, or enable an ingress whose paths include the console" -}}
{{- end -}}
{{- end -}}

{{/* Fails for values that would render, and then not work. */}}
{{- define "parley.validate" -}}
{{- $v := .Values -}}
{{- $config := include "parley.merged" . | fromJson -}}
{{- $host := $config.host -}}
{{- if not (and $v.image.repository (or $v.image.tag $v.image.digest)) -}}
  {{- fail "set image.repository and image.tag to your build of deploy/Dockerfile" -}}
{{- end -}}
{{- if not $host.redis -}}
  {{- fail "set host.redis to the URL of your Redis; the chart installs none" -}}
{{- end -}}
{{- if regexMatch "://[^/@:]*:.+@" $host.redis -}}
  {{- fail "host.redis has a password, which would be stored in a ConfigMap; put it in a Secret, list that under secrets, and set host.redis_password_file to /secrets/NAME/KEY" -}}
{{- end -}}
{{- if or (hasKey $host "http") (hasKey $host "drain") (hasKey ($host.api | default dict) "listen") -}}
  {{- fail "the chart sets host.http, host.drain and host.api.listen; remove them, and use drainSeconds and api.enabled" -}}
{{- end -}}
{{- if and $v.cache (or (hasKey $host "cache") (hasKey $host "trust_cache")) -}}
  {{- fail "with cache, the chart sets host.cache and host.trust_cache; remove them" -}}
{{- end -}}
{{- if ($host.console | default dict).oidc -}}
  {{- include "parley.validateOIDC" . -}}
{{- end -}}
{{- if $v.environment -}}
  {{- include "parley.validateEnvironments" . -}}
{{- end -}}
{{- $file := fromYaml $v.config -}}
{{- if $file.Error -}}
  {{- fail (printf "config must be the text of a YAML file in UTF-8 (--set-file config=parley.yaml): %s" $file.Error) -}}
{{- end -}}
{{- if not $file -}}
  {{- fail "config is empty, which would remove all plugins; pass --set-file config=parley.yaml, or write plugins: []" -}}
{{- end -}}
{{- if hasKey $file "host" -}}
  {{- fail "config has the key host; move its settings to the value host" -}}
{{- end -}}
{{- if or (not (include "parley.configFile" . | fromYaml).host) (not (regexMatch "^[\\x{feff}\\x{0}-\\x{fffc}\\x{10000}-\\x{10ffff}]*$" $v.config)) -}}
  {{- fail "config must be one YAML document in UTF-8 whose top-level keys each start a line, because the chart appends the key host; JSON and indented files do not work" -}}
{{- end -}}
{{- if and (hasKey $config "namespace") (not (kindIs "string" $config.namespace)) -}}
  {{- fail "quote the namespace in config; Helm reads it as a number or a boolean" -}}
{{- end -}}
{{- $extraMounts := list -}}
{{- range $v.extraVolumeMounts -}}
  {{- $extraMounts = append $extraMounts (clean .mountPath) -}}
{{- end -}}
{{- range regexFindAll "\"(file:)?/secrets/[^/\"]+/" (toRawJson $config) -1 -}}
  {{- if not (or (has (base .) $v.secrets) (has (print "/secrets/" (base .)) $extraMounts)) -}}
    {{- fail (printf "a file in /secrets/%s is used, so add %s to secrets" (base .) (base .)) -}}
  {{- end -}}
{{- end -}}
{{- range $config.plugins -}}
  {{- $source := toString (.source | default "oci://") -}}
  {{- if not (or (hasPrefix "oci://" $source) (hasPrefix "/" $source) (hasKey $v.binaryFiles (clean $source))) -}}
    {{- fail (printf "plugin %v: the source %s is not in binaryFiles; push the module to a registry and use oci://, or use an absolute path in your image" .name $source) -}}
  {{- end -}}
{{- end -}}
{{- if and $config.webhooks (not $v.api.enabled) -}}
  {{- fail "config has webhooks, which need api.enabled" -}}
{{- end -}}
{{- end -}}

{{/* The content of the ConfigMap that is mounted at /etc/parley. JSON strings keep every byte. .empty.yaml is for preflight.yaml. */}}
{{- define "parley.configData" -}}
data:
  parley.yaml: {{ include "parley.configFile" . | trimPrefix "\ufeff" | toRawJson }}
  {{- $empty := dict "namespace" (include "parley.namespace" .) }}
  {{- with include "parley.environment" . }}
  {{- $_ := set $empty "environments" (dict . dict) }}
  {{- end }}
  .empty.yaml: {{ toYaml $empty | toRawJson }}
  {{- range $name, $text := .Values.files }}
  {{ quote $name }}: {{ toRawJson $text }}
  {{- end }}
{{- with .Values.binaryFiles }}
binaryData:
  {{- range $name, $base64 := . }}
  {{ quote $name }}: {{ nospace $base64 | quote }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* Without cache or host.cache, the image's default cache folder is an emptyDir. XDG_CACHE_HOME in a derived image still comes first. */}}
{{- define "parley.hasDefaultCache" -}}
{{- $host := (include "parley.merged" . | fromJson).host -}}
{{- if not (or .Values.cache (hasKey $host "cache") (hasKey $host "trust_cache")) }}true{{ end -}}
{{- end -}}
