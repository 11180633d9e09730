{{- if and (lt (int .Values.replicas) 3) (ne (int .Values.replicas) 0) }}{{ fail "replicas must be 0 or at least 3, because three servers bootstrap" }}{{ end }}
{{- $name := .Release.Name }}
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
  # A release that fails soon after its start takes down only one server. Kubernetes 1.33 and older ignore this.
  minReadySeconds: 10
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      labels:
        app: {{ $name }}
        {{- range $key, $value := .Values.podLabels }}
        {{ $key }}: {{ quote $value }}
        {{- end }}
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
        # Provides raftctl, and performs a recovery that an operator has requested with `raftctl pod request-recovery`.
        - name: prepare
          image: {{ .Values.hostImage }}
          command: [dotnet, /app/Raft.Host.dll, pod, prepare, /tools{{ if not $isHost }}, --copy{{ end }}]
          env: &environment
            {{- /* An override keeps its position, because later variables refer to earlier ones. */}}
            {{- $added := .Values.env }}
            {{- range include "raft.environment" . | fromYamlArray }}
            {{- if hasKey $added .name }}
            - {{ include "raft.variable" (dict "name" .name "value" (get $added .name)) }}
            {{- $added = omit $added .name }}
            {{- else }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
            {{- range $key, $value := $added }}
            - {{ include "raft.variable" (dict "name" $key "value" $value) }}
            {{- end }}
          resources: &resources {{ toJson .Values.resources }}
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: certificates, mountPath: /certificates, readOnly: true }
            - { name: tools, mountPath: /tools }
            - { name: tmp, mountPath: /tmp }
      containers:
        - name: server
          image: {{ .Values.application.image | default .Values.hostImage }}
          ports: [{ name: raft, containerPort: 4053 }, { name: web, containerPort: 8080 }]
          env: *environment
          {{- with .Values.backup.secret }}
          envFrom: [{ secretRef: { name: {{ . }} } }]
          {{- end }}
          resources: *resources
          securityContext: *restricted
          # These two never probe readiness, or a lost quorum would restart the survivors. A long journal takes minutes.
          # The pod's own grace period is for rollouts, and would keep a hung process for an hour.
          startupProbe:
            httpGet: { scheme: {{ $scheme }}, port: web, path: {{ $path }}/health/live }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
            terminationGracePeriodSeconds: 30
          livenessProbe:
            httpGet: { scheme: {{ $scheme }}, port: web, path: {{ $path }}/health/live }
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 30
          # Three failures outlast an election.
          readinessProbe:
            httpGet: { scheme: {{ $scheme }}, port: web, path: "{{ $path }}/health/ready" }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          lifecycle:
            # The service stops sending requests first. The hook writes to the server's log.
            preStop:
              exec:
                command: [/usr/local/bin/raftctl, member, prepare-stop, --hook, --stateful-set, {{ quote $name }}]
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
        {{- if .Values.init }}
        # In the first pod, this runs init once for each deadline in the ConfigMap. Otherwise it sleeps.
        - name: init
          image: {{ .Values.hostImage }}
          command: [dotnet, /app/Raft.Host.dll, pod, init, {{ $name }}-0, /init/until]
          env: *environment
          resources: { requests: { cpu: 1m, memory: 32Mi }, limits: { memory: 256Mi } }
          securityContext: *restricted
          # A SIGTERM that arrives before .NET has started is lost, and the pod would stay for its whole grace period.
          lifecycle:
            preStop:
              sleep: { seconds: 5 }
          volumeMounts:
            - { name: certificates, mountPath: /certificates, readOnly: true }
            - { name: init, mountPath: /init, readOnly: true }
            - { name: tmp, mountPath: /tmp }
        {{- end }}
      volumes:
        - name: certificates
          secret: { secretName: {{ $name }}, defaultMode: 0440 }
        - { name: init, configMap: { name: {{ $name }}-init, optional: true } }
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
