{{- /* Refuses values that would stop a running cluster. Helm drops all former values unless it is told to reuse them. */}}
{{- with lookup "apps/v1" "DaemonSet" .Release.Namespace "graven-host" }}
{{- $pod := .spec.template.spec }}
{{- $cluster := $.Values.cluster | default dict }}
{{- if not $cluster.enabled }}
{{- fail "cluster.enabled is false, which would stop the cluster: upgrade with --reset-then-reuse-values, or use helm uninstall" }}
{{- end }}

{{- /* With other paths, each host would seem to have lost its data. */}}
{{- range $pod.volumes }}
{{- if and (eq .name "agent") (ne (dir .hostPath.path) (clean $cluster.folder)) }}
{{- fail (printf "cluster.folder is %s, but the nodes have their data in %s: keep that value" $cluster.folder (dir .hostPath.path)) }}
{{- else if and (eq .name "disks") (ne .hostPath.path (clean $cluster.disksBelow)) }}
{{- fail (printf "cluster.disksBelow is %q, but the nodes have their disks below %s: keep that value" $cluster.disksBelow .hostPath.path) }}
{{- end }}
{{- end }}

{{- range (lookup "v1" "Pod" $.Release.Namespace "").items }}
{{- if and (eq (dig "labels" "app" "" .metadata) "graven-host") .spec.nodeName (not .metadata.deletionTimestamp) }}
{{- with (lookup "v1" "Node" "" .spec.nodeName).metadata }}
{{- $node := . }}
{{- range $key, $value := $cluster.nodeSelector }}
{{- if ne (dig "labels" $key "" $node) (toString $value) }}
{{- fail (printf "cluster.nodeSelector would stop the host on node %s, which lacks the label %s=%v: label the node first" $node.name $key $value) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
