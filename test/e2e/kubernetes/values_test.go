package kubernetes

import (
	"strconv"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/lab"
)

// An installation of 0.12.0 is upgraded with its own values. No later value may take a pod from a node that needs it.
// The nodes are only objects.
func TestChartKeepsWhatNodesNeed(t *testing.T) {
	c := startEtcd(t)
	c.startKubernetes(",-node-lifecycle-controller,-persistentvolume-attach-detach-controller")
	c.addNode("node-1")
	c.addNode("node-2")
	c.Run(`git -C "$repository" archive 0a64091a:deploy/kubernetes csi | tar -x
		kubectl label node node-1 pool=a; kubectl label node node-2 pool=b graven.io/storage=true
		helm install graven csi -n graven --create-namespace --set cluster.enabled=true` + required)
	const classes = "kubectl get storageclasses -o jsonpath='{.items[*].parameters}'"
	before := c.Run(classes)
	c.Await("node-2", "kubectl -n graven get pods -l app=graven-host -o jsonpath='{.items[*].spec.nodeName}'")
	c.Run("helm upgrade graven" + chart + " -n graven --reuse-values")
	if after := c.Run(classes); after != before {
		t.Errorf("the class has %s after the upgrade, and had %s", after, before)
	}

	c.apply(`{apiVersion: storage.k8s.io/v1, kind: VolumeAttachment, metadata: {name: one},
  spec: {attacher: csi.graven.io, nodeName: node-2, source: {persistentVolumeName: pvc-1}}}
---
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: share, namespace: graven, labels: {app: graven-share}},
  spec: {replicas: 0, selector: {matchLabels: {a: b}},
    template: {metadata: {labels: {a: b}}, spec: {containers: [{name: a, image: localhost/graven}]}}}}`)
	for _, app := range []string{"graven-csi-node", "graven-host"} {
		c.Await(".*node-2.*", "kubectl -n graven get pods -l app="+app+" -o jsonpath='{.items[*].spec.nodeName}'")
	}
	c.Run("kubectl taint node node-2 team=db:NoExecute node.kubernetes.io/unschedulable:NoSchedule")
	const taint = ".*node-2.*team:NoExecute"
	for values, refusal := range map[string]string{
		`node.nodeSelector={"pool":"a"}`:  "node-2.*pool=a",
		`node.nodeSelector={"absent":""}`: "node-2.*absent=",
		`node.nodeSelector={"pool":"b"}`:  "",

		`node.tolerations=[]`:                                                taint,
		`node.tolerations=[{"key":"team","value":"web"}]`:                    taint,
		`node.tolerations=[{"key":"other","operator":"Exists"}]`:             taint,
		`node.tolerations=[{"operator":"Exists","effect":"NoSchedule"}]`:     taint,
		`node.tolerations=[{"operator":"Exists","tolerationSeconds":0}]`:     taint,
		`node.tolerations=[{"key":"team","value":"db"}]`:                     "",
		`node.tolerations=[{"operator":"Exists","effect":"NoExecute"}]`:      "",
		`cluster.tolerations=[]`:                                             "stop the host" + taint,
		`cluster.nodeSelector={"graven.io/storage":"true","pool":"another"}`: "stop the host.*node-2.*pool=another",

		`shares.enabled=false`: "pods use the share",
	} {
		if try := upgrade + " --dry-run=server --set-json '" + values + "'"; refusal == "" {
			c.Run(try)
		} else {
			c.wantRefused(try, refusal)
		}
	}

	c.Step("a node loses its label, and gets a taint")
	c.Run(upgrade + ` --set node.nodeSelector.pool=b --set-json 'node.tolerations=[{"key":"team","value":"db"}]'`)
	const wanted = ".status.desiredNumberScheduled"
	c.await("1", "-n graven daemonset graven-csi-node", wanted)
	c.Run(`kubectl label node node-1 csi.graven.io/cluster-
		kubectl taint node node-2 node.kubernetes.io/unschedulable- other:NoExecute; kubectl label node node-2 pool-`)
	c.await("0", "-n graven daemonset graven-csi-node", wanted)
	c.await("1", "-n graven daemonset graven-gateways", wanted)
}

func TestChartRefusesInlineMountsOfShares(t *testing.T) {
	c := startEtcd(t)
	c.startKubernetes(",-node-lifecycle-controller")
	c.Run("helm template" + chart + required + ",shares.otherServers={10.0.0.9} -n default -s templates/shares.yaml |" +
		" kubectl apply -f -")
	pod := func(volumes string) string {
		return `echo '{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {containers: [{name: a, image: a}],
			` + volumes + `}}' | sed '1i ---' | kubectl create --dry-run=server -f - 2>&1`
	}
	inline := func(source string) string { return pod("volumes: [{name: v, nfs: {" + source + "}}]") }
	const refusal = "shares.otherServers"
	c.Await("(?s).*"+refusal+".*", inline("server: 10.0.0.8, path: /share")+" || true")
	for _, path := range []string{"/", "/share/", "/share/a", "//share", "/../share", "/./"} {
		c.wantRefused(inline("server: 10.0.0.8, path: "+path), refusal)
	}
	c.wantRefused(inline(`server: "10.0.0.8:/share", path: /a`), refusal)

	c.Run(inline("server: 10.0.0.9, path: /share"))
	c.Run(inline("server: 10.0.0.8, path: /shared"))
	c.Run(pod("volumes: [{name: v, emptyDir: {}}]"))
	c.Run(pod("automountServiceAccountToken: false"))
}

// kubelet stops the pods below the system classes first, and GKE admits the others only with a quota.
func TestChartPriorities(t *testing.T) {
	l := lab.New(t)
	const lowestCritical = 2000000000
	render := "helm template" + chart + required + ",cluster.enabled=true"
	const classes = ` | sed -n 's/.*priorityClassName: //p' | sort -u | xargs`
	l.Want("system-node-critical", render+" -s templates/gateways.yaml"+classes)
	l.Want("graven-share", render+" -s templates/shares.yaml"+classes)
	priority, err := strconv.Atoi(l.Run(render + " -s templates/shares.yaml | sed -n 's/^value: //p'"))
	if err != nil || priority <= 0 || priority >= lowestCritical {
		t.Errorf("a share's server has the priority %d, want one between other pods and gateways: %v", priority, err)
	}
	for class := range strings.FieldsSeq(l.Run(render + classes)) {
		if strings.HasPrefix(class, "system-") {
			l.Want(".*kind: ResourceQuota.*values: .*"+class+".*", render+" -s templates/quota.yaml")
		}
	}
}

func TestChartForDistributions(t *testing.T) {
	l := lab.New(t)
	l.Run(`"$repository"/deploy/kubernetes/package chart.tgz; ln -s "$repository"/deploy/kubernetes/distributions .`)
	const usual = "/var/lib/kubelet"
	want := map[string]struct {
		kubeletDir          string
		snapshotControllers int
	}{
		"aks": {usual, 0}, "eks": {usual, 1}, "gke": {usual, 0}, "k0s": {"/var/lib/k0s/kubelet", 1}, "k3s": {usual, 1},
		"microk8s": {"/var/snap/microk8s/common" + usual, 1}, "openshift": {usual, 0}, "rke2": {usual, 0},
		"talos": {usual, 1},
	}
	for file := range strings.FieldsSeq(l.Run("ls distributions/")) {
		one := want[strings.TrimSuffix(file, ".yaml")]
		l.Run("helm template chart.tgz" + required + ",cluster.enabled=true -f distributions/" + file + " >rendered")
		l.Want(one.kubeletDir, `sed -n 's/.*name: kubelet, hostPath: {path: "\(.*\)".*/\1/p' rendered`)
		l.Want(strconv.Itoa(one.snapshotControllers), "grep -c 'name: snapshot-controller' rendered || true")
		l.Run("grep -qF '`" + file + "`' \"$repository\"/docs/operate/distributions.md")
	}
}
