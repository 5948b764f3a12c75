{{- $name := include "ilion.name" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "ilion.labels" . | nindent 4 }}
data:
  cassandra.yaml: {{ include "ilion.config" . | toJson }}
  {{- (.Files.Glob "files/*").AsConfig | nindent 2 }}
{{- if not .Values.dbUser.existingSecret }}
{{- $stored := dig "data" "cassandra-password" "" (lookup "v1" "Secret" .Release.Namespace $name) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "ilion.labels" . | nindent 4 }}
  # The volumes outlast the release, so their password must too.
  annotations: {helm.sh/resource-policy: keep}
data:
  cassandra-password: {{ .Values.dbUser.password | b64enc | default $stored | default (randAlphaNum 24 | b64enc) | quote }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-init
  labels: {{- include "ilion.labels" . | nindent 4 }}
data:
  {{- range $file, $text := .Values.initDB }}
  {{ quote $file }}: {{ b64enc $text | quote }}
  {{- else }} {}
  {{- end }}
