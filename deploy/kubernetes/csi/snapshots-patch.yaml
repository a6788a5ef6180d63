# For `kubectl patch`: adds the sidecar for snapshots to the controller's Deployment. It fails without the definitions of
# kubernetes-csi/external-snapshotter.
spec:
  template:
    metadata: {annotations: {kubectl.kubernetes.io/default-container: graven}}
    spec:
      containers:
        - name: snapshotter
          image: SIDECARS/csi-snapshotter:v8.6.0
          args: [--csi-address=/csi/csi.sock, --leader-election, --timeout=2m]
          volumeMounts: [{name: socket, mountPath: /csi}]
