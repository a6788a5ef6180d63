package kubernetes

import "testing"

// An upgrade to an image that does not run changes no pod. The nodes are only objects, so no image runs here.
func TestUpgradePullsFirst(t *testing.T) {
	c := startEtcd(t)
	c.startKubernetes(",-node-lifecycle-controller,-persistentvolume-attach-detach-controller")
	c.Run("helm install graven" + chart + " -n graven --create-namespace --set cluster.enabled=true" + required)
	const (
		running = "kubectl -n graven get deployments,daemonsets -o jsonpath='{..image}'"
		tried   = "kubectl -n graven get job graven-pull -o jsonpath='{..image}'"
	)
	before := c.Run(running)

	c.Run(upgrade + " --set controller.lostAfter=2m")
	c.wantRefused(tried, "NotFound")
	c.wantRefused(upgrade+" --timeout 3s --set image=graven:2,sidecars.resizer=csi-resizer:2", "pre-upgrade")
	c.Want("graven:2 localhost/csi-resizer:2", tried)
	c.Want("256Mi", "kubectl -n graven get job graven-pull -o jsonpath='{..requests.memory}'") // as one controller
	if after := c.Run(running); after != before {
		t.Errorf("the pods have the images %s, and had %s", after, before)
	}
}

// passPulls ends the pods of the Job graven-pull, as a kubelet would. An upgrade that adds a sidecar waits for that.
func (c cluster) passPulls() {
	c.Write("pulls", `while sleep 1; do
		for pod in $(kubectl -n graven get pods -l app=graven-pull --field-selector status.phase=Pending -o name); do
			kubectl -n graven patch "$pod" --subresource status -p '{"status": {"phase": "Succeeded"}}'
		done
	done`)
	c.Start("pulls", "bash pulls")
}
