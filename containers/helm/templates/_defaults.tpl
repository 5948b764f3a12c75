{{/* helm upgrade --reuse-values ignores values.yaml, so this adds the values that earlier releases lack.
     Each template calls it first. */}}
{{- define "ilion.defaults" }}
{{- $empty := dict "podLabels" dict "commonLabels" dict "commonAnnotations" dict "nameOverride" "" "fullnameOverride" ""
  "affinity" dict "topologySpreadConstraints" list "extraContainers" list "extraInitContainers" list }}
{{- $sections := dict
  "scaleDown" (dict "check" true "decommission" false "deleteClaims" false)
  "cluster" (dict "existingSecret" "")
  "persistence" (dict "labels" dict "annotations" dict)
  "serviceAccount" (dict "create" true "name" "" "annotations" dict)
  "service" (dict "type" "ClusterIP" "annotations" dict "loadBalancerClass" "" "loadBalancerSourceRanges" list)
  "externalAccess" (dict "enabled" false "type" "LoadBalancer" "addresses" dict "annotations" dict "annotationsByPod" dict
    "loadBalancerClass" "" "loadBalancerSourceRanges" list)
  "job" (dict "patienceSeconds" 600 "activeDeadlineSeconds" 86400 "annotations" dict "podLabels" dict "podAnnotations" dict) }}
{{- include "ilion.addMissing" (list .Values $empty) }}
{{- include "ilion.addMissing" (list .Values $sections) }}
{{- range $name, $defaults := $sections }}{{ include "ilion.addMissing" (list (index $.Values $name) $defaults) }}{{ end }}
{{- end }}

{{/* Takes a dictionary and its defaults. Unlike `merge`, it keeps a value that is false. */}}
{{- define "ilion.addMissing" }}
{{- range $key, $value := last . }}{{ if not (hasKey (first $) $key) }}{{ $_ := set (first $) $key $value }}{{ end }}{{ end }}
{{- end }}
