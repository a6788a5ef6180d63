# Lets backup programs ask which blocks differ between two snapshots. It needs the definition of SnapshotMetadataService
# (kubernetes-csi/external-snapshot-metadata), and the container in changed-blocks-patch.yaml.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: graven-changed-blocks}
rules:
  - {apiGroups: [cbt.storage.k8s.io], resources: [snapshotmetadataservices], resourceNames: [csi.graven.io], verbs: [get]}
  - {apiGroups: [authentication.k8s.io], resources: [tokenreviews], verbs: [create]}
  - {apiGroups: [authorization.k8s.io], resources: [subjectaccessreviews], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: graven-changed-blocks}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: graven-changed-blocks}
subjects: [{kind: ServiceAccount, name: graven-csi-controller, namespace: graven}]
---
apiVersion: v1
kind: Service
metadata: {name: changed-blocks, namespace: graven}
spec:
  selector: {app: graven-csi-controller}
  ports: [{name: grpc, port: 50051}]
---
apiVersion: cbt.storage.k8s.io/v1beta1
kind: SnapshotMetadataService
metadata: {name: csi.graven.io}
spec: {address: "changed-blocks.graven.svc:50051", audience: csi.graven.io, caCert: CA_CERT}
