# Graven's image, with its tag. Required.
image: ""
# Such as [{name: my-registry}].
imagePullSecrets: []
# The Secret in the release's namespace that has the keys api, ca.crt, csi.crt and csi.key. A cluster inside
# Kubernetes writes it.
secret: graven-csi

cluster:
  # Runs the Graven cluster itself, on three or more nodes.
  enabled: false
  # The nodes that keep data. A node joins when it gets these labels.
  nodeSelector: {graven.io/storage: "true"}
  # With fewer tolerations, a taint would stop a host for as long as it lasts.
  tolerations: [{operator: Exists}]
  # Has all that a node keeps: settings, keys, etcd, the pool, and without disksBelow the copies of volumes.
  folder: /var/lib/graven-kubernetes
  # Each file system that is mounted directly below this folder becomes a store disk, such as /mnt/graven/disk1.
  disksBelow: ""
  # The percentage that stays free if the folder is on the file system of kubelet or of the images. kubelet evicts
  # pods below 15%.
  keepFree: 20
  # Of a node that joins, such as 32GiB. By default a quarter of the folder's free space, from 1 to 64 GiB.
  poolSize: ""
  # Only open logs take space in a thin pool.
  thin: false
  # Serves mapped volumes to other machines over NVMe/TCP, at port 4420 of each node. That data travels in clear text.
  nvme: false
  # The network for the cluster's traffic, such as 10.0.1.0/24. By default each node uses its InternalIP.
  network: ""
  # The host of a deleted node is given up when it has been down for this time, or for a minute after a drain; 0 for never.
  forgetAfter: 10m
  # Secrets in the release's namespace, with a file for each backup target, master key and destination. They may be absent.
  secrets: {targets: graven-targets, masterKeys: graven-master-keys, notifications: graven-notifications}
  resources: {requests: {cpu: 200m, memory: 256Mi}}

gateways:
  # Where the gateways run: host, as services of Graven's package, or pod. By default pod with cluster.enabled, else host.
  in: ""
  # Half of the limit is the gateways' memory budget.
  resources: {requests: {cpu: 100m, memory: 128Mi}, limits: {memory: 2Gi}}

shares:
  # Starts an NFS server for each claim of a file system with ReadWriteMany.
  enabled: true
  # A server admits the nodes that have its claim attached. These further networks or addresses may use every share,
  # such as [10.0.0.9] for a router that hides the nodes' addresses. A change restarts the running servers.
  clients: []
  # Also keeps pods from the servers by NetworkPolicies. Turn it off if the network plugin's policies can't admit nodes.
  networkPolicy: true
  # A pod with an inline nfs volume of the path / or /share is refused, because it could mount any share. These NFS
  # servers, written as in the pods, are not Graven's, and stay allowed.
  otherServers: []
  resources: {requests: {cpu: 50m, memory: 128Mi}}
  nodeSelector: {}
  tolerations: []

sidecars:
  # The prefix under which you pull the images of Kubernetes' SIG Storage. Required.
  prefix: ""
  provisioner: csi-provisioner:v6.4.1
  attacher: csi-attacher:v4.13.1
  resizer: csi-resizer:v2.3.1
  snapshotter: csi-snapshotter:v8.7.1
  snapshotController: snapshot-controller:v8.7.1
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
  # kubelet's --root-dir, as kubelet spells it. Some distributions have another one.
  kubeletDir: /var/lib/kubelet
  resources: {requests: {cpu: 10m, memory: 64Mi}}
  # Only these nodes can use volumes. An upgrade refuses to leave out a node that uses one, also by the tolerations.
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
      # Without failure-domain, the controller chooses zone if the agents have enough zones, and else host.
      replicas: 3

# Limits that a claim can choose and change, by name, such as {slow: {iops: 500, bandwidth: 50MiB, burst: 10s}}.
# An absent key means no such limit. Needs Kubernetes 1.34.
volumeAttributesClasses: {}

snapshots:
  # Needs the definitions and the snapshot controller of kubernetes-csi/external-snapshotter.
  # With cluster.enabled, snapshots are on whenever Kubernetes has these definitions.
  enabled: false
  # Whether the packaged chart installs the definitions and runs the controller. By default as cluster.enabled.
  # controller: false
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
