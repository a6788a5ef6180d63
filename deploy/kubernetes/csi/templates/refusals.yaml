{{- /* Refuses values that would stop a running cluster. Helm drops all former values unless it is told to reuse them. */}}
{{- with lookup "apps/v1" "DaemonSet" .Release.Namespace "graven-host" }}
{{- $pod := .spec.template.spec }}
{{- $cluster := $.Values.cluster | default dict }}
{{- if not $cluster.enabled }}
{{- fail "cluster.enabled is false, which would stop the cluster: upgrade with --reset-then-reuse-values, or use helm uninstall" }}
{{- end }}

{{- /* The gateways' pods are replaced before the hosts, and can't write through their agents. */}}
{{- if lookup "v1" "PodTemplate" $.Release.Namespace "graven-guard" }}
{{- fail "the installed chart is older than 0.12.0: upgrade to that release first" }}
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
{{- if and (eq (dig "labels" "app" "" .metadata) "graven-host") .spec.nodeName }}
{{- $name := .spec.nodeName }}
{{- with include "graven.loses" (list $name (not .metadata.deletionTimestamp) $pod $cluster "cluster") }}
{{- fail (printf "the values would stop the host on node %s, since %s: change the node first" $name .) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Without its gateways, a volume's I/O waits. Without the driver, its pod can't end. */}}
{{- with lookup "apps/v1" "DaemonSet" .Release.Namespace "graven-csi-node" }}
{{- $pod := .spec.template.spec }}
{{- $runs := dict }}
{{- range (lookup "v1" "Pod" $.Release.Namespace "").items }}
{{- if and (eq (dig "labels" "app" "" .metadata) "graven-csi-node") .spec.nodeName (not .metadata.deletionTimestamp) }}
{{- $_ := set $runs .spec.nodeName true }}
{{- end }}
{{- end }}
{{- $attached := dict }}
{{- range (lookup "storage.k8s.io/v1" "VolumeAttachment" "" "").items }}
{{- if eq .spec.attacher "csi.graven.io" }}
{{- $_ := set $attached .spec.nodeName true }}
{{- end }}
{{- end }}
{{- range $name, $_ := $attached }}
{{- with include "graven.loses" (list $name (hasKey $runs $name) $pod $.Values.node "node") }}
{{- fail (printf "the values would take the driver from node %s, which uses a volume, since %s: drain the node first" $name .) }}
{{- end }}
{{- end }}
{{- end }}

{{- /* Nothing would stop a running server, or give it a new shares.clients. */}}
{{- if and (not (.Values.shares).enabled) (lookup "v1" "PodTemplate" .Release.Namespace "graven-share") }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- if eq (dig "labels" "app" "" .metadata) "graven-share" }}
{{- fail (printf "shares.enabled is false, but pods use the share %s: stop them first" (dig "annotations" "graven.io/claim" .metadata.name .metadata)) }}
{{- end }}
{{- end }}
{{- end }}
