{{- include "ilion.defaults" . }}
{{- $name := include "ilion.name" . }}
# Only a pod that looks for its cluster reads this.
apiVersion: v1
kind: ConfigMap
{{- include "ilion.metadata" (dict "root" . "name" (print $name "-ring")) }}
data:
  pods: {{ include "ilion.pods" . | quote }}
{{- with .Values.dbUser.password }}
---
# The volumes outlast the release, so their password must too.
apiVersion: v1
kind: Secret
{{- include "ilion.metadata" (dict "root" $ "name" $name "annotations" (include "ilion.keep" $ | fromYaml)) }}
data:
  cassandra-password: {{ b64enc . | quote }}
{{- end }}
---
apiVersion: v1
kind: Secret
{{- include "ilion.metadata" (dict "root" . "name" (print $name "-init")) }}
{{- with .Values.initDB }}
data:
  {{- range $file, $text := . }}
  {{ quote $file }}: {{ b64enc $text | quote }}
  {{- end }}
{{- end }}
