{{- /* The type of a Service with its options. Takes the values `service` or `externalAccess`. */}}
{{- define "ilion.serviceType" -}}
type: {{ .type }}
{{- with .loadBalancerClass }}
loadBalancerClass: {{ quote . }}
{{- end }}
{{- with .loadBalancerSourceRanges }}
loadBalancerSourceRanges: {{ toJson . }}
{{- end }}
{{- end }}

{{- include "ilion.defaults" . }}
{{- $name := include "ilion.name" . }}
{{- /* No load balancer gets these ports. It could give any client an address that may send PROXY headers. */}}
{{- $proxyPorts := dict }}
{{- range $port, $key := dict "cql-proxy" "native_transport_port_proxy_protocol"
  "cql-tls-proxy" "native_transport_port_ssl_proxy_protocol" "thrift-proxy" "rpc_port_proxy_protocol" }}
  {{- with get $.Values.config $key | int }}{{ $_ := set $proxyPorts $port . }}{{ end }}
{{- end }}
# The contact point for clients.
apiVersion: v1
kind: Service
{{- include "ilion.metadata" (dict "root" . "name" $name "annotations" .Values.service.annotations) }}
spec:
  {{- /* Without the field, a type that was set with kubectl stays. */}}
  {{- if ne .Values.service.type "ClusterIP" }}
  {{- include "ilion.serviceType" .Values.service | nindent 2 }}
  {{- end }}
  selector: {{- include "ilion.nodeLabels" . | nindent 4 }}
  ports:
    - {name: cql, port: 9042}
    {{- if eq .Values.service.type "ClusterIP" }}
    - {name: management, port: 7199}
    {{- end }}
    {{- range $port, $number := eq .Values.service.type "LoadBalancer" | ternary dict $proxyPorts }}
    - {name: {{ $port }}, port: {{ $number }}}
    {{- end }}
{{- range include "ilion.pods" . | splitList " " }}
---
# Without externalAccess, a node announces this address to drivers, so that they find it after a restart.
apiVersion: v1
kind: Service
{{- include "ilion.metadata" (dict "root" $ "name" (print . "-node") "labels" (dict "app.kubernetes.io/component" "address")) }}
spec:
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ quote . }}}
  ports:
    - {name: cql, port: 9042}
    - {name: thrift, port: 9160}
    - {name: management, port: 7199}
    {{- range $port, $number := $proxyPorts }}
    - {name: {{ $port }}, port: {{ $number }}}
    {{- end }}
{{- $external := $.Values.externalAccess }}
{{- if $external.enabled }}
---
apiVersion: v1
kind: Service
{{- include "ilion.metadata" (dict "root" $ "name" (print . "-external") "labels" (dict "app.kubernetes.io/component" "external")
  "annotations" (merge (dict) (get $external.annotationsByPod . | default dict) $external.annotations)) }}
spec:
  {{- include "ilion.serviceType" $external | nindent 2 }}
  {{- if eq $external.type "LoadBalancer" }}
  externalTrafficPolicy: Local # Kubernetes then keeps the client's address
  {{- end }}
  publishNotReadyAddresses: true
  selector: {statefulset.kubernetes.io/pod-name: {{ quote . }}}
  ports:
    - {name: cql, port: 9042}
    {{- if eq (toString $.Values.config.start_rpc) "true" }}
    - {name: thrift, port: 9160}
    {{- end }}
    {{- range $port, $number := eq $external.type "LoadBalancer" | ternary dict $proxyPorts }}
    - {name: {{ $port }}, port: {{ $number }}}
    {{- end }}
{{- end }}
{{- end }}
---
# The seed name. It lists pods that are not ready too, because they must find each other first.
apiVersion: v1
kind: Service
{{- include "ilion.metadata" (dict "root" . "name" (print $name "-headless") "labels" (dict "app.kubernetes.io/component" "seeds")) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "ilion.nodeLabels" . | nindent 4 }}
  ports:
    - {name: internode, port: 7000}
    - {name: management, port: 7199}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{- include "ilion.metadata" (dict "root" . "name" $name) }}
spec:
  podSelector:
    matchLabels: {{- include "ilion.nodeLabels" . | nindent 6 }}
  ingress:
    - ports: [{port: 7199}, {port: 9042}, {port: 9160}{{ range $proxyPorts }}, {port: {{ . }}}{{ end }}]
    - ports: [{port: 7000}]
      from:
        - podSelector:
            matchLabels: {{- include "ilion.nodeLabels" . | nindent 14 }}
{{- end }}
{{- if .Values.metrics.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{- include "ilion.metadata" (dict "root" . "name" $name "labels" .Values.metrics.serviceMonitor.labels) }}
spec:
  selector:
    matchLabels:
      {{- include "ilion.selector" . | nindent 6 }}
      app.kubernetes.io/component: seeds
  endpoints:
    - port: management
      interval: {{ quote .Values.metrics.serviceMonitor.interval }}
      # The alert rules expect one job for each cluster, with a name that starts with "ilion".
      relabelings:
        - {action: replace, targetLabel: job, replacement: "ilion/{{ .Release.Namespace }}/{{ .Release.Name }}{{ with .Values.nameOverride }}/{{ . }}{{ end }}"}
{{- end }}
