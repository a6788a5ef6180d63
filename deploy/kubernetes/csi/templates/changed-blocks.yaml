{{- if .Values.changedBlocks.enabled }}
{{- $host := printf "changed-blocks.%s.svc" .Release.Namespace }}
{{- $authority := b64enc .Values.changedBlocks.caCert }}
{{- if not $authority }}
{{- /* An upgrade keeps the certificate, which the running sidecar has loaded. */}}
{{- $files := (lookup "v1" "Secret" .Release.Namespace "graven-changed-blocks").data | default dict }}
{{- if not (hasKey $files "ca.crt") }}
{{- $ca := genCA "graven-changed-blocks" 3650 }}
{{- $certificate := genSignedCert $host nil (list $host) 3650 $ca }}
{{- $files = dict "ca.crt" (b64enc $ca.Cert) "tls.crt" (b64enc $certificate.Cert) "tls.key" (b64enc $certificate.Key) }}
{{- end }}
{{- $authority = get $files "ca.crt" }}
apiVersion: v1
kind: Secret
metadata: {name: graven-changed-blocks, namespace: {{ quote .Release.Namespace }}}
type: kubernetes.io/tls
data: {{ toJson $files }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata: {name: changed-blocks, namespace: {{ quote .Release.Namespace }}}
spec:
  selector: {app: graven-csi-controller}
  ports: [{name: grpc, port: 50051}]
---
apiVersion: cbt.storage.k8s.io/v1beta1
kind: SnapshotMetadataService
metadata: {name: csi.graven.io}
spec: {address: "{{ $host }}:50051", audience: csi.graven.io, caCert: {{ quote $authority }}}
{{- end }}
