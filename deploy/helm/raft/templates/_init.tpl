{{- /*
The Unix time until which the first pod runs init; empty if it must not. Only a cluster that has never served gets a new time,
because one that has lost its volumes must wait for a restore. A tool that only renders the chart cannot tell, and gets none.
*/}}
{{- define "raft.initUntil" }}
{{- $name := .Release.Name }}
{{- $namespace := .Release.Namespace }}
{{- /* A list is never empty if there is a cluster to ask. */}}
{{- if and .Values.init (lookup "v1" "ConfigMap" $namespace "") }}
{{- $until := lookup "v1" "ConfigMap" $namespace (print $name "-init") | dig "data" "until" "" }}
{{- $servers := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- $isNew := and .Release.IsInstall (not $until) (not $servers) }}
{{- if and $until (not (dig "status" "readyReplicas" 0 $servers)) }}
{{- /* The installation has failed if the first pod has not been ready since that time. */}}
{{- with lookup "v1" "Pod" $namespace (print $name "-0") }}
{{- $unreadySince := .metadata.creationTimestamp }}
{{- range dig "status" "conditions" list . }}
{{- if eq .type "Ready" }}{{ $unreadySince = ternary "" .lastTransitionTime (eq .status "True") }}{{ end }}
{{- end }}
{{- $isNew = and $unreadySince (le (toDate "2006-01-02T15:04:05Z07:00" $unreadySince | unixEpoch | int64) (int64 $until)) }}
{{- end }}
{{- end }}
{{- if $isNew }}{{ now | unixEpoch | add 900 }}{{ else }}{{ $until }}{{ end }}
{{- end }}
{{- end }}
