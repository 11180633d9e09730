{{- /* Only an installation has this. The deadline stops a rollback to it, and lookup stops tools that only render. */}}
{{- if and .Values.init .Release.IsInstall (lookup "v1" "Secret" .Release.Namespace .Release.Name) }}
# Until this time, the first pod lets a new cluster serve.
apiVersion: v1
kind: ConfigMap
metadata: { name: {{ .Release.Name }}-init }
data:
  until: {{ now | unixEpoch | add 900 | quote }}
{{- end }}
