# On each guest, a pod holds a lock, and appends numbers to a file until a write fails. It prints each synced number.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: client}
spec:
  selector: {matchLabels: {app: client}}
  template:
    metadata: {labels: {app: client}}
    spec:
      terminationGracePeriodSeconds: 1
      automountServiceAccountToken: false
      securityContext: {fsGroup: 64000}
      containers:
        - name: client
          image: localhost/graven:test
          command:
            - bash
            - -ec
            - |
              exec 9>"/share/$HOSTNAME.lock"
              flock 9
              for ((n = 1; ; n++)); do
                echo $n | dd of="/share/$HOSTNAME" oflag=append conv=notrunc,fsync status=none
                echo $n $EPOCHSECONDS
                sleep 3
              done
          volumeMounts: [{name: share, mountPath: /share}]
      volumes: [{name: share, persistentVolumeClaim: {claimName: files}}]
