# Readiness needs a leader, and an election needs the servers' names, so they are published before the pods are ready.
apiVersion: v1
kind: Service
metadata: { name: {{ .Release.Name }}-servers }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ .Release.Name }} }
  ports: [{ name: raft, port: 4053 }]
---
apiVersion: v1
kind: Service
metadata: { name: {{ .Release.Name }} }
spec:
  selector: { app: {{ .Release.Name }} }
  ports: [{ name: web, port: 8080 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: {{ .Release.Name }} }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: {{ .Release.Name }} }
{{- if .Values.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: { name: {{ .Release.Name }} }
spec:
  selector:
    matchLabels: { app: {{ .Release.Name }} }
  podMetricsEndpoints:
    - port: web
      authorization:
        credentials: { name: {{ .Release.Name }}, key: read-token }
      {{- if not .Values.application.image }}
      scheme: https
      tlsConfig:
        serverName: {{ .Release.Name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
        ca:
          secret: { name: {{ .Release.Name }}, key: authority.pem }
      {{- end }}
{{- end }}
