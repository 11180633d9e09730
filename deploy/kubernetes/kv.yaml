# Three Raft.Host servers. docs/operations/kubernetes.md explains each setting, and creates the namespace and the two secrets.
apiVersion: v1
kind: Service
metadata: { name: kv-servers, namespace: raft }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: kv }
  ports:
    - { name: raft, port: 4053 }
---
apiVersion: v1
kind: Service
metadata: { name: kv, namespace: raft }
spec:
  selector: { app: kv }
  ports:
    - { name: https, port: 8080 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: kv, namespace: raft }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: kv }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: kv, namespace: raft }
spec:
  replicas: 3
  serviceName: kv-servers
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  minReadySeconds: 20
  selector:
    matchLabels: { app: kv }
  template:
    metadata:
      labels: { app: kv }
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app: kv }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: kv }
      securityContext:
        runAsNonRoot: true
        runAsUser: 1654
        fsGroup: 1654
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: server
          image: raftakka-host:0.3.0
          ports:
            - { name: raft, containerPort: 4053 }
            - { name: https, containerPort: 8080 }
          env:
            - name: Raft__ServerId
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - { name: DOMAIN, value: kv-servers.raft.svc.cluster.local }
            - { name: Raft__Group, value: kv }
            - { name: Raft__Address, value: "$(Raft__ServerId).$(DOMAIN):4053" }
            - { name: Raft__Servers, value: "kv-0@kv-0.$(DOMAIN):4053,kv-1@kv-1.$(DOMAIN):4053,kv-2@kv-2.$(DOMAIN):4053" }
            - { name: Raft__Tls__Certificate, value: "/certificates/$(Raft__ServerId).pfx" }
            - { name: Raft__Tls__Authority, value: /certificates/authority.pem }
            - { name: Host__HttpUrl, value: "https://*:8080" }
            - { name: Host__Http__AllowedHosts, value: kv.raft.svc.cluster.local }
            - name: Host__Http__Users
              valueFrom:
                secretKeyRef: { name: kv-users, key: users }
            - { name: Logging__Console__FormatterName, value: json }
          startupProbe:
            httpGet: { scheme: HTTPS, port: https, path: /health/live }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
          livenessProbe:
            httpGet: { scheme: HTTPS, port: https, path: /health/live }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { scheme: HTTPS, port: https, path: /health/ready }
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
            successThreshold: 3
          lifecycle:
            preStop:
              sleep: { seconds: 5 }
          resources:
            requests: { cpu: 500m, memory: 2Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: certificates, mountPath: /certificates, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: certificates
          secret: { secretName: kv-certificates, defaultMode: 0440 }
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
