{{- /* A Role with its binding. Takes a dictionary with `root`, `name`, `account` and `rules`. */}}
{{- define "ilion.role" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{- include "ilion.metadata" . }}
rules: {{- .rules | trim | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{- include "ilion.metadata" . }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ quote .name }}}
subjects: [{kind: ServiceAccount, name: {{ quote .account }}, namespace: {{ quote .root.Release.Namespace }}}]
{{- end }}

{{- define "ilion.nodeRules" }}
{{- with include "ilion.servicesToRead" . }}
- {apiGroups: [""], resources: [services], verbs: [get], resourceNames: {{ splitList " " . | toJson }}}
{{- end }}
{{- with include "ilion.secretsToCreate" . }}
- {apiGroups: [""], resources: [secrets], verbs: [get, create, patch], resourceNames: {{ splitList " " . | toJson }}}
{{- end }}
{{- end }}

{{- define "ilion.jobRules" }}
{{- $pods := include "ilion.pods" . | splitList " " }}
{{- $claims := list }}
{{- range $pods }}{{ $claims = append $claims (print "data-" .) }}{{ end }}
- {apiGroups: [apps], resources: [statefulsets], verbs: [list]}
- {apiGroups: [""], resources: [pods], verbs: [list]}
- {apiGroups: [""], resources: [pods/eviction], verbs: [create], resourceNames: {{ toJson $pods }}}
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [patch], resourceNames: {{ toJson $claims }}}
{{- if .Values.scaleDown.deleteClaims }}
- {apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list, delete]}
{{- end }}
{{- if include "ilion.jobSuffix" . }}
- {apiGroups: [batch], resources: [jobs], verbs: [list, delete]}
{{- end }}
{{- end }}

{{- include "ilion.defaults" . }}
{{- $name := include "ilion.name" . }}
{{- $job := print $name "-apply" }}
{{- $nodes := include "ilion.serviceAccount" . }}
apiVersion: v1
kind: ServiceAccount
{{- include "ilion.metadata" (dict "root" . "name" $job) }}
{{- include "ilion.role" (dict "root" . "name" $job "account" $job "rules" (include "ilion.jobRules" .)) }}
{{- if .Values.serviceAccount.create }}
---
apiVersion: v1
kind: ServiceAccount
{{- include "ilion.metadata" (dict "root" . "name" $nodes "annotations" .Values.serviceAccount.annotations) }}
{{- end }}
{{- if include "ilion.callsKubernetes" . }}
{{- include "ilion.role" (dict "root" . "name" $name "account" $nodes "rules" (include "ilion.nodeRules" .)) }}
{{- end }}
