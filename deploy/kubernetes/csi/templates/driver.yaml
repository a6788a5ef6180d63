apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: {name: csi.graven.io}
spec:
  attachRequired: true # a lost node is fenced where its volume is published anew
  podInfoOnMount: false
  fsGroupPolicy: File
  storageCapacity: {{ .Values.capacity.enabled }}
