# Gateways and disks are services of the hosts, so these pods can be replaced at any time.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: graven-csi-node, namespace: graven}
spec:
  selector: {matchLabels: {app: graven-csi-node}}
  template:
    metadata: {labels: {app: graven-csi-node}}
    spec:
      priorityClassName: system-node-critical
      automountServiceAccountToken: false
      enableServiceLinks: false
      hostNetwork: true # for the host's name
      hostPID: true
      securityContext: {runAsUser: 0, runAsGroup: 0}
      tolerations: [{operator: Exists}]
      containers:
        - name: graven
          image: GRAVEN_IMAGE
          args: [csi, node, --in-container]
          resources: {requests: {cpu: 10m, memory: 64Mi}}
          securityContext: {privileged: true}
          volumeMounts:
            - {name: socket, mountPath: /csi}
            - {name: dev, mountPath: /dev}
            - {name: kubelet, mountPath: /var/lib/kubelet, mountPropagation: Bidirectional}
        - name: registrar
          image: SIDECARS/csi-node-driver-registrar:v2.18.0
          args: [--csi-address=/csi/csi.sock, --kubelet-registration-path=/var/lib/kubelet/plugins/csi.graven.io/csi.sock]
          volumeMounts: [{name: socket, mountPath: /csi}, {name: registration, mountPath: /registration}]
      volumes:
        - {name: socket, hostPath: {path: /var/lib/kubelet/plugins/csi.graven.io, type: DirectoryOrCreate}}
        - {name: registration, hostPath: {path: /var/lib/kubelet/plugins_registry, type: Directory}}
        - {name: kubelet, hostPath: {path: /var/lib/kubelet, type: Directory}}
        - {name: dev, hostPath: {path: /dev, type: Directory}}
