# Three nodes without passwords, for a trial; see docs/start/containers.md. Set the image, then:
#
#     kubectl apply -f containers/kubernetes.yaml

# The seed name. It lists pods that are not ready too, because they must find each other first.
apiVersion: v1
kind: Service
metadata:
  name: ilion
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: ilion}
  ports:
    - {name: internode, port: 7000}
---
# The contact point for clients: only pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: ilion-cql
spec:
  clusterIP: None
  selector: {app: ilion}
  ports:
    - {name: cql, port: 9042}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ilion
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: ilion}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ilion
spec:
  serviceName: ilion
  replicas: 3
  selector:
    matchLabels: {app: ilion}
  template:
    metadata:
      labels: {app: ilion}
    spec:
      enableServiceLinks: false
      terminationGracePeriodSeconds: 3600 # the preStop hook may wait, and then SIGTERM drains the node
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app: ilion}
      containers:
        - name: ilion
          image: registry.example/ilion:latest
          env:
            - name: CASSANDRA_LISTEN_ADDRESS
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - {name: CASSANDRA_SEEDS, value: ilion}
            - {name: CASSANDRA_CLUSTER_NAME, value: Kubernetes Cluster}
            - {name: CASSANDRA_ENDPOINT_SNITCH, value: GossipingPropertyFileSnitch}
            - {name: CASSANDRA_DC, value: dc1}
            - {name: CASSANDRA_RACK, value: rack1}
          ports:
            - {name: internode, containerPort: 7000}
            - {name: management, containerPort: 7199}
            - {name: cql, containerPort: 9042}
          # The port opens after the commit log replay. /health answers 503 during a bootstrap, so
          # it must not be the liveness probe.
          startupProbe:
            tcpSocket: {port: management}
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            tcpSocket: {port: management}
            terminationGracePeriodSeconds: 300
            periodSeconds: 20
          readinessProbe:
            httpGet: {path: /health, port: management}
            periodSeconds: 5
            timeoutSeconds: 5
          # A node that fetches ranges is ready, so the disruption budget does not wait for it. This
          # hook does, unless it is the pod's own node.
          lifecycle:
            preStop:
              exec:
                command:
                  - bash
                  - -c
                  - |
                    own=$CASSANDRA_LISTEN_ADDRESS
                    while ((SECONDS < 3300)); do
                        answer=`curl -s -m 60 "http://$own:7199/safe-to-stop"`
                        [[ $answer == *" is fetching "* && $answer != *"Node $own is"* ]] || exit 0
                        sleep 2
                    done
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: data, mountPath: /var/lib/cassandra}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
