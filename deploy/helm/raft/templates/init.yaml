{{- with include "raft.initUntil" . }}
# Until this time, the first pod lets a new cluster serve.
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ $.Release.Name }}-init }
data:
  until: {{ quote . }}
{{- end }}
