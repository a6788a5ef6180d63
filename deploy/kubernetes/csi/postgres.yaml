# An example: a database on a volume.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
        - name: postgres
          image: postgres:17
          env:
            - {name: PGDATA, value: /data/postgres}
            - {name: POSTGRES_PASSWORD, valueFrom: {secretKeyRef: {name: db, key: password}}}
          startupProbe: {exec: {command: [pg_isready, -h, 127.0.0.1]}, timeoutSeconds: 30, failureThreshold: 360}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {storageClassName: graven, accessModes: [ReadWriteOncePod], resources: {requests: {storage: 10Gi}}}
