apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: {name: csi.graven.io}
spec:
  attachRequired: true # a lost node is fenced where its volume is published anew
  podInfoOnMount: false
  fsGroupPolicy: File
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: graven}
provisioner: csi.graven.io
allowVolumeExpansion: true
volumeBindingMode: WaitForFirstConsumer
mountOptions: [discard]
parameters:
  csi.storage.k8s.io/fstype: ext4
  replicas: "3"
