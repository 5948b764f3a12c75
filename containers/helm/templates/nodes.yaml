{{- $name := include "ilion.name" . }}
{{- $annotations := dict "ilion/checksum" (print (include "ilion.config" .) (.Files.Get "files/start.sh") | sha256sum) }}
{{- if .Values.tls.clientEncryption }}{{ $_ := set $annotations "ilion/tls" "true" }}{{ end }}
{{- if .Values.metrics.enabled }}
{{- $_ := merge $annotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" "7199") }}
{{- end }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "ilion.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "ilion.nodeLabels" . | nindent 6 }}
{{- range $rack, $_ := include "ilion.racks" . | fromYaml }}
{{- with $ }}
{{- $labels := set (include "ilion.nodeLabels" . | fromYaml) "ilion/rack" $rack | toJson }}
{{- $machines := deepCopy .Values.nodeSelector }}
{{- if and .Values.zones .Values.zoneLabel }}{{ $_ := set $machines .Values.zoneLabel $rack }}{{ end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-{{ $rack }}
  labels: {{ $labels }}
spec:
  # The job sets `replicas` and restarts the pods. Kubernetes would remove a pod without a
  # decommission, and restart one pod of every rack at the same time.
  updateStrategy: {type: OnDelete}
  podManagementPolicy: Parallel
  serviceName: {{ $name }}-headless
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
      annotations: {{ merge (dict) $annotations .Values.podAnnotations | toJson }}
    spec:
      {{- include "ilion.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 3600 # the preStop hook may wait, and then SIGTERM drains the node
      nodeSelector: {{ toJson $machines }}
      affinity:
        podAntiAffinity:
          {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "ilion.nodeLabels" . | fromYaml)) }}
          {{- if eq .Values.podAntiAffinityPreset "hard" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $term }}}]
          {{- end }}
      containers:
        - name: ilion
          {{- include "ilion.container" . | nindent 10 }}
          command: [bash, /chart/start.sh]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: DOMAIN, value: {{ include "ilion.domain" . | quote }}}
            - {name: CLIENT_HOST, value: {{ $name }}.{{ include "ilion.domain" . }}}
            - {name: CASSANDRA_SEEDS, value: {{ $name }}-headless.{{ include "ilion.domain" . }}}
            - {name: CASSANDRA_LISTEN_ADDRESS, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: CASSANDRA_DC, value: {{ quote .Values.cluster.datacenter }}}
            - {name: CASSANDRA_RACK, value: {{ quote $rack }}}
            {{- range .Values.extraEnvVars }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: internode, containerPort: 7000}
            - {name: management, containerPort: 7199}
            - {name: cql, containerPort: 9042}
          # The port opens after the commit log replay. /health answers 503 during a bootstrap, so
          # it must not be the liveness probe.
          startupProbe:
            tcpSocket: {port: management}
            periodSeconds: 2
            failureThreshold: 1800
          livenessProbe:
            tcpSocket: {port: management}
            terminationGracePeriodSeconds: 300
            periodSeconds: 20
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /health, port: management}
            periodSeconds: 2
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
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/cassandra}
            - {name: tmp, mountPath: /tmp}
            - {name: chart, mountPath: /chart}
            - {name: pod, mountPath: /pod}
            - {name: secrets, mountPath: /secrets}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {medium: Memory, sizeLimit: 16Mi}}
        - {name: chart, configMap: {name: {{ $name }}}}
        - name: pod
          downwardAPI:
            items: [{path: founder, fieldRef: {fieldPath: "metadata.annotations['ilion/founder']"}}]
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: {{ include "ilion.passwordSecret" . | quote }}
                  items: [{key: cassandra-password, path: password}]
              {{- with .Values.tls.certificatesSecret }}
              - secret:
                  name: {{ quote . }}
                  items: [{key: tls.crt, path: tls/tls.crt}, {key: tls.key, path: tls/tls.key}, {key: ca.crt, path: tls/ca.crt}]
              {{- end }}
              {{- with .Values.backup.credentialsSecret }}
              - secret: {name: {{ quote . }}, items: [{key: credentials, path: backup/credentials}]}
              {{- end }}
              {{- with .Values.backup.keySecret }}
              - secret: {name: {{ quote . }}, items: [{key: key, path: backup/key}]}
              {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.persistence.size }}}
{{- end }}
{{- end }}
