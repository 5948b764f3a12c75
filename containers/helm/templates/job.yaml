{{- $name := include "ilion.name" . }}
{{- $sets := dict }}
{{- range $rack, $count := include "ilion.racks" . | fromYaml }}{{ $_ := set $sets (print $name "-" $rack) $count }}{{ end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-apply
  labels: {{- include "ilion.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-apply
  labels: {{- include "ilion.labels" . | nindent 4 }}
rules:
  - {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
  - {apiGroups: [apps], resources: [statefulsets/scale], verbs: [patch], resourceNames: {{ keys $sets | sortAlpha | toJson }}}
  - {apiGroups: [""], resources: [pods, persistentvolumeclaims], verbs: [list, patch, delete]}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
  - {apiGroups: [""], resources: [services], verbs: [list, create, delete]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-apply
  labels: {{- include "ilion.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-apply}
subjects: [{kind: ServiceAccount, name: {{ $name }}-apply, namespace: {{ quote .Release.Namespace }}}]
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-apply
  labels: {{- include "ilion.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  ttlSecondsAfterFinished: 86400
  podFailurePolicy:
    rules:
      - {action: FailJob, onExitCodes: {operator: In, values: [64]}} # a retry would not help
  template:
    metadata:
      labels:
        {{- include "ilion.labels" . | nindent 8 }}
        app.kubernetes.io/component: apply
    spec:
      {{- include "ilion.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}-apply
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      nodeSelector: {{ toJson .Values.nodeSelector }}
      containers:
        - name: apply
          {{- include "ilion.container" . | nindent 10 }}
          command: [bash, /chart/apply.sh]
          env:
            - {name: RELEASE, value: {{ quote .Release.Name }}}
            - {name: CLIENT_HOST, value: {{ $name }}.{{ include "ilion.domain" . }}}
            - {name: SETS, value: "{{ range $set, $count := $sets }}{{ $set }}={{ $count }} {{ end }}"}
            - {name: DATACENTER, value: {{ quote .Values.cluster.datacenter }}}
            - {name: PAUSE_S, value: {{ int .Values.restartPauseSeconds | quote }}}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {cpu: "1", memory: 256Mi}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: chart, mountPath: /chart}
            - {name: secrets, mountPath: /secrets}
            - {name: init, mountPath: /init}
      volumes:
        - {name: tmp, emptyDir: {medium: Memory, sizeLimit: 64Mi}}
        - {name: chart, configMap: {name: {{ $name }}}}
        - name: secrets
          projected:
            sources:
              - secret:
                  name: {{ include "ilion.passwordSecret" . | quote }}
                  items: [{key: cassandra-password, path: password}]
              {{- if .Values.tls.clientEncryption }}
              - secret: {name: {{ quote .Values.tls.certificatesSecret }}, items: [{key: ca.crt, path: ca.crt}]}
              {{- end }}
        - name: init
          projected:
            sources:
              - secret: {name: {{ $name }}-init}
              {{- with .Values.initDBConfigMap }}
              - configMap: {name: {{ quote . }}}
              {{- end }}
              {{- with .Values.initDBSecret }}
              - secret: {name: {{ quote . }}}
              {{- end }}
