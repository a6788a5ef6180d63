{{- if (.Values.shares).enabled }}
{{- $shares := .Values.shares }}
# The NFS server of a claim with ReadWriteMany. The controller adds the claim's volume as export.
apiVersion: v1
kind: PodTemplate
metadata: {name: graven-share, namespace: {{ quote .Release.Namespace }}}
template:
  spec:
    priorityClassName: system-cluster-critical
    terminationGracePeriodSeconds: 90
    automountServiceAccountToken: false
    enableServiceLinks: false
    securityContext: {runAsUser: 0, runAsGroup: 0}
    imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
    nodeSelector: {{ toJson ($shares.nodeSelector | default dict) }}
    tolerations: {{ toJson ($shares.tolerations | default list) }}
    containers:
      - name: ganesha
        image: {{ include "graven.image" . }}
        resources: {{ toJson ($shares.resources | default dict) }}
        securityContext: {capabilities: {add: [DAC_READ_SEARCH, SYS_RESOURCE]}} # it opens files by their handles
        command:
          - sh
          - -ec
          # The records of its clients move with the volume, so the next server lets them reclaim their locks.
          # An export without access hides that folder, or a pod that empties the share would delete them.
          - |
            mkdir -p /export/.graven-nfs
            printf %s "$CONFIGURATION" >/tmp/ganesha.conf
            exec ganesha.nfsd -F -L STDOUT -f /tmp/ganesha.conf -p /tmp/ganesha.pid
        env:
          - name: CONFIGURATION
            value: |
              NFS_CORE_PARAM { Protocols = 4; Enable_UDP = false; Enable_NLM = false; Enable_RQUOTA = false; }
              NFSv4 {
                Minor_Versions = 1, 2; Lease_Lifetime = 45; Grace_Period = 60; Only_Numeric_Owners = true;
                RecoveryBackend = fs; RecoveryRoot = "/export/.graven-nfs";
              }
              NFS_KRB5 { Active_krb5 = false; }
              EXPORT {
                Export_Id = 1; Path = /export; Pseudo = /share; Filesystem_Id = 1.1; SecType = sys; Squash = None;
                FSAL { Name = VFS; }
                CLIENT { Clients = {{ $shares.clients | default (list "*") | join ", " }}; Access_Type = RW; }
              }
              EXPORT {
                Export_Id = 2; Path = "/export/.graven-nfs"; Pseudo = "/share/.graven-nfs"; Access_Type = None;
                FSAL { Name = VFS; }
              }
        # A drain evicts the node's clients together with the server, and they can't end without one. So the server goes
        # on for a minute while it has connections: 0801 is its port, and 01 their state.
        lifecycle:
          preStop:
            exec:
              command:
                - sh
                - -c
                - for i in $(seq 30); do grep -qs ':0801 [0-9A-F:]* 01 ' /proc/net/tcp* || break; sleep 2; done
        ports: [{name: nfs, containerPort: 2049}]
        startupProbe: {tcpSocket: {port: nfs}, periodSeconds: 2, timeoutSeconds: 10, failureThreshold: 300}
        volumeMounts: [{name: export, mountPath: /export}]
    volumes: [{name: export, emptyDir: {}}]
{{- end }}
