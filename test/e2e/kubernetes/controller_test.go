package kubernetes

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/subprocess"
)

// The manual's commands install a controller that serves claims under real sidecars. The nodes are
// only objects, and the test runs their gateways.
func TestController(t *testing.T) {
	c := startCluster(t)
	c.addNode("node-1")

	c.Step("install")
	c.follow("Install the driver")
	c.passPulls()
	stop := c.runController()
	db := c.volume("data-db-0")
	c.awaitAttached(db.Name, "node-1")
	first := c.serve(db.Name, "node-1")
	c.Run(first.io("write -P 1 0 1M"))
	stop()

	c.Step("options")
	c.installSnapshots()
	for _, heading := range []string{"Take snapshots", "Take snapshots of several claims", "Publish the capacity"} {
		c.follow(heading)
	}
	c.Run(upgrade + " --set controller.lostAfter=1s,storageClasses.now.volumeBindingMode=Immediate,storageClasses.now.parameters.copies=3")
	stop = c.runController()
	c.await(`[1-9]\S+`, "-n graven csistoragecapacities", ".items[*].capacity")

	c.Step("expand")
	c.Run(`kubectl patch pvc data-db-0 -p '{"spec": {"resources": {"requests": {"storage": "11Gi"}}}}'`)
	c.await("11Gi", "pv "+db.Name, ".spec.capacity.storage")
	if size := c.volume("data-db-0").SizeBytes; size != 11<<30 {
		t.Errorf("the expanded volume has %d bytes", size)
	}

	c.Step("limit")
	c.Run(upgrade + " --set volumeAttributesClasses.slow.iops=500")
	c.Run(`kubectl patch pvc data-db-0 -p '{"spec": {"volumeAttributesClassName": "slow"}}'`)
	c.await("slow", "pvc data-db-0", ".status.currentVolumeAttributesClassName")
	if limits := c.volume("data-db-0").Limits; limits.IOPS != 500 {
		t.Errorf("the limited volume has %+v", limits)
	}

	c.Step("snapshot, restore and clone")
	source := c.snapshot("data-db-0")
	c.Run(first.io("write -P 2 0 1M"))
	c.claim("restored", "11Gi", "storageClassName: now, "+source)
	c.claim("cloned", "11Gi", "storageClassName: now, dataSource: {kind: PersistentVolumeClaim, name: data-db-0}")
	for claim, pattern := range map[string]int{"restored": 1, "cloned": 2} {
		g := c.serve(c.volume(claim).Name, claim)
		c.Run(g.io(fmt.Sprint("read -P ", pattern, " 0 1M")))
		g.stop(c)
	}
	c.apply(`{apiVersion: groupsnapshot.storage.k8s.io/v1, kind: VolumeGroupSnapshot, metadata: {name: all},
  spec: {volumeGroupSnapshotClassName: graven, source: {selector: {matchLabels: {app: db}}}}}`)
	c.await("true", "volumegroupsnapshot all", ".status.readyToUse")
	c.await("true true true true", "volumesnapshots", ".items[*].status.readyToUse")

	c.Step("lose a node")
	c.addNode("node-2")
	c.Check(first.Signal(syscall.SIGSTOP))
	c.setReady("node-1", "Unknown")
	c.awaitAttached(db.Name, "node-2")
	c.Check(first.Signal(syscall.SIGCONT))
	if out, err := c.Try(first.io("write -P 3 0 1M")); err == nil {
		t.Errorf("the lost node can write: %s", out)
	}
	second := c.serve(db.Name, "node-2")
	c.Run(second.io("read -P 2 0 1M"))
	second.stop(c)
	c.setReady("node-1", "True")
	c.await("", "node node-1", ".spec.taints")

	c.Step("delete")
	c.Run(`kubectl delete statefulset db; kubectl delete pod db-0 --force --ignore-not-found
		kubectl delete --timeout 5m volumegroupsnapshots --all; kubectl delete --timeout 5m volumesnapshots,pvc --all`)
	c.await("", "pv,volumesnapshotcontents", ".items[*].metadata.name")
	c.Await("0", "graven volume ls -o json | jq '.items | length'")
	stop()
}

// addNode creates what kubelet and the registrar would.
func (c cluster) addNode(name string) {
	c.apply(`apiVersion: v1
kind: Node
metadata:
  name: ` + name + `
  labels: {csi.graven.io/cluster: graven}
  annotations:
    volumes.kubernetes.io/controller-managed-attach-detach: "true"
    csi.volume.kubernetes.io/nodeid: '{"csi.graven.io": "host/` + name + `"}'
status: {capacity: {cpu: "8", memory: 8Gi, pods: "100"}}
---
{apiVersion: storage.k8s.io/v1, kind: CSINode, metadata: {name: ` + name + `},
  spec: {drivers: [{name: csi.graven.io, nodeID: host/` + name + `, topologyKeys: [csi.graven.io/cluster]}]}}`)
	c.setReady(name, "True")
}

func (c cluster) setReady(node, status string) {
	c.Run(`kubectl patch node ` + node + ` --subresource status -p '{"status": {"conditions": [{"type": "Ready", "status": "` + status + `"}]}}'`)
}

// awaitAttached waits until Kubernetes has attached a volume to only this node, and checks that Graven agrees.
func (c cluster) awaitAttached(volume, node string) {
	c.T.Helper()
	c.Await(node+" true", `kubectl get volumeattachments -o json | jq -r '.items[] | select(.spec.source.persistentVolumeName == "`+volume+`") | "\(.spec.nodeName) \(.status.attached)"'`)
	c.Want(node, "graven volume show -o json "+volume+" | jq -r '.hosts[].host'")
}

type gateway struct {
	*subprocess.Process
	uri string
}

func (c cluster) serve(volume, host string) gateway {
	c.T.Helper()
	g := gateway{c.Start("gateway-"+host, "graven volume serve "+volume+" --hostname "+host+" --socket "+host+".sock"), "nbd+unix:///" + volume + "?socket=" + host + ".sock"}
	c.Await(".*", g.io("read 0 4k"))
	return g
}

func (g gateway) io(command string) string {
	return "timeout 60 qemu-io -f raw -c '" + command + "' '" + g.uri + "'"
}

func (g gateway) stop(c cluster) {
	c.T.Helper()
	c.Check(g.Signal(syscall.SIGTERM))
	c.Check(g.Err())
}
