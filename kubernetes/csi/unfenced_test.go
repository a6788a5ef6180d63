package csi

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/gravenio/graven/kubernetes/internal/kubetest"
	"github.com/gravenio/graven/openapi"
)

func TestNodeWithUnfencedStorageStaysInService(t *testing.T) {
	t.Parallel()
	idle := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, "{}")
	}))
	defer idle.Close()
	api, err := openapi.NewClientWithResponses(idle.URL)
	if err != nil {
		t.Fatal(err)
	}

	const claimed, ofNode = "persistentVolumeClaim: {claimName: p-v}", "hostPath: {path: /mnt}"
	const (
		onOne   = "{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n1]}]}"
		onOther = "{matchFields: [{key: metadata.name, operator: In, values: [n0]}]}"
		onTwo   = "{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n0, n1]}]}"
		onAll   = "{matchExpressions: [{key: kubernetes.io/os, operator: In, values: [linux]}]}"

		tolerant = "spec: {tolerations: [{key: " + outOfService + ", operator: Exists}, " +
			"{key: node.kubernetes.io/unreachable, operator: Exists"
	)
	local := func(terms string) string {
		return "local: {}, nodeAffinity: {required: {nodeSelectorTerms: [" + terms + "]}}"
	}
	for _, c := range []struct {
		name, volume, pv, pod string
		marked                bool
	}{
		{name: "Graven's claim", volume: claimed, pv: "csi: {driver: " + Name + "}", marked: true},
		{name: "a secret", volume: "secret: {}", marked: true},
		{name: "a local disk", volume: claimed, pv: local(onOne), marked: true},
		{name: "a local disk by the node's name", volume: claimed, pv: local(onOther), marked: true},
		{name: "a local folder of two nodes", volume: claimed, pv: local(onTwo)},
		{name: "a local folder with two terms", volume: claimed, pv: local(onOne + ", " + onOther)},
		{name: "a local folder of all nodes", volume: claimed, pv: local(onAll)},
		{name: "a pod that tolerates both taints", volume: ofNode, pod: tolerant + "}]}", marked: true},
		{name: "a pod that the other taint evicts", volume: ofNode, pod: tolerant + ", tolerationSeconds: 300}]}"},
		{name: "NFS", volume: "nfs: {server: s}"},
		{name: "a kind of the future", volume: "unheardOf: {}"},
		{name: "a claim of NFS", volume: claimed, pv: "nfs: {server: s}"},
		{name: "a driver that attaches nothing", volume: claimed, pv: "csi: {driver: smb}"},
		{name: "an inline driver", volume: "csi: {driver: smb}"},
		{name: "an ephemeral claim", volume: "ephemeral: {}", pv: "csi: {driver: smb}"},
		{name: "a folder that the node may have mounted", volume: ofNode},
		{name: "read-only", volume: "nfs: {readOnly: true}", marked: true},
		{
			name: "mounted read-only", volume: "nfs: {}", marked: true,
			pod: "spec: {containers: [{volumeMounts: [{name: v, readOnly: true}]}]}",
		},
		{name: "a device", volume: "iscsi: {}", pod: "spec: {containers: [{volumeDevices: [{name: v}]}]}"},
		{name: "an ended pod", volume: "nfs: {}", pod: "status: {phase: Succeeded}", marked: true},
		{name: "a DaemonSet", volume: ofNode, pod: "metadata: {ownerReferences: [{kind: DaemonSet}]}", marked: true},
		{name: "a pod that stays", volume: ofNode, pod: "spec: {tolerations: [{operator: Exists}]}", marked: true},
		{
			name: "a pod that stays for a while", volume: ofNode,
			pod: "spec: {tolerations: [{operator: Exists, tolerationSeconds: 9}]}",
		},
	} {
		k := kubetest.New(t)
		k.Set("nodes/n0", "spec: {}")
		k.Set("nodes/n1", `{metadata: {annotations: {csi.volume.kubernetes.io/nodeid: '{"`+Name+`":"host/h1"}'}},
  status: {conditions: [{type: Ready, status: Unknown}], volumesAttached: [{name: "kubernetes.io/csi/`+Name+`^v"}]}}`)
		k.Set("pods/p", "{metadata: {namespace: graven}, spec: {containers: [{volumeMounts: [{name: v}]}], "+
			"volumes: [{name: v, "+c.volume+"}]}}")
		k.Set("pods/p", c.pod)
		k.Set("persistentvolumeclaims/p-v", "spec: {volumeName: pv}")
		k.Set("persistentvolumes/pv", "spec: {"+c.pv+"}")
		l := LostNodes{
			Controller: &Controller{API: api}, Kubernetes: k.URL, HTTP: k.HTTP, Token: k.Token,
			Logger: slog.New(slog.DiscardHandler),
		}
		err := l.Look(t.Context(), time.Now())
		if marked := k.Field("nodes/n1", "spec", "taints") != nil; err != nil || marked != c.marked {
			t.Errorf("%s: the node is marked: %t, want %t; error: %v", c.name, marked, c.marked, err)
		}
	}
}
