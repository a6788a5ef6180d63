{{- if (.Values.shares).enabled }}
{{- $shares := .Values.shares }}
{{- /* With an entry that it can't parse, Ganesha admits no client at all. */}}
{{- $clients := list }}
{{- $octet := "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])" }}
{{- $v4 := printf "^(%s[.]){3}%s(/(3[0-2]|[12]?[0-9]))?$" $octet $octet }}
{{- $v6 := printf "^([0-9a-fA-F]{0,4}:){2,6}(([0-9a-fA-F]{0,4}:)?[0-9a-fA-F]{0,4}|(%s[.]){3}%s)(/[1-9][0-9]?|/128)?$" $octet $octet }}
{{- /* An IPv6 address has eight groups, or six and a dotted end, or one gap. */}}
{{- $groups := "^(([^:]+:){7}[^:./]+|([^:]+:){6}[^:]+[.][^:]+|([^:]+(:[^:]+)*)?::([^:/]+(:[^:/]+)*)?)(/[0-9]+)?$" }}
{{- range $shares.clients }}
{{- if not (or (regexMatch $v4 .) (and (regexMatch $v6 .) (regexMatch $groups .))) }}
{{- fail (printf "shares.clients has %q: give addresses or networks, such as 10.0.0.0/24; the NFS server takes IPv6 prefixes only from 1 to 99" .) }}
{{- end }}
{{- $clients = append $clients (trimSuffix "/128" .) }}
{{- end }}
# A node that shuts down stops its critical pods last, and all at once. A server has to write its files before the
# gateways stop, so it has the highest priority that is not critical.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: graven-share}
value: 1000000000
description: The NFS servers of Graven's shares
---
# The NFS server of a claim with ReadWriteMany. The controller adds the claim's volume as export.
apiVersion: v1
kind: PodTemplate
metadata: {name: graven-share, namespace: {{ quote .Release.Namespace }}}
template:
  spec:
    priorityClassName: graven-share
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
          #
          # Ganesha 4.3 names a record ADDRESS-(LENGTH:CLIENT), and refuses a client that returns from another address.
          # But most network plugins give a node another address when the server runs on that node. Later versions have
          # RecoverySkipIp, which omits the address. Here a copy of the library does so: its format prints no character
          # of the address. The loop renames the records of earlier servers, also those in v4old, which Ganesha would
          # forget if it were restarted repeatedly within its grace period.
          #
          # The controller lists the nodes that have the claim attached in the pod's annotation. Ganesha reads its exports
          # again on SIGHUP.
          - |
            mkdir -p /export/.graven-nfs/v4recov/node0 /tmp/lib
            cd /export/.graven-nfs
            for record in v4old/node0/*\(* v4recov/node0/*\(*; do
              renamed="v4recov/node0/(${record#*\(}"
              if [ -d "$record" ] && [ "$record" != "$renamed" ]; then
                cp -aT "$record" "$renamed"
                rm -r "$record"
              fi
            done
            cd /usr/lib/ganesha
            for library in libganesha_nfsd.so.*; do
              LC_ALL=C sed 's/%s-(%s:%s)/%.s(%s:%s)/g' "$library" >"/tmp/lib/$library"
            done
            if ! grep -qF '%.s(%s:%s)' /tmp/lib/*; then
              echo "the image has an unknown Ganesha, whose clients could lose their locks: use the chart's release" >&2
              exit 1
            fi
            until [ -s /run/share/clients ]; do sleep 1; done
            configure() {
              clients=$(cat /run/share/clients)
              printf %s "$CONFIGURATION" | sed "s/NODES/$clients/" >/tmp/ganesha.next
              mv /tmp/ganesha.next /tmp/ganesha.conf
            }
            configure
            while sleep 1; do
              if [ -s /tmp/ganesha.pid ] && [ -s /run/share/clients ] && [ "$(cat /run/share/clients)" != "$clients" ]; then
                configure
                kill -HUP "$(cat /tmp/ganesha.pid)"
              fi
            done &
            LD_LIBRARY_PATH=/tmp/lib exec ganesha.nfsd -F -L STDOUT -f /tmp/ganesha.conf -p /tmp/ganesha.pid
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
                CLIENT { Clients = {{ prepend $clients "NODES" | join ", " }}; Access_Type = RW; }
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
        volumeMounts: [{name: export, mountPath: /export}, {name: clients, mountPath: /run/share}]
    volumes:
      - {name: export, emptyDir: {}}
      - name: clients
        downwardAPI: {items: [{path: clients, fieldRef: {fieldPath: "metadata.annotations['graven.io/clients']"}}]}
{{- if semverCompare ">=1.30-0" .Capabilities.KubeVersion.Version }}
---
# kubelet mounts a pod's inline volume from the node's address, which a server admits. A server has many names and
# addresses, so the rule goes by the paths that lead to its export. A server with a slash could hide such a path.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: graven-share}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  validations:
    - expression: >-
        !has(object.spec.volumes) || object.spec.volumes.all(v, !has(v.nfs) ||
        v.nfs.server in {{ toJson ($shares.otherServers | default list) }} ||
        !(v.nfs.server.contains("/") || v.nfs.path.matches("^[/.]*(share(/|$)|$)")))
      message: >-
        an inline nfs volume with the path / or /share could mount another claim's files: use a claim, or have an admin
        add the NFS server to shares.otherServers of Graven's chart
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: graven-share}
spec: {policyName: graven-share, validationActions: [Deny]}
{{- end }}
{{- if ne (toString $shares.networkPolicy) "false" }}
---
# Keeps pods from the servers. For each share, the controller adds a policy that admits its nodes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: graven-share, namespace: {{ quote .Release.Namespace }}}
spec:
  podSelector: {matchLabels: {app: graven-share}}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 2049}]
      from:
        # OpenShift's name for the nodes' own network. It has no pods.
        - namespaceSelector: {matchLabels: {policy-group.network.openshift.io/host-network: ""}}
        {{- range $shares.clients }}
        {{- /* Kubernetes takes no IPv4 address in the form of IPv6. */}}
        {{- $address := regexReplaceAll "^::ffff:([0-9]+[.][0-9.]+)(/128)?$" . "${1}" }}
        {{- $length := contains ":" $address | ternary "/128" "/32" }}
        - ipBlock: {cidr: "{{ $address }}{{ if not (contains "/" $address) }}{{ $length }}{{ end }}"}
        {{- end }}
{{- if .Capabilities.APIVersions.Has "cilium.io/v2/CiliumNetworkPolicy" }}
---
# With Cilium, an ipBlock matches no node.
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata: {name: graven-share, namespace: {{ quote .Release.Namespace }}}
spec:
  endpointSelector: {matchLabels: {app: graven-share}}
  ingress: [{fromEntities: [host, remote-node], toPorts: [{ports: [{port: "2049", protocol: TCP}]}]}]
{{- end }}
{{- end }}
{{- end }}
