# Three daemons as a StatefulSet. KUBERNETES.md says how to make the image and the Secret, and what to do before
# you apply this over an older manifest.
#
# For clients: it leads only to pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: torc-client
spec:
  selector: {app: torc}
  ports:
    - {name: client, port: 7001}
    - {name: sentinel, port: 26379}
    - {name: cluster, port: 7379}
---
# For the daemons: it gives each pod its name.
apiVersion: v1
kind: Service
metadata:
  name: torc
spec:
  clusterIP: None
  # Pods become ready only after they have found each other by this name.
  publishNotReadyAddresses: true
  selector: {app: torc}
  ports:
    - {name: client, port: 7001}
    - {name: sentinel, port: 26379}
    - {name: cluster, port: 7379}
    - {name: peer, port: 7101}
    - {name: gossip, port: 7101, protocol: UDP}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: torc
spec:
  # Each key needs two of its three owners.
  maxUnavailable: 1
  selector:
    matchLabels: {app: torc}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: torc
spec:
  serviceName: torc
  replicas: 3
  # One after the other, the first pod would wait for the others for ever.
  podManagementPolicy: Parallel
  # Begin an update only while all pods are ready: see KUBERNETES.md.
  updateStrategy: {type: RollingUpdate}
  # A pod that has restarted gets the writes that it has missed, before the next one stops.
  minReadySeconds: 30
  selector:
    matchLabels: {app: torc}
  template:
    metadata:
      labels: {app: torc}
    spec:
      # The daemon answers what it has begun for up to 5 s, hands over, and closes its store.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # A node with two pods would take two copies of a key down with it.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: torc}
      # Only a preference, since nodes may have no zone, and a volume may tie its pod to one.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: torc}
      containers:
        - name: torcd
          image: registry.example/torc:0.3.0
          args:
            - --name=$(POD_NAME)
            - --bootstrap-expect=3
            - --join=$(SERVICE):7101
            - --client=0.0.0.0:7001
            - --peer=0.0.0.0:7101
            - --http=0.0.0.0:7201
            - --advertise-client=$(POD_NAME).$(SERVICE)
            - --advertise-peer=$(POD_NAME).$(SERVICE)
          # Further settings, such as those for clients of a Redis Cluster.
          envFrom:
            - configMapRef: {name: torc, optional: true}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            - {name: SERVICE, value: torc.$(POD_NAMESPACE).svc.cluster.local}
            # Kubernetes copies this label from the pod's node. Without it the variable is empty, which names no rack.
            - name: TORCD_RACK
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
            - {name: TORCD_SENTINEL_PORT, value: "26379"}
            - {name: TORCD_LOG_FORMAT, value: json}
            - {name: TORCD_MEMORY, value: 1536MiB}
            - {name: TORCD_CLUSTER_KEY, value: /etc/torc/cluster.key}
            - {name: TORCD_USERS, value: /etc/torc/users.toml}
            - {name: TORCD_TLS_CERT, value: /etc/torc/$(POD_NAME).$(SERVICE).crt}
            - {name: TORCD_TLS_KEY, value: /etc/torc/$(POD_NAME).$(SERVICE).key}
            # For `kubectl exec POD -- torc ...`.
            - {name: TORC_ADDR, value: $(POD_NAME).$(SERVICE)}
            - {name: TORC_TLS_CA, value: /etc/torc/ca.crt}
          ports:
            - {name: client, containerPort: 7001}
            - {name: sentinel, containerPort: 26379}
            - {name: cluster, containerPort: 7379}
            - {name: peer, containerPort: 7101}
            - {name: gossip, containerPort: 7101, protocol: UDP}
            - {name: http, containerPort: 7201}
          # Nothing listens while the daemon waits for its own name or opens its store: that may take a day.
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 43200
          # A daemon that waits for the others, or for a copy of its data, is alive.
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 12
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: {cpu: 500m, memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /var/lib/torc}
            - {name: secret, mountPath: /etc/torc, readOnly: true}
      volumes:
        - name: secret
          secret:
            secretName: torc
            defaultMode: 288 # 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
