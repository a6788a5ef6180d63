# For `kubectl patch`: adds the sidecar for changed blocks to the controller's Deployment.
spec:
  template:
    metadata: {annotations: {kubectl.kubernetes.io/default-container: graven}}
    spec:
      containers:
        - name: changed-blocks
          image: SIDECARS/csi-snapshot-metadata:v1.0.0
          args: [--csi-address=/csi/csi.sock, --timeout=2m, --port=50051, --tls-cert=/tls/tls.crt, --tls-key=/tls/tls.key]
          volumeMounts: [{name: socket, mountPath: /csi}, {name: changed-blocks, mountPath: /tls, readOnly: true}]
      volumes:
        - {name: changed-blocks, secret: {secretName: graven-changed-blocks, defaultMode: 0440}}
