# SPDX-License-Identifier: Apache-2.0
# Three nodes on Kubernetes 1.28 or later. Set `image` to the name that you pushed, then:
#
#     kubectl create secret generic topicfs-token --from-literal=token="$(head -c 32 /dev/urandom | base64)"
#     kubectl apply -f kubernetes.yaml
#
# Clients in the cluster connect to topicfs:9092, and need no login.

# Gives each pod its name. The pods need these names before they are ready, to find each other.
apiVersion: v1
kind: Service
metadata:
  name: topicfs-nodes
  labels: {app.kubernetes.io/name: topicfs}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: topicfs}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: controller, port: 9093, targetPort: controller}
    - {name: http, port: 9644, targetPort: http}
---
# For bootstrap.servers. It leads to ready pods only.
apiVersion: v1
kind: Service
metadata:
  name: topicfs
  labels: {app.kubernetes.io/name: topicfs}
spec:
  selector: {app.kubernetes.io/name: topicfs}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: http, port: 9644, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: topicfs
  labels: {app.kubernetes.io/name: topicfs}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: topicfs}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: topicfs
  labels: {app.kubernetes.io/name: topicfs}
spec:
  replicas: 3
  serviceName: topicfs-nodes
  # No pod is ready without a majority, so they start together. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  # Clients get a moment to learn the new address before the next pod stops.
  minReadySeconds: 5
  selector:
    matchLabels: {app.kubernetes.io/name: topicfs}
  template:
    metadata:
      labels: {app.kubernetes.io/name: topicfs}
    spec:
      # A node hands its partitions over and ends within 60 seconds.
      terminationGracePeriodSeconds: 70
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # ScheduleAnyway lets this run on one machine. With three zones use DoNotSchedule: a volume keeps its pod in the
      # zone where it first ran.
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: topicfs}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: topicfs}
      containers:
        - name: topicfs
          image: topicfs
          imagePullPolicy: IfNotPresent
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            # A removed node stays out while its pod lives. A new pod on its volume joins again.
            - name: TOPICFS_INSTANCE
              valueFrom:
                fieldRef: {fieldPath: metadata.uid}
            - name: DOMAIN
              value: topicfs-nodes.$(POD_NAMESPACE).svc
            - name: KAFKA_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            # Kubernetes 1.35 copies this label from the machine to the pod. Without it the node has no rack.
            - name: KAFKA_BROKER_RACK
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: KAFKA_PROCESS_ROLES
              value: broker,controller
            # These three found the cluster. Further replicas join it, so the list stays as it is.
            - name: KAFKA_CONTROLLER_QUORUM_VOTERS
              value: 0@topicfs-0.$(DOMAIN):9093,1@topicfs-1.$(DOMAIN):9093,2@topicfs-2.$(DOMAIN):9093
            - name: KAFKA_CONTROLLER_LISTENER_NAMES
              value: CONTROLLER
            - name: KAFKA_LISTENERS
              value: PLAINTEXT://:9092,CONTROLLER://:9093
            - name: KAFKA_ADVERTISED_LISTENERS
              value: PLAINTEXT://$(POD_NAME).$(DOMAIN):9092
            - name: KAFKA_TOPICFS_TOKEN_FILE
              value: /etc/topicfs-token/token
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            - {name: http, containerPort: 9644}
          # No startup probe is needed: /livez succeeds during a long recovery.
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: {cpu: 250m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka/data}
            - {name: token, mountPath: /etc/topicfs-token, readOnly: true}
      volumes:
        - name: token
          secret: {secretName: topicfs-token, defaultMode: 288}  # 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
