{{- /* kubectl cannot replace a job, so each of its renderings needs another name. Helm, Flux and Argo CD can.
       Only they tell the chart the cluster's kinds. */}}
{{- define "ilion.jobSuffix" }}
{{- if not (.Capabilities.APIVersions.Has "batch/v1/Job") }}-{{ list .Values .Chart.Version | toJson | sha256sum | trunc 6 }}{{ end }}
{{- end }}

{{- include "ilion.defaults" . }}
{{- $name := include "ilion.name" . }}
{{- $suffix := include "ilion.jobSuffix" . }}
{{- /* Argo CD would run a post-upgrade hook only once all pods are ready, and so never replace a broken one. */}}
{{- $jobs := dict "apply" (dict "helm.sh/hook" "post-install,post-upgrade,post-rollback" "argocd.argoproj.io/hook" "Sync") }}
{{- if .Values.scaleDown.check }}
  {{- $_ := set $jobs "check" (dict "helm.sh/hook" "pre-upgrade,pre-rollback" "argocd.argoproj.io/hook" "PreSync") }}
{{- end }}
{{- range $job, $hooks := $jobs }}
{{- with $ }}
{{- $applies := eq $job "apply" }}
{{- $labels := dict "app.kubernetes.io/component" $job }}
{{- $policies := dict
  "helm.sh/hook-delete-policy" "before-hook-creation"
  "helm.sh/hook-output-log-policy" "hook-failed"
  "argocd.argoproj.io/hook-delete-policy" "BeforeHookCreation" }}
{{- if and (not $applies) .Values.dbUser.password }}
---
# The check tries this password before it replaces the stored one, which may be the only copy.
apiVersion: v1
kind: Secret
{{- include "ilion.metadata" (dict "root" . "name" (print $name "-check") "annotations" (merge (dict "helm.sh/hook-weight" "-1") $hooks $policies)) }}
data:
  cassandra-password: {{ b64enc .Values.dbUser.password | quote }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
{{- include "ilion.metadata" (dict "root" . "name" (print $name "-" $job $suffix) "labels" $labels
  "annotations" (merge (dict) .Values.job.annotations $hooks $policies)) }}
spec:
  ttlSecondsAfterFinished: 86400
  # The check takes long only if it decommissions, or if its image is missing.
  activeDeadlineSeconds: {{ or $applies .Values.scaleDown.decommission | ternary .Values.job.activeDeadlineSeconds .Values.job.patienceSeconds | int }}
  podFailurePolicy:
    rules:
      - {action: FailJob, onExitCodes: {operator: In, values: [64]}} # a retry would not help
  template:
    metadata:
      {{- /* A job with a sidecar never ends. */}}
      labels: {{ merge (include "ilion.selector" . | fromYaml) $labels .Values.job.podLabels (dict "sidecar.istio.io/inject" "false") .Values.commonLabels | toJson }}
      annotations:
        {{- merge (dict "ilion/script" (.Files.Get "files/apply.sh")) .Values.job.podAnnotations (dict "linkerd.io/inject" "disabled") .Values.commonAnnotations | toYaml | nindent 8 }}
    spec:
      {{- include "ilion.pod" . | nindent 6 }}
      {{- if $applies }}
      serviceAccountName: {{ $name }}-apply
      {{- else }}
      automountServiceAccountToken: false
      {{- end }}
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      nodeSelector: {{ toJson .Values.nodeSelector }}
      containers:
        - name: {{ $job }}
          {{- include "ilion.container" . | nindent 10 }}
          command: [bash, /chart/apply.sh, {{ $job }}]
          env:
            {{- range $key, $value := dict
              "NAME" $name
              "CHART_RELEASE" .Chart.AppVersion
              "DOMAIN" (include "ilion.domain" .)
              "SELECTOR" (printf "app.kubernetes.io/name=%s,app.kubernetes.io/instance=%s,app.kubernetes.io/component" (.Values.nameOverride | default "ilion") .Release.Name)
              "PODS" (include "ilion.pods" .)
              "RACKS" (include "ilion.racks" . | fromYaml | toJson)
              "DATACENTER" .Values.cluster.datacenter
              "PAUSE_S" (int .Values.restartPauseSeconds)
              "PATIENCE_S" (int .Values.job.patienceSeconds)
              "DECOMMISSION" .Values.scaleDown.decommission
              "DELETE_CLAIMS" .Values.scaleDown.deleteClaims
              "HAS_UNIQUE_NAME" (ne $suffix "")
              "CLAIM_PATCH" (dict "metadata" (dict "annotations" (include "ilion.keep" . | fromYaml)) | toJson)
              "HAS_NEW_PASSWORD" (ne .Values.dbUser.password "")
              "PASSWORD_ADVICE" "dbUser.password or the Secret must have the current one of the role cassandra. To change it, run ALTER ROLE first"
              "COUNT_ADVICE" (include "ilion.scaleDownAdvice" .) }}
            - {name: {{ $key }}, value: {{ quote $value }}}
            {{- end }}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {cpu: "1", memory: 256Mi}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: chart, mountPath: /chart}
            - {name: secrets, mountPath: /secrets}
            {{- if $applies }}
            - {name: init, mountPath: /init}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {medium: Memory, sizeLimit: 64Mi}}
        - name: chart
          downwardAPI:
            items: [{path: apply.sh, fieldRef: {fieldPath: "metadata.annotations['ilion/script']"}}]
        # The Secrets may not exist before the first deployment has ended.
        - name: secrets
          projected:
            sources:
              - secret:
                  name: {{ or $applies (empty .Values.dbUser.password) | ternary (include "ilion.passwordSecret" .) (print $name "-check") | quote }}
                  items: [{key: cassandra-password, path: password}]
                  optional: true
              {{- if .Values.tls.clientEncryption }}
              - secret:
                  name: {{ quote .Values.tls.certificatesSecret }}
                  items: [{key: ca.crt, path: ca.crt}]
                  optional: {{ not $applies }}
              {{- end }}
        {{- if $applies }}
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
        {{- end }}
{{- end }}
{{- end }}
