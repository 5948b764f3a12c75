{{- include "ilion.defaults" . }}
{{- $name := include "ilion.name" . }}
{{- $generates := include "ilion.generatesPassword" . }}
{{- /* A ConfigMap would change under the pods that still run an earlier revision. */}}
{{- $annotations := dict "ilion/config" (include "ilion.config" .) "ilion/script" (.Files.Get "files/start.sh") }}
{{- if .Values.metrics.enabled }}
{{- $_ := merge $annotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" "7199") }}
{{- end }}
{{- /* A sidecar would forward remote callers from an address of the pod, and local callers need no login. */}}
{{- $mesh := dict
  "traffic.sidecar.istio.io/excludeInboundPorts" "7199" "traffic.sidecar.istio.io/excludeOutboundPorts" "7199"
  "config.linkerd.io/skip-inbound-ports" "7199" "config.linkerd.io/skip-outbound-ports" "7199" }}
{{- $annotations = merge $annotations .Values.podAnnotations .Values.commonAnnotations }}
{{- range $key, $port := $mesh }}
  {{- $_ := append (get $annotations $key | splitList ",") $port | compact | uniq | join "," | set $annotations $key }}
{{- end }}
apiVersion: policy/v1
kind: PodDisruptionBudget
{{- include "ilion.metadata" (dict "root" . "name" $name) }}
spec:
  maxUnavailable: 1
  # A corrected deployment must be able to replace several pods that cannot start.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "ilion.nodeLabels" . | nindent 6 }}
{{- range $rack, $count := include "ilion.racks" . | fromYaml }}
{{- with $ }}
{{- $labels := set (include "ilion.nodeLabels" . | fromYaml) "ilion/rack" $rack }}
{{- $machines := deepCopy .Values.nodeSelector }}
{{- if and .Values.zones .Values.zoneLabel }}{{ $_ := set $machines .Values.zoneLabel $rack }}{{ end }}
---
apiVersion: apps/v1
kind: StatefulSet
{{- include "ilion.metadata" (dict "root" . "name" (print $name "-" $rack) "labels" $labels "annotations"
  (dict "argocd.argoproj.io/sync-options" "Prune=false" "kustomize.toolkit.fluxcd.io/prune" "disabled")) }}
spec:
  replicas: {{ $count }}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  # The job restarts the pods. Kubernetes would restart one pod of every rack at the same time.
  updateStrategy: {type: OnDelete}
  podManagementPolicy: Parallel
  serviceName: {{ $name }}-headless
  selector:
    matchLabels: {{ toJson $labels }}
  template:
    metadata:
      labels: {{ merge (dict) $labels .Values.podLabels .Values.commonLabels | toJson }}
      annotations: {{- toYaml $annotations | nindent 8 }}
    spec:
      {{- include "ilion.pod" . | nindent 6 }}
      serviceAccountName: {{ include "ilion.serviceAccount" . | quote }}
      # Kubernetes copies the name to this field, and would restore it from there when a rollback removes it.
      serviceAccount: {{ include "ilion.serviceAccount" . | quote }}
      automountServiceAccountToken: {{ not (empty (include "ilion.callsKubernetes" .)) }}
      terminationGracePeriodSeconds: 3600 # the preStop hook may wait, and then SIGTERM drains the node
      nodeSelector: {{ toJson $machines }}
      affinity:
        {{- range $kind, $rules := .Values.affinity }}
        {{ $kind }}: {{ toJson $rules }}
        {{- end }}
        {{- if not (hasKey .Values.affinity "podAntiAffinity") }}
        podAntiAffinity:
          {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (include "ilion.nodeLabels" . | fromYaml)) }}
          {{- if eq .Values.podAntiAffinityPreset "hard" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ toJson $term }}}]
          {{- end }}
        {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        - {{ .labelSelector | default (dict "matchLabels" (include "ilion.nodeLabels" $ | fromYaml)) | set (deepCopy .) "labelSelector" | toJson }}
        {{- end }}
      {{- end }}
      {{- with .Values.extraInitContainers }}
      initContainers: {{ toJson . }}
      {{- end }}
      containers:
        - name: ilion
          {{- include "ilion.container" . | nindent 10 }}
          command: [bash, /chart/start.sh]
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NAME, value: {{ quote $name }}}
            - {name: DOMAIN, value: {{ include "ilion.domain" . | quote }}}
            - {name: CLIENT_HOST, value: {{ $name }}.{{ include "ilion.domain" . }}}
            - {name: CASSANDRA_SEEDS, value: {{ $name }}-headless.{{ include "ilion.domain" . }}}
            - {name: CASSANDRA_CLUSTER_TAG, value: {{ print .Release.Namespace "/" $name | quote }}}
            - {name: CASSANDRA_LISTEN_ADDRESS, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: CASSANDRA_DC, value: {{ quote .Values.cluster.datacenter }}}
            - {name: CASSANDRA_RACK, value: {{ quote $rack }}}
            {{- if include "ilion.secretsToCreate" . }}
            - {name: NEW_SECRET, value: {{ include "ilion.newSecret" . | fromYaml | toJson | quote }}}
            {{- end }}
            {{- if .Values.externalAccess.enabled }}
            - {name: EXTERNAL_ADDRESSES, value: {{ toJson .Values.externalAccess.addresses | quote }}}
            {{- end }}
            {{- range .Values.extraEnvVars }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: internode, containerPort: 7000}
            - {name: management, containerPort: 7199}
            - {name: cql, containerPort: 9042}
          # A node that reaches none of its peers can check no password, so it has not yet started.
          # /health answers 503 during a bootstrap, so it must not be the liveness probe.
          startupProbe:
            exec:
              command:
                - bash
                - -c
                - |
                  curl -s "http://$CASSANDRA_LISTEN_ADDRESS:7199/metrics" | awk '{ value[$1] = $2 } END {
                      exit !(value["ilion_nodes_up"] > 1 || value["ilion_serving_clients"] && !value["ilion_nodes_down"]) }'
            timeoutSeconds: 30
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
            - {name: ring, mountPath: /ring}
            - {name: secrets, mountPath: /secrets}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
        {{- range .Values.extraContainers }}
        - {{ toJson . }}
        {{- end }}
      volumes:
        - {name: tmp, emptyDir: {medium: Memory, sizeLimit: 16Mi}}
        - name: chart
          downwardAPI:
            items:
              - {path: cassandra.yaml, fieldRef: {fieldPath: "metadata.annotations['ilion/config']"}}
              - {path: start.sh, fieldRef: {fieldPath: "metadata.annotations['ilion/script']"}}
        - {name: ring, configMap: {name: {{ $name }}-ring}}
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: {{ include "ilion.passwordSecret" . | quote }}
                  items: [{key: cassandra-password, path: password}]
                  optional: {{ not (empty $generates) }}
              - secret:
                  name: {{ .Values.cluster.existingSecret | default (print $name "-cluster") | quote }}
                  items: [{key: cluster-secret, path: cluster-secret}]
                  optional: {{ empty .Values.cluster.existingSecret }}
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
        {{- with .Values.persistence.labels }}
        labels: {{ toJson . }}
        {{- end }}
        {{- with .Values.persistence.annotations }}
        annotations: {{ toJson . }}
        {{- end }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.persistence.size }}}
{{- end }}
{{- end }}
