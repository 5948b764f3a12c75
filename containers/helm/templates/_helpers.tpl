{{- define "ilion.name" -}}
{{ .Release.Name }}{{ if not (contains "ilion" .Release.Name) }}-ilion{{ end }}
{{- end }}

{{- define "ilion.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "ilion.labels" -}}
app.kubernetes.io/name: ilion
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Of the nodes' pods, volume claims and StatefulSets. */}}
{{- define "ilion.nodeLabels" -}}
{{ include "ilion.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{/* The number of nodes by rack. The first racks get the remainder. */}}
{{- define "ilion.racks" -}}
{{- $racks := .Values.zones | default (list "rack1") }}
{{- range $i, $rack := $racks }}
{{ quote $rack }}: {{ div (sub (add $.Values.replicaCount (len $racks)) (add1 $i)) (len $racks) }}
{{- end }}
{{- end }}

{{- define "ilion.passwordSecret" -}}
{{ .Values.dbUser.existingSecret | default (include "ilion.name" .) }}
{{- end }}

{{/* What the nodes' pods and the job's pod share. */}}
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
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.Version) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
  readOnlyRootFilesystem: true
{{- end }}

{{/* cassandra.yaml. files/start.sh adds the password, and the image's entry point the addresses. */}}
{{- define "ilion.config" -}}
{{- $config := dict
  "cluster_name" .Values.cluster.name
  "endpoint_snitch" "GossipingPropertyFileSnitch"
  "authenticator" "PasswordAuthenticator"
  "auto_replace" true
  "log_to_file" false }}
{{- $defaults := dict
  "authorizer" "CassandraAuthorizer"
  "num_tokens" 16
  "partitioner" "org.apache.cassandra.dht.Murmur3Partitioner"
  "start_native_transport" true
  "start_rpc" false
  "log_format" "json" }}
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
  "native_transport_port" "admin_port" "node_name" "may_found_cluster" "initial_superuser_password" "data_file_directories" }}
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
{{- range $key, $value := $config }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{ end }}
