package kubernetes

import (
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/lab"
)

const (
	insidePage = "operate/kubernetes.md"
	// graven runs a command on a member of the cluster inside Kubernetes.
	graven        = "kubectl -n graven exec -i service/graven -- graven "
	upgradeInside = "helm upgrade graven $chart -n graven --reset-then-reuse-values"
	// isEmpty succeeds on a node that has begun no cluster.
	isEmpty = "[[ ! $(find /var/lib/graven-kubernetes -type f ! -name server.yaml) ]]"
	// idleAim is the memory that the pods of a node should not exceed while they are idle, in MiB.
	idleAim = 400
)

// inside is Kubernetes with three nodes for a cluster, and nothing of Graven's but the chart and the image.
type inside struct {
	cluster
	nodes map[string]*lab.Container
}

func startInside(t *testing.T) inside {
	c := inside{startEtcd(t), map[string]*lab.Container{}}
	c.startKubernetes("")
	c.Setenv("chart", c.Bin+"/graven-chart.tgz")
	c.Setenv("nodes", "n1 n2 n3")
	c.prepareNodes()
	for _, name := range []string{"n1", "n2", "n3"} {
		c.nodes[name] = c.startNode(name)
	}
	c.startProxy("n1")
	return c
}

// awaitHealthy waits until exactly these hosts are up, and one may go down.
func (c inside) awaitHealthy(hosts string) {
	c.T.Helper()
	c.Await(hosts+" 3", graven+`cluster ls -o json | jq -r '[.items[] | select(.address)] |
		map(select(.state == "up").name // "down") + [map(select(.etcd == "voter")) | length] | join(" ")'`)
	c.Await("true 0", graven+`status -o json | jq -j '.maintenance.safe, " ", (.in_maintenance | length)'`)
	count := strconv.Itoa(len(strings.Fields(hosts)))
	c.await("(True ?){"+count+"}", "pods -n graven -l app=graven-host", ".items[*]"+readyField)
}

// store gives the cluster a volume, and returns a function that checks it and the cluster's identity.
func (c inside) store() (check func()) {
	c.Run(`head -c 4M /dev/urandom >v1.raw
		kubectl -n graven exec -i service/graven -- sh -ec 'cat >/tmp/v1.raw
			graven volume create v1 --from /tmp/v1.raw --format raw --capacity 64MiB --encrypt
			graven volume snapshot create v1@s' <v1.raw`)
	id := c.Run(graven + "status -o json | jq -r .cluster_id")
	return func() {
		c.T.Helper()
		c.Await(id, graven+"status -o json | jq -r .cluster_id")
		c.Await("", `kubectl -n graven exec service/graven -- sh -ec 'rm -f /tmp/out
			graven volume export v1@s --format raw --out /tmp/out >/dev/null 2>&1; cat /tmp/out' | cmp - v1.raw`)
	}
}

// The pods make a cluster only where there is none, and keep it through all that happens to Kubernetes' objects.
func TestKubeletInstallation(t *testing.T) {
	c := startInside(t)
	install := strings.Replace(c.Blocks(insidePage, "Install")[0], "--wait", "--set cluster.poolSize=1GiB", 1)
	reinstall := install[strings.Index(install, "helm install"):]

	c.Step("two nodes")
	c.Run("nodes='n1 n2'\n" + install)
	c.awaitEvent("n1", "needs 3 nodes", "has 2", "label more nodes")
	c.nodes["n1"].Run(isEmpty)

	c.Step("a taken port")
	other := c.Start("other", `nsenter --net --target "$(<n3/pid)" python3 -m http.server 7071 --bind 10.0.0.13`)
	c.Run("kubectl label node n3 graven.io/storage=true")
	c.awaitEvent("n3", "port 7071 is in use")
	c.Check(other.Signal(syscall.SIGTERM))
	c.awaitHealthy("n1 n2 n3")
	c.Await("", "kubectl -n graven get events --field-selector source=graven-host -o name")
	c.Want("graven graven", "kubectl get storageclass,volumesnapshotclass -o jsonpath='{.items[*].metadata.name}'")

	c.Step("dashboard and secrets")
	c.checkDashboard()
	c.Run(`kubectl -n graven exec service/graven -- sh -ec 'mkdir /tmp/t /tmp/files
		graven target init offsite /tmp/t --targets /tmp/files >/dev/null 2>&1
		cat /tmp/files/offsite.yaml' >offsite.yaml
		echo 'kind: pigeon' >ops.yaml`)
	c.followOn(insidePage, "Give it keys, targets and destinations")
	c.awaitEvent("n1", "graven-notifications", "ops.yaml", "pigeon")
	c.Run(`kubectl -n graven delete secret graven-notifications
		kubectl -n graven create secret generic graven-notifications \
			--from-literal ops.yaml='{kind: webhook, url: "http://127.0.0.1:9/"}'`)
	for _, n := range c.nodes {
		n.Await("default.key\nops.yaml\noffsite.yaml",
			"cd /var/lib/graven-kubernetes/settings; for d in master-keys destinations targets; do ls $d; done")
	}
	check := c.store()

	c.Step("no kernel module")
	c.Run(c.Blocks(page, "Install the driver")[1])
	c.Await(".*the kernel has no driver for the disk.*install the kernel's modules.*",
		"kubectl get events --field-selector reason=FailedMount -o jsonpath='{.items[*].message}'")
	c.snapshot("data-db-0")
	c.Run("kubectl delete --timeout 5m statefulset,volumesnapshot,pvc --all")
	c.await("", "pv", ".items[*].metadata.name")
	c.measureIdle()

	c.Step("deleted Secrets")
	c.Run("kubectl -n graven delete secret graven-csi graven-master-keys graven-targets graven-notifications")
	c.Await("https://10.0.0.11:7070,.*12:7070,.*13:7070",
		"kubectl -n graven get secret graven-csi -o jsonpath='{.data.api}' | base64 -d")
	check()

	c.Step("all nodes restart")
	for _, n := range c.nodes {
		n.CutPower()
	}
	for _, n := range c.nodes {
		n.Start()
	}
	c.awaitHealthy("n1 n2 n3")
	check()

	c.Step("a new address")
	c.nodes["n2"].CutPower()
	c.nodes["n2"].Address = "10.0.0.19"
	c.nodes["n2"].Start()
	c.Await("10.0.0.19 n2",
		graven+`cluster ls -o json | jq -j '.items[] | select(.name == "n2") | .address, " ", .daemon_id'`)
	c.awaitHealthy("n1 n2 n3")
	check()

	c.Step("a deleted namespace")
	c.Run("kubectl delete namespace graven --timeout 10m")

	c.Step("empty nodes beside the data")
	for _, name := range []string{"n1", "n2"} {
		c.nodes[name].Run("mv /var/lib/graven-kubernetes /var/lib/aside")
	}
	c.nodes["n3"].CutPower()
	c.Run(strings.Replace(install, "storage=true", "storage=true --overwrite", 1))
	c.awaitEvent("n1", "whether there is data on n3")
	c.nodes["n3"].Start()
	c.awaitEvent("n1", "the cluster of n3 has not admitted this node")
	c.followOn(insidePage, "Uninstall")
	c.Await("", "kubectl -n graven get pods -o name")

	c.Step("install again")
	for _, name := range []string{"n1", "n2"} {
		c.nodes[name].Run(isEmpty + "; cd /var/lib; rm -r graven-kubernetes; mv aside graven-kubernetes")
	}
	c.Run(reinstall)
	c.awaitHealthy("n1 n2 n3")
	check()

	c.Step("all nodes lose their folders")
	c.Run(`kubectl -n graven exec service/graven -- sh -ec 'echo "twelve words of a passphrase" >/tmp/words
		graven cluster kit create /tmp/site.kit --passphrase-file /tmp/words >&2; cat /tmp/site.kit' >site.kit`)
	for name, n := range c.nodes {
		n.CutPower()
		c.Run("rm -r " + name + "/var/lib/graven-kubernetes")
	}
	for _, n := range c.nodes {
		n.Start()
	}
	c.awaitEvent("n1", "the Secret graven-csi belongs to a former one")
	c.Run("kubectl -n graven exec -i " + c.podOn("graven", "graven-host", "n3") + ` -- sh -ec 'cat >/tmp/site.kit
		echo "twelve words of a passphrase" >/tmp/words
		graven cluster init --kit /tmp/site.kit --passphrase-file /tmp/words --etcd-port 7078 \
			--address 10.0.0.13 --pool-size 1GiB' <site.kit`)
	c.awaitHealthy("n1 n2 n3")
	key := regexp.QuoteMeta(c.Run("cat default.key"))
	c.nodes["n1"].Await(key, "cat /var/lib/graven-kubernetes/settings/master-keys/default.key")
}

func (c inside) checkDashboard() {
	blocks := c.Blocks(insidePage, "Open the dashboard")
	forward := c.Start("port-forward", blocks[1])
	token := c.Run("{\n" + blocks[0] + "} 2>/dev/null | grep -oE '\\S{30,}' | head -n 1")
	c.Await(".*<title>.*", "curl -fsS --cacert ca.crt https://localhost:7070/")
	c.Await("admin", "curl -fsS --cacert ca.crt -H 'Authorization: Bearer "+token+"' "+
		"https://localhost:7070/v1/status | jq -r '.caller.roles[0]'")
	c.Check(forward.Signal(syscall.SIGTERM))
	address := c.await(`\S+`, "service -n graven graven", ".spec.clusterIP")
	c.Await(".*<title>.*",
		"curl -fsS --cacert ca.crt --resolve graven.graven.svc:7070:"+address+" https://graven.graven.svc:7070/")
}

// measureIdle adds up the resident memory of all processes in pods. The file of a program counts once for each node,
// with the most that one of its processes has resident.
func (c inside) measureIdle() {
	for _, name := range []string{"n1", "n2", "n3"} {
		used, err := strconv.Atoi(c.nodes[name].Run(`
			for p in $(grep -l kubepods /proc/[0-9]*/cgroup 2>/dev/null | cut -d / -f 3); do
				awk -v exe="$(readlink /proc/$p/exe)" '/^RssAnon|^RssShmem/ { own += $2 } /^RssFile/ { file = $2 }
					END { print exe, own, file }' /proc/$p/status 2>/dev/null || true
			done | awk '{ own += $2; if ($3 > file[$1]) file[$1] = $3 }
				END { for (e in file) own += file[e]; print int(own / 1024) }'`))
		c.Check(err)
		hasController := c.Run("kubectl get "+podsOn("graven", "graven-csi-controller", name)+" -o name") != ""
		c.T.Logf("the idle pods of %s have %d MiB; with the controller: %v", name, used, hasController)
		if used > idleAim && !hasController {
			c.T.Errorf("that is more than %d MiB", idleAim)
		}
	}
}
