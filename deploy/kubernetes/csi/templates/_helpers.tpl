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
{{ if or .Values.snapshots.enabled .Values.snapshots.groups .Values.changedBlocks.enabled }}true{{ end }}
{{- end }}
