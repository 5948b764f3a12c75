{{- $name := include "ilion.name" . }}
# The contact point for clients. The job adds a Service for each node.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "ilion.labels" . | nindent 4 }}
spec:
  selector: {{- include "ilion.nodeLabels" . | nindent 4 }}
  ports:
    - {name: cql, port: 9042}
    - {name: management, port: 7199}
---
# The seed name. It lists pods that are not ready too, because they must find each other first.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-headless
  labels:
    {{- include "ilion.labels" . | nindent 4 }}
    app.kubernetes.io/component: seeds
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
metadata:
  name: {{ $name }}
  labels: {{- include "ilion.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "ilion.nodeLabels" . | nindent 6 }}
  ingress:
    - ports: [{port: 7199}, {port: 9042}, {port: 9160}]
    - ports: [{port: 7000}]
      from:
        - podSelector:
            matchLabels: {{- include "ilion.nodeLabels" . | nindent 14 }}
{{- end }}
{{- if .Values.metrics.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ merge (include "ilion.labels" . | fromYaml) .Values.metrics.serviceMonitor.labels | toJson }}
spec:
  selector:
    matchLabels:
      {{- include "ilion.labels" . | nindent 6 }}
      app.kubernetes.io/component: seeds
  endpoints:
    - port: management
      interval: {{ quote .Values.metrics.serviceMonitor.interval }}
      # The alert rules expect one job for each cluster, with a name that starts with "ilion".
      relabelings:
        - {action: replace, targetLabel: job, replacement: "ilion/{{ .Release.Namespace }}/{{ .Release.Name }}"}
{{- end }}
