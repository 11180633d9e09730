{{- /* The variables that the chart sets, unless the value env overrides them. */}}
{{- define "raft.environment" }}
{{- $name := .Release.Name }}
{{- $zone := printf "%s.svc.%s" .Release.Namespace .Values.clusterDomain }}
{{- $isHost := not .Values.application.image }}
{{- $scheme := ternary "HTTPS" "HTTP" $isHost }}
{{- $path := ternary "" .Values.application.path $isHost }}
- name: Raft__ServerId
  valueFrom:
    fieldRef: { fieldPath: metadata.name }
- { name: Raft__Address, value: "$(Raft__ServerId).{{ $name }}-servers.{{ $zone }}:4053" }
- { name: Raft__Listen, value: "[::]:4053" }
- { name: Raft__Discovery__Hosts, value: "{{ $name }}-{n}.{{ $name }}-servers.{{ $zone }}" }
- { name: Raft__Storage__Directory, value: /data }
- { name: Raft__Tls__Certificate, value: "/certificates/$(Raft__ServerId).pfx" }
- { name: Raft__Tls__Authority, value: /certificates/authority.pem }
- { name: RAFT_URL, value: "{{ lower $scheme }}://localhost:8080{{ $path }}" }
- name: RAFT_HTTP_TOKEN
  valueFrom:
    secretKeyRef: { name: {{ $name }}, key: operate-token }
{{- if $isHost }}
{{- range list "read" "write" }}
- name: {{ upper . }}_TOKEN
  valueFrom:
    secretKeyRef: { name: {{ $name }}, key: {{ . }}-token }
{{- end }}
- name: Host__Http__Users
  value: "operator:operate:$(RAFT_HTTP_TOKEN),writer:write:$(WRITE_TOKEN),reader:read:$(READ_TOKEN)"
- { name: Host__HttpUrl, value: "https://*:8080" }
- { name: Host__Http__AllowedHosts, value: "{{ $name }}.{{ $zone }}" }
- { name: Raft__Group, value: kv }
{{- end }}
{{- with .Values.backup }}{{ if or .url .claim }}
- { name: Raft__Backup__Url, value: {{ .url | default "/backups" | quote }} }
- { name: Raft__Backup__Interval, value: {{ quote .interval }} }
- { name: Raft__Backup__Keep, value: {{ quote .keep }} }
{{- end }}{{ end }}
{{- end }}

{{- /* Helm reads numbers as floats, and would print a million as 1e+06. */}}
{{- define "raft.variable" -}}
{ name: {{ .name }}, value: {{ kindIs "string" .value | ternary .value (toJson .value) | quote }} }
{{- end }}
