{{- define "graven.image" -}}
{{ required "image is empty: name Graven's image with --set image=NAME:TAG" .Values.image | trim | quote }}
{{- end }}

{{/* The image and the resources of a sidecar; takes the chart's context and the sidecar's key. */}}
{{- define "graven.sidecar" -}}
{{- $sidecars := (first .).Values.sidecars -}}
{{- $prefix := required "sidecars.prefix is empty: say where the images of SIG Storage are with --set sidecars.prefix=REGISTRY/PATH" $sidecars.prefix -}}
image: {{ printf "%s/%s" ($prefix | trim | trimSuffix "/") (get $sidecars (last .)) | quote }}
resources: {{ toJson $sidecars.resources }}
{{- end }}

{{- define "graven.unprivileged" -}}
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{/* Not empty if the controller takes snapshots, which the other options imply. */}}
{{- define "graven.snapshots" -}}
{{- $defined := or (hasKey .Subcharts "snapshot-controller") (.Capabilities.APIVersions.Has "snapshot.storage.k8s.io/v1") -}}
{{- $found := and (or (.Values.cluster).enabled .Values.snapshots.controller) $defined -}}
{{ if or .Values.snapshots.enabled .Values.snapshots.groups .Values.changedBlocks.enabled $found }}true{{ end }}
{{- end }}

{{/* Not empty if a pod runs the gateways. With --reuse-values, the stored values may lack these keys. */}}
{{- define "graven.gatewayPod" -}}
{{- $in := (.Values.gateways).in | default ((.Values.cluster).enabled | default false | ternary "pod" "host") -}}
{{ if eq $in "pod" }}true{{ end }}
{{- end }}

{{/* The folder that the node's driver and its gateways have as /run. A restart of the node empties it. */}}
{{- define "graven.run" -}}
{name: run, hostPath: {path: /run/graven_pods, type: DirectoryOrCreate}}
{{- end }}

{{/*
Says why new values would take a DaemonSet's pod from a node, or nothing. Takes the node's name, whether the pod runs
there, the DaemonSet's present pod, the new values, and their name. A pod that is only being replaced counts, too.
*/}}
{{- define "graven.loses" -}}
{{- $runs := index . 1 }}{{ $present := index . 2 }}{{ $values := index . 3 }}{{ $name := index . 4 }}
{{- with lookup "v1" "Node" "" (first .) }}
{{- if or $runs (not (include "graven.excludes" (list . $present $name))) }}
{{- include "graven.excludes" (list . $values $name) }}
{{- end }}
{{- end }}
{{- end }}

{{/*
Says why a DaemonSet does not run on a node, or nothing. Takes the node, the values that have nodeSelector and
tolerations, and their name. Kubernetes itself lets a DaemonSet tolerate the taints for a node's conditions.
*/}}
{{- define "graven.excludes" -}}
{{- $node := index . 0 }}{{ $values := index . 1 }}{{ $name := index . 2 }}
{{- $why := "" }}
{{- range $taint := dig "spec" "taints" list $node }}
{{- $tolerated := or (eq $taint.effect "PreferNoSchedule") (regexMatch "^node.kubernetes.io/(not-ready|unreachable|unschedulable|network-unavailable|.*-pressure)$" $taint.key) }}
{{- range $values.tolerations }}
{{- $key := has (.key | default "") (list "" $taint.key) }}
{{- $value := or (eq (.operator | default "") "Exists") (eq (.value | default "" | toString) ($taint.value | default "")) }}
{{- $effect := has (.effect | default "") (list "" $taint.effect) }}
{{- $tolerated = or $tolerated (and $key $value $effect (kindIs "invalid" .tolerationSeconds)) }}
{{- end }}
{{- if not $tolerated }}
{{- $why = printf "%s.tolerations does not tolerate its taint %s:%s" $name $taint.key $taint.effect }}
{{- end }}
{{- end }}
{{- $labels := dig "metadata" "labels" dict $node }}
{{- range $key, $value := $values.nodeSelector }}
{{- if not (and (hasKey $labels $key) (eq (get $labels $key) (toString $value))) }}
{{- $why = printf "it lacks the label %s=%v of %s.nodeSelector" $key $value $name }}
{{- end }}
{{- end }}
{{- $why }}
{{- end }}

{{/* The keys in sidecars of the containers beside the controller. */}}
{{- define "graven.controllerSidecars" -}}
provisioner attacher resizer
{{- if include "graven.snapshots" . }} snapshotter
{{- if hasKey .Subcharts "snapshot-controller" }} snapshotController{{ end }}
{{- end }}
{{- if .Values.changedBlocks.enabled }} changedBlocks{{ end }}
{{- end }}
