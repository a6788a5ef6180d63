# It needs the cluster's snapshot controller and its definitions (kubernetes-csi/external-snapshotter).
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata: {name: graven}
driver: csi.graven.io
deletionPolicy: Delete
