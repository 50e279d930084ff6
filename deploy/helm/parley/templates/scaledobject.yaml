{{- with .Values.autoscaling }}
{{- if .enabled }}
{{- if not .prometheusUrl }}
{{- fail "autoscaling.enabled needs autoscaling.prometheusUrl" }}
{{- end }}
{{- if gt (int .minReplicas) (int .maxReplicas) }}
{{- fail "autoscaling.minReplicas is greater than autoscaling.maxReplicas" }}
{{- end }}

{{- /* More hosts help neither a paused plugin nor a queue without one. A dead-letter queue has no series of its own. */}}
{{- $queues := .queues }}
{{- if not $queues }}
  {{- range (include "parley.merged" $ | fromJson).plugins }}
    {{- if not (kindIs "string" .queue) }}
      {{- fail (printf "plugin %v needs a queue; quote one that Helm reads as a number or a boolean" .name) }}
    {{- end }}
    {{- if and (ne (toString .max_queue_readers) "0") (not (contains "/$" .queue)) }}
      {{- $queues = append $queues .queue }}
    {{- end }}
  {{- end }}
  {{- range (include "parley.merged" $ | fromJson).plugin_templates }}
    {{- if ne (toString .max_queue_readers) "0" }}
      {{- $queues = append $queues .name }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if not $queues }}
{{- fail "config has no plugin or template whose queue could be scaled on; set autoscaling.queues" }}
{{- end }}
{{- $patterns := list }}
{{- range $queues }}
  {{- $patterns = append $patterns (regexReplaceAll "(?i)/subscriptions/([^/]+)$" . "/Subscriptions/${1}" | regexQuoteMeta) }}
{{- end }}
{{- $hosts := printf "service_namespace=%q" (include "parley.namespace" $) }}
{{- if $.Values.serviceMonitor.enabled }}
  {{- /* Another release, on another Redis, may have the same Parley namespace. */}}
  {{- $hosts = printf "namespace=%q,service=\"%s-metrics\",%s" $.Release.Namespace (include "parley.name" $) $hosts }}
{{- end }}
{{- $series := printf "%s,messaging_destination_name=~%q" $hosts (join "|" $patterns) -}}

apiVersion: keda.sh/v1alpha1
kind: ScaledObject
{{ include "parley.metadata" (dict "root" $) }}
spec:
  scaleTargetRef: {name: {{ include "parley.name" $ }}}
  minReplicaCount: {{ int .minReplicas }}
  maxReplicaCount: {{ int .maxReplicas }}
  triggers:
    - type: prometheus
      metricType: AverageValue
      metadata:
        serverAddress: {{ quote .prometheusUrl }}
        threshold: {{ int .backlogPerReplica | quote }}
        {{- /* Without data, as while Redis is down, the number of hosts stays as it is. */}}
        ignoreNullValues: "false"
        {{- with .authModes }}
        authModes: {{ quote . }}
        {{- end }}
        {{- /* Every host exports the same counts, hence max. A queue that is off counts as empty. A template, whose name ends in a star,
        leaves out its stopped plugins by itself, and has no series before its first plugin. */}}
        query: |-
          sum(
            max by (messaging_destination_name, parley_state) (parley_queue_messages{ {{- $series }},parley_state=~"ready|locked"})
            unless on (messaging_destination_name)
            parley_queue_off{ {{- $series }},messaging_destination_name!~".*[*]"} == 1
          )
          {{- if contains "*" (join "" $queues) }}
          or 0 * max(parley_hosts{ {{- $hosts -}} })
          {{- else }}
          or 0 * max(parley_queue_off{ {{- $series -}} })
          {{- end }}
      {{- with .authenticationRef }}
      authenticationRef: {{ toJson . }}
      {{- end }}
{{- end }}
{{- end }}
