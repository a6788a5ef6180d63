# It writes to all of its volumes until a write fails.
apiVersion: v1
kind: Pod
metadata: {name: app}
spec:
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  securityContext: {runAsUser: 0, runAsGroup: 0}
  containers:
    - name: app
      image: localhost/graven:test
      command:
        - bash
        - -ec
        - while sleep 2; do for to in /ext4/load /xfs/load /raw; do dd if=/dev/urandom of=$to bs=64k seek=256 count=1 conv=fsync status=none; done; done
      volumeMounts: [{name: ext4, mountPath: /ext4}, {name: xfs, mountPath: /xfs}]
      volumeDevices: [{name: raw, devicePath: /raw}]
  volumes:
    - {name: ext4, persistentVolumeClaim: {claimName: ext4}}
    - {name: xfs, persistentVolumeClaim: {claimName: xfs}}
    - {name: raw, persistentVolumeClaim: {claimName: raw}}
