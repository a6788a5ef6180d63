{{- if (.Values.cluster).enabled }}
{{- $cluster := .Values.cluster }}
{{- $namespace := quote .Release.Namespace }}
{{- $folder := required "cluster.folder is missing: upgrade with --reset-then-reuse-values" $cluster.folder }}
{{- /* The subfolders of a node's folder, and where the package has them. */}}
{{- $places := dict "settings" "/etc/graven" "agent" "/var/lib/graven" "etcd" "/var/lib/graven-etcd" "manager" "/var/lib/graven-manager" "server" "/var/lib/graven-server" "logs" "/var/log/graven" "units" "/etc/systemd/system" }}
# The hosts of the cluster. Nothing here deletes their folders, so the next installation finds them.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: graven-host, namespace: {{ $namespace }}}
spec:
  selector: {matchLabels: {app: graven-host}}
  updateStrategy: {rollingUpdate: {maxUnavailable: 1}}
  template:
    metadata:
      labels: {app: graven-host}
    spec:
      serviceAccountName: graven-host
      priorityClassName: system-node-critical
      enableServiceLinks: false
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet # a target or a destination may be a Service
      shareProcessNamespace: true # the pause process reaps orphans
      # A deleted pod keeps serving until one host may go down.
      terminationGracePeriodSeconds: 604800
      securityContext: {runAsUser: 0, runAsGroup: 0}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector:
        {{- range $key, $value := $cluster.nodeSelector }}
        {{ quote $key }}: {{ quote $value }}
        {{- end }}
      tolerations: {{ toJson $cluster.tolerations }}
      containers:
        - name: graven
          image: {{ include "graven.image" . }}
          resources: {{ toJson $cluster.resources }}
          securityContext: {privileged: true} # for the folders under SELinux, and PR_SET_IO_FLUSHER
          args:
            - csi
            - host
            - --pod=$(POD_NAME)
            - {{ print "--secret=" .Values.secret | quote }}
            - {{ print "--targets-secret=" $cluster.secrets.targets | quote }}
            - {{ print "--master-keys-secret=" $cluster.secrets.masterKeys | quote }}
            - {{ print "--notifications-secret=" $cluster.secrets.notifications | quote }}
            - --forget-after={{ $cluster.forgetAfter }}
            {{- if ne (dig "keepFree" 20 $cluster | int) 20 }}
            - --keep-free={{ $cluster.keepFree }}
            {{- end }}
            - --thin={{ $cluster.thin }}
            {{- if $cluster.nvme }}
            - --nvme
            {{- end }}
            {{- with $cluster.poolSize }}
            - {{ print "--pool-size=" . | quote }}
            {{- end }}
            {{- with $cluster.network }}
            - {{ print "--network=" . | quote }}
            {{- end }}
            {{- with $cluster.disksBelow }}
            - {{ print "--disks-below=" (clean .) | quote }}
            {{- end }}
          env: [{name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]
          # A pod stays ready once it has served, since a DaemonSet replaces all pods at once that are not ready.
          startupProbe: {exec: {command: [test, -e, /tmp/serving]}, periodSeconds: 5, timeoutSeconds: 10, failureThreshold: 100000000}
          volumeMounts:
            {{- range $name, $path := $places }}
            - {name: {{ $name }}, mountPath: {{ $path }}}
            {{- end }}
            {{- with $cluster.disksBelow }}
            - {name: disks, mountPath: {{ clean . | quote }}, mountPropagation: HostToContainer}
            {{- end }}
      volumes:
        {{- range $name, $_ := $places }}
        - {name: {{ $name }}, hostPath: {path: {{ print $folder "/" $name | clean | quote }}, type: DirectoryOrCreate}}
        {{- end }}
        {{- with $cluster.disksBelow }}
        - {name: disks, hostPath: {path: {{ clean . | quote }}, type: DirectoryOrCreate}}
        {{- end }}
---
# Each host creates such a pod on its node. A drain has to evict it, which the disruption budget graven-guard allows
# only while one host may go down. A host also tries the next image in such a pod before it stops.
apiVersion: v1
kind: PodTemplate
metadata: {name: graven-node-guard, namespace: {{ $namespace }}}
template:
  metadata:
    labels: {app: graven-guard}
  spec:
    priorityClassName: system-node-critical
    automountServiceAccountToken: false
    enableServiceLinks: false
    hostNetwork: true # it needs no address
    terminationGracePeriodSeconds: 1
    securityContext: {runAsNonRoot: true, runAsUser: 64000, runAsGroup: 64000, seccompProfile: {type: RuntimeDefault}}
    imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
    # A guard gets its node without the scheduler. Karpenter would not wait for one that tolerates its NoSchedule taint.
    # No taint may delete a guard, least of all that of an unreachable node.
    tolerations: [{operator: Exists, effect: NoExecute}]
    containers:
      - name: guard
        image: {{ include "graven.image" . }}
        command: [sleep, infinity]
        {{- include "graven.unprivileged" . | nindent 8 }}
---
# The API and the dashboard, on the members of etcd.
apiVersion: v1
kind: Service
metadata: {name: graven, namespace: {{ $namespace }}}
spec:
  selector: {app: graven-host, graven.io/api: "true"}
  ports: [{name: https, port: 7070}]
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: graven-host, namespace: {{ $namespace }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: graven-host}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
  - {apiGroups: [""], resources: [persistentvolumes], verbs: [list]} # no cluster is created beside volumes
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: graven-host}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: graven-host}
subjects: [{kind: ServiceAccount, name: graven-host, namespace: {{ $namespace }}}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: graven-host, namespace: {{ $namespace }}}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [get, list, create, patch, delete]}
  - {apiGroups: [""], resources: [namespaces], verbs: [get]} # only its own
  - {apiGroups: [""], resources: [events], verbs: [create, patch, delete]}
  - {apiGroups: [""], resources: [podtemplates], resourceNames: [graven-node-guard], verbs: [get]}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [graven-given-up], verbs: [get, create, patch]}
  # kubelet renews no token of a deleted pod, which may have to wait for days.
  - {apiGroups: [""], resources: [serviceaccounts/token], resourceNames: [graven-host], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [graven-invitations, {{ quote .Values.secret }}], verbs: [get, create, patch]}
  - {apiGroups: [""], resources: [secrets], resourceNames: {{ values $cluster.secrets | sortAlpha | toJson }}, verbs: [get]}
  - {apiGroups: [apps], resources: [daemonsets], resourceNames: [graven-host], verbs: [get]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], resourceNames: [graven-guard], verbs: [get, create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: graven-host, namespace: {{ $namespace }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: graven-host}
subjects: [{kind: ServiceAccount, name: graven-host, namespace: {{ $namespace }}}]
{{- end }}
