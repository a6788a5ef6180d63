# Graven's image, with its tag. Required.
image: ""
# Such as [{name: my-registry}].
imagePullSecrets: []
# The Secret in the release's namespace that has the keys api, ca.crt, csi.crt and csi.key.
secret: graven-csi

sidecars:
  # The prefix under which you pull the images of Kubernetes' SIG Storage. Required.
  prefix: ""
  provisioner: csi-provisioner:v6.4.1
  attacher: csi-attacher:v4.13.1
  resizer: csi-resizer:v2.3.1
  snapshotter: csi-snapshotter:v8.7.1
  changedBlocks: csi-snapshot-metadata:v1.0.0
  registrar: csi-node-driver-registrar:v2.18.0
  resources: {}

controller:
  # A node that is unreachable for this time is marked as out of service; 0 for never.
  lostAfter: 1m
  resources: {requests: {cpu: 50m, memory: 256Mi}}
  nodeSelector: {}
  # The controller's own node may be the one that is lost.
  tolerations:
    - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 15}
    - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 15}

node:
  # The kernel's drivers, in the order in which the node tries them.
  drivers: [nbd, ublk]
  # kubelet's --root-dir.
  kubeletDir: /var/lib/kubelet
  resources: {requests: {cpu: 10m, memory: 64Mi}}
  # Only these nodes can use volumes.
  nodeSelector: {}
  tolerations: [{operator: Exists}]

# By name. Each class takes the keys of this one; null leaves a class out.
storageClasses:
  graven:
    default: false
    reclaimPolicy: Delete
    volumeBindingMode: WaitForFirstConsumer
    mountOptions: [discard]
    parameters:
      csi.storage.k8s.io/fstype: ext4
      replicas: 3

# Limits that a claim can choose and change, by name, such as {slow: {iops: 500, bandwidth: 50MiB, burst: 10s}}.
# An absent key means no such limit. Needs Kubernetes 1.34.
volumeAttributesClasses: {}

snapshots:
  # Needs the definitions and the snapshot controller of kubernetes-csi/external-snapshotter.
  enabled: false
  # Snapshots of several claims at once. Needs the definitions of group snapshots, too.
  groups: false

changedBlocks:
  # Needs snapshots, and the definition of kubernetes-csi/external-snapshot-metadata.
  enabled: false
  # The authority, in PEM, of your own Secret graven-changed-blocks. Without it, the chart creates that Secret.
  caCert: ""

capacity:
  # Lets the scheduler hold back pods whose new claims have no room.
  enabled: false
