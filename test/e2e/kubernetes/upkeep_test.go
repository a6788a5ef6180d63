package kubernetes

import (
	"strings"
	"testing"
)

const (
	drain = "kubectl drain --ignore-daemonsets --delete-emptydir-data --timeout 10m "
	// hostPods prints the image of each host's pod by node, and marks those that are deleted.
	hostPods = `kubectl -n graven get pods -l app=graven-host -o json | jq -r '.items | sort_by(.spec.nodeName) |
		map((.spec.containers[0].image | sub(".*:"; "")) +
			if .metadata.deletionTimestamp then "!" else "" end) | join(" ")'`
)

// Upgrades and drains take one host at a time, and only while the cluster can do without it. Nodes come and go.
func TestKubeletUpkeep(t *testing.T) {
	c := startInside(t)
	for _, n := range c.nodes {
		n.Run("mkdir -p /var/disks/a /mnt/graven/unmounted; mount --mkdir --bind /var/disks/a /mnt/graven/a")
	}
	const values = "--wait --set cluster.poolSize=1GiB,cluster.disksBelow=/mnt/graven,cluster.forgetAfter=20s"
	c.Run(strings.Replace(c.Blocks(insidePage, "Install")[0], "--wait", values, 1))
	c.awaitHealthy("n1 n2 n3")
	c.Run(graven + "master-key create")
	check := c.store()

	c.Step("a new disk")
	c.nodes["n2"].Run("mkdir /var/disks/b; mount --mkdir --bind /var/disks/b /mnt/graven/b")
	c.Await("/mnt/graven/a /mnt/graven/b", graven+"daemon show n2 -o json | jq -r '[.disks[].dir] | join(\" \")'")
	c.awaitHealthy("n1 n2 n3")

	c.Step("a replaced disk")
	const working = graven + "daemon show n2 -o json | jq -er '.disks[1] | select(.error | not).disk_id'"
	former := c.Run(working)
	c.nodes["n2"].CutPower()
	c.Run("rm -r n2/var/disks/b; mkdir n2/var/disks/b")
	c.nodes["n2"].Start()
	c.Await(`\S+`, working+" | grep -v "+former)
	c.awaitHealthy("n1 n2 n3")
	check()

	c.Step("values that would stop the cluster")
	c.wantRefused(upgradeInside+" --set cluster.folder=/srv", "keep that value")
	c.wantRefused(upgradeInside+" --set cluster.nodeSelector.disk=ssd", "lacks the label disk=ssd")
	c.wantRefused("helm upgrade graven $chart -n graven --set image=$image,sidecars.prefix=$sidecars", "would stop")

	c.Step("a node loses its label")
	c.Run("kubectl label node n3 graven.io/storage-")
	c.awaitEvent("n1", "node n3 has no pod", "label")
	c.Want(".*kubectl get pods.*", graven+"status || true")
	c.Run("kubectl label node n3 graven.io/storage=true")
	c.awaitHealthy("n1 n2 n3")

	c.Step("an upgrade waits")
	c.Run(graven + "cluster maintenance n3")
	c.wantGuarded("n1")
	c.Run("kubectl -n graven delete --wait=false pod " + c.podOn("graven", "graven-host", "n2"))
	c.awaitEvent("n2", "may not go down now", "n3 is in maintenance")
	c.Run(upgradeInside + " --set image=$image-next")
	c.Want("up", graven+"daemon show n2 -o json | jq -r .state")
	c.Want("test test! test", hostPods)
	c.Run(graven + "cluster maintenance n3 --end")
	c.Await("test-next test-next test-next", "("+hostPods+") | tee -a rollout")
	c.Want("", "! grep '!.*!' rollout")
	c.awaitHealthy("n1 n2 n3")
	c.Setenv("image", "localhost/graven:test-next")
	c.followOn(insidePage, "Upgrade")
	check()

	c.Step("a node with another cluster's data")
	n4 := c.startNode("n4")
	n4.Run("mkdir -p /var/disks/a; mount --mkdir --bind /var/disks/a /mnt/graven/a")
	c.Run(`graven ca init --dir n4/var/lib/graven-kubernetes/settings/authority`)
	c.Setenv("node", "n4")
	c.followOn(insidePage, "Add a node")
	c.awaitEvent("n4", "has data of a host that has left, or of another cluster")

	c.Step("a node with a copy of another's folder")
	n4.CutPower()
	c.nodes["n3"].CutPower()
	c.Run("rm -r n4/var/lib/graven-kubernetes; cp -a n3/var/lib/graven-kubernetes n4/var/lib/")
	n4.Start()
	c.awaitEvent("n4", "a copy of that host's folder", "the host is on node n3")
	c.nodes["n3"].Start()
	n4.CutPower()
	c.Run("rm -r n4/var/lib/graven-kubernetes")
	n4.Start()
	c.awaitHealthy("n1 n2 n3 n4")

	c.Step("the upgrade of a node pool")
	c.Run("kubectl cordon n1 n2 n3; " + drain + "n3")
	c.wantGuarded("n2")
	c.Await("n3", graven+"status -o json | jq -r '.in_maintenance[].daemon_id'")
	c.nodes["n3"].CutPower()
	c.Run("kubectl delete node n3")
	c.wantGuarded("n2")
	c.awaitHealthy("n1 n2 n4")
	c.Run(drain + "n2")
	c.wantGuarded("n1")
	c.Run("kubectl uncordon n1 n2")
	c.awaitHealthy("n1 n2 n4")
	check()

	c.Step("a node loses its folder")
	c.nodes["n2"].CutPower()
	c.Run("rm -r n2/var/lib/graven-kubernetes")
	c.nodes["n2"].Start()
	c.Await("n2-2", graven+`cluster ls -o json | jq -r '.items[] | select(.name == "n2").daemon_id'`)
	c.awaitHealthy("n1 n2 n4")
	check()
}

// wantGuarded waits until the budget allows no eviction, and tries to evict a node's guard.
func (c inside) wantGuarded(node string) {
	c.T.Helper()
	c.await("0", "pdb -n graven graven-guard", ".status.disruptionsAllowed")
	guard := c.podOn("graven", "graven-guard", node)
	c.await("true", "pod -n graven "+guard, ".status.containerStatuses[0].ready")
	c.wantRefused(`echo '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "`+guard+`"}}' |
		kubectl create -f - --raw /api/v1/namespaces/graven/pods/`+guard+`/eviction`, "disruption budget")
}
