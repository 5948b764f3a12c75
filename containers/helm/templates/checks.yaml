{{- /* The checks that values.schema.json cannot make. */}}
{{- include "ilion.defaults" . }}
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
  {{- if hasKey (get .config "ldap_options" | default dict) "search_password" }}
    {{- fail "config.ldap_options.search_password would be visible to any user who can read the pods. Put it into a Secret, mount that with extraVolumes and extraVolumeMounts, and set search_password_file" }}
  {{- end }}
  {{- if eq .dbUser.password "cassandra" }}
    {{- fail "dbUser.password is the well-known default. Choose another, or omit it to get a random one" }}
  {{- end }}
  {{- if not (or .serviceAccount.create .serviceAccount.name) }}
    {{- fail "Set serviceAccount.name to an existing service account, or turn serviceAccount.create on" }}
  {{- end }}
  {{- if and .serviceAccount.annotations (not .serviceAccount.create) }}
    {{- fail "serviceAccount.annotations has no effect without serviceAccount.create" }}
  {{- end }}
  {{- if and .scaleDown.decommission (not .scaleDown.check) }}
    {{- fail "scaleDown.decommission requires scaleDown.check" }}
  {{- end }}
  {{- if and (hasKey .config "authenticator") (not .config.authenticator) }}
    {{- fail "config.authenticator is empty, so each node would serve only its own pod. Remove it for passwords, or set it to AllowAllAuthenticator" }}
  {{- end }}
  {{- if eq (toString .config.admin_login) "always" }}
    {{- fail "The probes cannot log in. Set config.admin_login to except_monitoring" }}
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
  {{- if and .backup.credentialsSecret (regexMatch "[?&]credentials=" .backup.destination) }}
    {{- fail "backup.destination has credentials=. Remove that or backup.credentialsSecret" }}
  {{- end }}
  {{- if and (hasKey .affinity "podAntiAffinity") (eq .podAntiAffinityPreset "hard") }}
    {{- fail "affinity.podAntiAffinity replaces podAntiAffinityPreset. Set only one of them" }}
  {{- end }}
  {{- range $section, $service := pick . "service" "externalAccess" }}
    {{- range $key, $value := pick $service "loadBalancerClass" "loadBalancerSourceRanges" }}
      {{- if and $value (ne $service.type "LoadBalancer") }}
        {{- fail (printf "%s.%s has no effect unless %s.type is LoadBalancer" $section $key $section) }}
      {{- end }}
    {{- end }}
    {{- if and (dig "enabled" true $service) (eq $service.type "LoadBalancer") (not (compact $service.loadBalancerSourceRanges)) }}
      {{- fail (printf "Many clouds make a load balancer public. List the clients' networks in %s.loadBalancerSourceRanges; 0.0.0.0/0 admits all" $section) }}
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
{{- $pods := include "ilion.pods" . | splitList " " }}
{{- with ternary .Values.externalAccess dict .Values.externalAccess.enabled }}
  {{- /* An entry may be for a pod that a higher replicaCount will add. */}}
  {{- $ownPod := printf "^%s-(%s)-[0-9]+$" $name (keys $racks | join "|") }}
  {{- range keys .addresses .annotationsByPod | sortAlpha }}
    {{- if not (regexMatch $ownPod .) }}
      {{- fail (printf "externalAccess names %s, which is not a pod of this release. Use names such as %s" . (first $pods)) }}
    {{- end }}
  {{- end }}
  {{- if ne (values .addresses | uniq | len) (len .addresses) }}
    {{- fail "Two pods have the same entry in externalAccess.addresses. Each node needs an address of its own" }}
  {{- end }}
  {{- range $pod := $pods }}
    {{- if and (ne $.Values.externalAccess.type "LoadBalancer") (not (hasKey $.Values.externalAccess.addresses $pod)) }}
      {{- fail (printf "Without a load balancer, each pod needs an address. Set externalAccess.addresses.%s" $pod) }}
    {{- end }}
    {{- if gt (len (print $pod "-external")) 63 }}
      {{- fail (printf "The name %s-external exceeds 63 characters. Choose a shorter release name" $pod) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- /* The other checks see the cluster only under Helm and Flux. They refuse early what would otherwise fail later. */}}
{{- $stopped := list }}
{{- range include "ilion.findOwn" (list . "Pod") | fromJsonArray }}
  {{- $pod := .metadata.name }}
  {{- range .status.conditions }}
    {{- if and (eq .type "Ready") (eq .status "True") (not (has $pod $pods)) }}{{ $stopped = append $stopped $pod }}{{ end }}
  {{- end }}
{{- end }}
{{- if and $stopped .Values.scaleDown.check (not .Values.scaleDown.decommission) }}
  {{- fail (printf "This would stop members of the ring: %s. %s" (join " " $stopped) (include "ilion.scaleDownAdvice" .)) }}
{{- end }}
{{- /* An install has no check job, and may continue with the volumes of an earlier one. */}}
{{- $claims := list }}
{{- if .Release.IsInstall }}
  {{- range include "ilion.findOwn" (list . "PersistentVolumeClaim") | fromJsonArray }}
    {{- $claims = append $claims (trimPrefix "data-" .metadata.name) }}
  {{- end }}
{{- end }}
{{- if $claims }}
  {{- $unused := $claims }}
  {{- range $pods }}{{ $unused = without $unused . }}{{ end }}
  {{- if eq (len $unused) (len $claims) }}
    {{- fail (printf "The claims of an earlier install belong to other pods: %s. Set its zones, or delete those claims" (join " " $claims)) }}
  {{- end }}
  {{- $stored := dig "data" "cassandra-password" "" (lookup "v1" "Secret" .Release.Namespace $name) }}
  {{- if and $stored .Values.dbUser.password (ne $stored (b64enc .Values.dbUser.password)) }}
    {{- fail (printf "The Secret %s of an earlier install has another password. Omit dbUser.password, or delete that Secret" $name) }}
  {{- end }}
{{- end }}
{{- range $rack, $_ := $racks }}
  {{- with lookup "apps/v1" "StatefulSet" $.Release.Namespace (print $name "-" $rack) }}
    {{- $datacenter := dict "name" "CASSANDRA_DC" "value" $.Values.cluster.datacenter }}
    {{- range dig "spec" "template" "spec" "containers" list . }}
      {{- if and (eq .name "ilion") (not (has $datacenter .env)) }}
        {{- fail "cluster.datacenter is fixed after the install. Restore its value" }}
      {{- end }}
    {{- end }}
    {{- /* Kubernetes may have changed the spelling of a size in another unit. */}}
    {{- $size := dig "spec" "volumeClaimTemplates" (list dict) . | first | dig "spec" "resources" "requests" "storage" "" }}
    {{- if and (hasSuffix "Gi" $size) (regexMatch "^[0-9]+Gi$" $.Values.persistence.size) (ne $size $.Values.persistence.size) }}
      {{- fail (printf "The StatefulSets have a persistence.size of %s. See the section Grow the volumes of docs/start/kubernetes.md" $size) }}
    {{- end }}
    {{- $stored := dig "spec" "template" "metadata" "annotations" "ilion/config" "" . }}
    {{- $old := (fromYaml $stored).server_encryption_options | default dict }}
    {{- $new := (include "ilion.config" $ | fromYaml).server_encryption_options | default dict }}
    {{- if and (ne ($old.internode_encryption | default "none") ($new.internode_encryption | default "none")) (not (and $old.optional $new.optional)) }}
      {{- fail "A change of tls.internodeEncryption takes three upgrades. See the section TLS of docs/start/kubernetes.md" }}
    {{- end }}
  {{- end }}
{{- end }}
