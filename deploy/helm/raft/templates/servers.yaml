{{- if lt (int .Values.replicas) 3 }}{{ fail "replicas must be at least 3, because three servers bootstrap" }}{{ end }}
{{- $name := .Release.Name }}
{{- $zone := printf "%s.svc.%s" .Release.Namespace .Values.clusterDomain }}
{{- $isHost := not .Values.application.image }}
{{- $scheme := ternary "HTTPS" "HTTP" $isHost }}
{{- $path := ternary "" .Values.application.path $isHost }}
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: {{ $name }} }
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-servers
  # A single pod never becomes ready, so an ordered start would deadlock.
  podManagementPolicy: Parallel
  # A release that fails soon after its start takes down only one server.
  minReadySeconds: 10
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      labels: { app: {{ $name }} }
      annotations: { kubectl.kubernetes.io/default-container: server }
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: {{ $name }} }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: {{ $name }} }
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        # Provides raftctl, and performs a recovery that an operator has requested with the file /data/recover.
        - name: prepare
          image: {{ .Values.hostImage }}
          command:
            - sh
            - -ec
            - |
              {{- if not $isHost }}
              cp -R /app /tools/
              {{- end }}
              printf '#!/bin/sh\nexec dotnet {{ ternary "" "/tools" $isHost }}/app/Raft.Host.dll "${@:---help}"\n' > /tools/raftctl
              chmod +x /tools/raftctl
              if [ -e /data/recover ]; then
                groups=$(cat /data/recover)
                rm /data/recover
                recover="/tools/raftctl offline recover --servers $Raft__ServerId@$Raft__Address --yes"
                for group in $groups; do Raft__Group=$group $recover; done
                [ -n "$groups" ] || $recover --all-groups
              fi
          env: &environment
            - name: Raft__ServerId
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - { name: Raft__Address, value: "$(Raft__ServerId).{{ $name }}-servers.{{ $zone }}:4053" }
            - { name: Raft__Listen, value: "0.0.0.0:4053" }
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
            {{- with .Values.backup }}{{ if .claim }}
            - { name: Raft__Backup__Directory, value: /backups }
            - { name: Raft__Backup__Interval, value: {{ quote .interval }} }
            - { name: Raft__Backup__Keep, value: {{ quote .keep }} }
            {{- end }}{{ end }}
            {{- range $key, $value := .Values.env }}
            - { name: {{ $key }}, value: {{ quote $value }} }
            {{- end }}
          resources: &resources {{ toJson .Values.resources }}
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tools, mountPath: /tools }
            - { name: tmp, mountPath: /tmp }
      containers:
        - name: server
          image: {{ .Values.application.image | default .Values.hostImage }}
          ports: [{ name: raft, containerPort: 4053 }, { name: web, containerPort: 8080 }]
          env: *environment
          resources: *resources
          securityContext: *restricted
          # These two never probe readiness, or a lost quorum would restart the survivors. A long journal takes minutes.
          startupProbe:
            httpGet: { scheme: {{ $scheme }}, port: web, path: {{ $path }}/health/live }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: { scheme: {{ $scheme }}, port: web, path: {{ $path }}/health/live }
            timeoutSeconds: 5
            failureThreshold: 6
          # Three failures outlast an election.
          readinessProbe:
            httpGet: { scheme: {{ $scheme }}, port: web, path: "{{ $path }}/health/ready?except={{ .Values.application.newGroups }}" }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          lifecycle:
            # The service stops sending requests first. The hook writes to the server's log.
            preStop:
              exec:
                command: [sh, -c, "sleep 5; raftctl member leave --stateful-set {{ $name }} > /proc/1/fd/1 2>&1"]
          volumeMounts:
            - { name: data, mountPath: /data }
            # Without a subPath, renewed certificates reach the running pod.
            - { name: certificates, mountPath: /certificates, readOnly: true }
            - { name: tools, mountPath: /tools, readOnly: true }
            - { name: tools, mountPath: /usr/local/bin/raftctl, subPath: raftctl, readOnly: true }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.backup.claim }}
            - { name: backups, mountPath: /backups }
            {{- end }}
      volumes:
        - name: certificates
          secret: { secretName: {{ $name }}, defaultMode: 0440 }
        - { name: tools, emptyDir: {} }
        - { name: tmp, emptyDir: {} }
        {{- with .Values.backup.claim }}
        - { name: backups, persistentVolumeClaim: { claimName: {{ . }} } }
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
