{{- range $name, $class := .Values.storageClasses }}
{{- if kindIs "map" $class }}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: {{ quote $name }}
  {{- if $class.default }}
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
  {{- end }}
provisioner: csi.graven.io
allowVolumeExpansion: true
reclaimPolicy: {{ $class.reclaimPolicy | default "Delete" }}
volumeBindingMode: {{ $class.volumeBindingMode | default "WaitForFirstConsumer" }}
mountOptions: {{ dig "mountOptions" (list "discard") $class | toJson }}
{{- with $class.parameters }}
parameters:
  {{- range $key, $value := . }}
  {{ quote $key }}: {{ kindIs "float64" $value | ternary (int64 $value) $value | quote }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- range $name, $limits := .Values.volumeAttributesClasses }}
{{- if kindIs "map" $limits }}
---
apiVersion: storage.k8s.io/v1
kind: VolumeAttributesClass
metadata:
  name: {{ quote $name }}
driverName: csi.graven.io
parameters:
  {{- range $key := list "iops" "bandwidth" "burst" }}
  {{- $value := dig $key "none" $limits }}
  {{ $key }}: {{ kindIs "float64" $value | ternary (int64 $value) $value | quote }}
  {{- end }}
{{- end }}
{{- end }}
{{- if include "graven.snapshots" . }}
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata: {name: graven}
driver: csi.graven.io
deletionPolicy: Delete
{{- end }}
{{- if .Values.snapshots.groups }}
---
apiVersion: groupsnapshot.storage.k8s.io/v1
kind: VolumeGroupSnapshotClass
metadata: {name: graven}
driver: csi.graven.io
deletionPolicy: Delete
{{- end }}
