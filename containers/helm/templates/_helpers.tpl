{{- define "ilion.name" -}}
{{- $chart := .Values.nameOverride | default "ilion" }}
{{- .Values.fullnameOverride | default (contains $chart .Release.Name | ternary .Release.Name (print .Release.Name "-" $chart)) }}
{{- end }}

{{- define "ilion.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "ilion.selector" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default "ilion" | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Of the nodes' pods, volume claims and StatefulSets. */}}
{{- define "ilion.nodeLabels" -}}
{{ include "ilion.selector" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* The existing objects that have those labels, as JSON. Takes a list of the root and a core kind. */}}
{{- define "ilion.findOwn" -}}
{{- $own := include "ilion.nodeLabels" (first .) | fromYaml }}
{{- $found := list }}
{{- range (lookup "v1" (last .) (first .).Release.Namespace "").items }}
  {{- $labels := pick (.metadata.labels | default dict) "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component" }}
  {{- if deepEqual $labels $own }}{{ $found = append $found . }}{{ end }}
{{- end }}
{{- toJson $found }}
{{- end }}

{{/* An object's metadata. Takes a dictionary with `root`, `name`, and optionally `labels` and `annotations`. */}}
{{- define "ilion.metadata" -}}
{{- $root := .root }}
{{- $standard := dict
  "app.kubernetes.io/managed-by" $root.Release.Service
  "app.kubernetes.io/version" $root.Chart.AppVersion
  "helm.sh/chart" (print "ilion-" $root.Chart.Version | replace "+" "_" | trunc 63 | trimAll "-._") }}
metadata:
  name: {{ quote .name }}
  namespace: {{ quote $root.Release.Namespace }}
  labels:
    {{- merge (include "ilion.selector" $root | fromYaml) (.labels | default dict) $standard $root.Values.commonLabels | toYaml | nindent 4 }}
  {{- with merge (dict) (.annotations | default dict) $root.Values.commonAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{/* The annotations of what must outlast the release. */}}
{{- define "ilion.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
argocd.argoproj.io/compare-options: IgnoreExtraneous
kustomize.toolkit.fluxcd.io/prune: disabled
{{- end }}

{{/* The number of nodes by rack. The first racks get the remainder. */}}
{{- define "ilion.racks" -}}
{{- $racks := .Values.zones | default (list "rack1") }}
{{- range $i, $rack := $racks }}
{{ quote $rack }}: {{ div (sub (add $.Values.replicaCount (len $racks)) (add1 $i)) (len $racks) }}
{{- end }}
{{- end }}

{{/* The names of all pods, separated by spaces. */}}
{{- define "ilion.pods" -}}
{{- $pods := list }}
{{- range $rack, $count := include "ilion.racks" . | fromYaml }}
  {{- range until (int $count) }}{{ $pods = append $pods (print (include "ilion.name" $) "-" $rack "-" .) }}{{ end }}
{{- end }}
{{- join " " $pods }}
{{- end }}

{{- define "ilion.scaleDownAdvice" -}}
Raise replicaCount, or decommission those nodes first. See the section Remove nodes of docs/start/kubernetes.md
{{- end }}

{{- define "ilion.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (include "ilion.name" .) }}
{{- end }}

{{/* Not empty if the founder creates the Secret with the password. */}}
{{- define "ilion.generatesPassword" -}}
{{ if not (or .Values.dbUser.password .Values.dbUser.existingSecret) }}true{{ end }}
{{- end }}

{{/* The Secrets that the pods create, separated by spaces. */}}
{{- define "ilion.secretsToCreate" -}}
{{- $secrets := list }}
{{- if include "ilion.generatesPassword" . }}{{ $secrets = append $secrets (include "ilion.name" .) }}{{ end }}
{{- if not .Values.cluster.existingSecret }}{{ $secrets = append $secrets (print (include "ilion.name" .) "-cluster") }}{{ end }}
{{- join " " $secrets }}
{{- end }}

{{/* The Services from which pods read their load balancer's address, separated by spaces. */}}
{{- define "ilion.servicesToRead" -}}
{{- $services := list }}
{{- range include "ilion.pods" . | splitList " " }}
  {{- if and $.Values.externalAccess.enabled (not (hasKey $.Values.externalAccess.addresses .)) }}
    {{- $services = append $services (print . "-external") }}
  {{- end }}
{{- end }}
{{- join " " $services }}
{{- end }}

{{/* Not empty if the nodes' pods call the API of Kubernetes. */}}
{{- define "ilion.callsKubernetes" -}}
{{ if or (include "ilion.secretsToCreate" .) (include "ilion.servicesToRead" .) }}true{{ end }}
{{- end }}

{{- define "ilion.passwordSecret" -}}
{{ .Values.dbUser.existingSecret | default (include "ilion.name" .) }}
{{- end }}

{{/* What the nodes' pods and the jobs' pods share. */}}
{{- define "ilion.pod" -}}
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
tolerations: {{ toJson .Values.tolerations }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "ilion.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
  readOnlyRootFilesystem: true
{{- end }}

{{/* cassandra.yaml. files/start.sh adds the secrets, and the image's entry point the addresses. */}}
{{- define "ilion.config" -}}
{{- $config := dict
  "cluster_name" .Values.cluster.name
  "endpoint_snitch" "GossipingPropertyFileSnitch"
  "auto_replace" true
  "log_to_file" false }}
{{- $isOpen := toString .Values.config.authenticator | contains "AllowAllAuthenticator" }}
{{- $defaults := dict
  "authenticator" "PasswordAuthenticator"
  "authorizer" ($isOpen | ternary "AllowAllAuthorizer" "CassandraAuthorizer")
  "num_tokens" 16
  "partitioner" "org.apache.cassandra.dht.Murmur3Partitioner"
  "start_native_transport" true
  "start_rpc" false
  "log_format" "json" }}
{{- /* The check job decommissions nodes from a pod of its own. */}}
{{- if $isOpen }}{{ $_ := set $defaults "admin_login" "never" }}{{ end }}
{{- $keystore := "/tmp/conf/node.pem" }}
{{- if .Values.tls.clientEncryption }}
  {{- $_ := set $config "client_encryption_options" (dict "enabled" true "keystore" $keystore) }}
  {{- $_ := set $config "admin_encryption_options" (dict "enabled" true "optional" true) }}
{{- end }}
{{- if ne .Values.tls.internodeEncryption "none" }}
  {{- $_ := set $config "server_encryption_options" (dict "internode_encryption" .Values.tls.internodeEncryption
    "keystore" $keystore "truststore" "/secrets/tls/ca.crt" "require_client_auth" true) }}
{{- end }}
{{- range $key, $value := pick .Values.backup "destination" "schedule" "retention" "continuous" }}
  {{- if $value }}{{ $_ := set $config (print "backup_" $key) $value }}{{ end }}
{{- end }}
{{- if .Values.backup.credentialsSecret }}{{ $_ := set $config "backup_credentials_file" "/secrets/backup/credentials" }}{{ end }}
{{- if .Values.backup.keySecret }}{{ $_ := set $config "backup_key_file" "/secrets/backup/key" }}{{ end }}
{{- $reserved := list "seed_provider" "listen_address" "broadcast_address" "rpc_address" "broadcast_rpc_address" "storage_port"
  "native_transport_port" "admin_port" "node_name" "cluster_tag" "may_found_cluster"
  "initial_superuser_password" "cluster_secret" "data_file_directories" }}
{{- range $key, $value := .Values.config }}
  {{- $own := get $config $key }}
  {{- if and (kindIs "map" $own) (kindIs "map" $value) }}
    {{- $_ := mergeOverwrite $own $value }}
  {{- else if or (hasKey $config $key) (has $key $reserved) }}
    {{- fail (printf "The chart sets %s itself. Remove config.%s" $key $key) }}
  {{- else }}
    {{- $_ := set $config $key $value }}
  {{- end }}
{{- end }}
{{- range $key, $value := $defaults }}
  {{- if not (hasKey $config $key) }}{{ $_ := set $config $key $value }}{{ end }}
{{- end }}
{{- /* The jobs call the nodes by this name. Without a login, a node refuses a name that is not listed. */}}
{{- $hosts := get $config "admin_host_names" | default list }}
{{- if kindIs "string" $hosts }}{{ $hosts = splitList "," (nospace $hosts) }}{{ end }}
{{- $_ := append $hosts (print (include "ilion.name" .) "." (include "ilion.domain" .)) | uniq | set $config "admin_host_names" }}
{{- range $key, $value := $config }}{{ $key }}: {{ toJson $value }}
{{ end }}
{{- end }}

{{/* A Secret that files/start.sh creates. Its metadata lets Helm adopt that of the password once dbUser.password is set. */}}
{{- define "ilion.newSecret" -}}
apiVersion: v1
kind: Secret
metadata:
  name: "@NAME@"
  labels:
    {{- include "ilion.selector" . | nindent 4 }}
    app.kubernetes.io/managed-by: Helm
  annotations:
    {{- include "ilion.keep" . | nindent 4 }}
    meta.helm.sh/release-name: {{ quote .Release.Name }}
    meta.helm.sh/release-namespace: {{ quote .Release.Namespace }}
stringData: {"@KEY@": "@VALUE@"}
{{- end }}
