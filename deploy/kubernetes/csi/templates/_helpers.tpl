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

{{/* Not empty if a pod runs the gateways. With --reuse-values, the values of 0.10.0 lack the newer keys. */}}
{{- define "graven.gatewayPod" -}}
{{- $in := (.Values.gateways).in | default ((.Values.cluster).enabled | default false | ternary "pod" "host") -}}
{{ if eq $in "pod" }}true{{ end }}
{{- end }}

{{/* The folder that the node's driver and its gateways have as /run. A restart of the node empties it. */}}
{{- define "graven.run" -}}
{name: run, hostPath: {path: /run/graven_pods, type: DirectoryOrCreate}}
{{- end }}
