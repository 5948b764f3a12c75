{{- /* The checks that values.schema.json cannot make. */}}
{{- $name := include "ilion.name" . }}
{{- $racks := include "ilion.racks" . | fromYaml }}
{{- with .Values }}
  {{- if not .image.repository }}
    {{- fail "Set image.repository to where you pushed the image" }}
  {{- end }}
  {{- if lt (int .replicaCount) (len .zones) }}
    {{- fail "Each zone needs a node. Raise replicaCount, or list fewer zones" }}
  {{- end }}
  {{- if and .zones (hasKey .nodeSelector .zoneLabel) }}
    {{- fail (printf "The value zones sets %s. Remove it from nodeSelector" .zoneLabel) }}
  {{- end }}
  {{- if and .dbUser.password .dbUser.existingSecret }}
    {{- fail "Set only one of dbUser.password and dbUser.existingSecret" }}
  {{- end }}
  {{- if eq .dbUser.password "cassandra" }}
    {{- fail "dbUser.password is the well-known default. Choose another, or omit it to get a random one" }}
  {{- end }}
  {{- $encrypts := or .tls.clientEncryption (ne .tls.internodeEncryption "none") }}
  {{- if and $encrypts (not .tls.certificatesSecret) }}
    {{- fail "TLS needs certificates. Set tls.certificatesSecret" }}
  {{- end }}
  {{- if and .tls.certificatesSecret (not $encrypts) }}
    {{- fail "tls.certificatesSecret has no effect alone. Set tls.clientEncryption or tls.internodeEncryption" }}
  {{- end }}
  {{- range $key, $value := .backup }}
    {{- if and $value (not $.Values.backup.destination) }}
      {{- fail (printf "backup.%s has no effect alone. Set backup.destination" $key) }}
    {{- end }}
  {{- end }}
  {{- if and .metrics.serviceMonitor.labels (not .metrics.serviceMonitor.enabled) }}
    {{- fail "metrics.serviceMonitor.labels has no effect alone. Set metrics.serviceMonitor.enabled" }}
  {{- end }}
{{- end }}
{{- range $rack, $_ := $racks }}
  {{- if gt (len (print $name "-" $rack)) 52 }}
    {{- fail (printf "The name %s-%s exceeds 52 characters. Choose a shorter release name" $name $rack) }}
  {{- end }}
{{- end }}
{{- /* Helm would delete the StatefulSet of a rack without a decommission. */}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
  {{- $labels := .metadata.labels | default dict }}
  {{- $rack := get $labels "ilion/rack" }}
  {{- if and $rack (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) (not (hasKey $racks $rack)) }}
    {{- fail (printf "The rack %s has nodes, and the chart cannot remove a rack. Keep it in zones" $rack) }}
  {{- end }}
{{- end }}
{{- /* Restarted nodes could not reach the others. */}}
{{- with dig "data" "cassandra.yaml" "" (lookup "v1" "ConfigMap" .Release.Namespace $name) }}
  {{- $old := (fromYaml .).server_encryption_options | default dict }}
  {{- $new := (include "ilion.config" $ | fromYaml).server_encryption_options | default dict }}
  {{- if and (ne ($old.internode_encryption | default "none") ($new.internode_encryption | default "none")) (not (and $old.optional $new.optional)) }}
    {{- fail "A change of tls.internodeEncryption takes three upgrades. See the section TLS of docs/start/kubernetes.md" }}
  {{- end }}
{{- end }}
