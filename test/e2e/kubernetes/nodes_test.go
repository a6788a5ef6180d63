package kubernetes

import (
	"strings"

	"github.com/gravenio/graven/test/lab"
)

const (
	testdata = `"$repository"/test/e2e/kubernetes/testdata/`
	// readyField is the condition Ready of a node or a pod.
	readyField = `.status.conditions[?(@.type=="Ready")].status`
)

// prepareNodes makes the files of all nodes, and has the lab route their pods' networks.
func (c cluster) prepareNodes() {
	c.Step("unpack the images")
	c.Run(`mkdir -p share; cp kubeconfig share/; cp ` + testdata + `node share/boot
		` + testdata + `images "` + c.Tools + `" "` + c.Bin + `/graven-image.tar"
		echo 1 >/proc/sys/net/ipv4/ip_forward
		filter=/proc/sys/net/bridge/bridge-nf-call-iptables # it would keep a node from a Service on that node
		[[ ! -e $filter ]] || echo 0 >$filter
		for n in {2..19}; do ip route add 10.1.$n.0/24 via 10.0.0.$n; done
		ip route add 10.96.0.0/24 dev hosts`)
}

// explainFailure runs before the machine that was started last is stopped.
func (c cluster) explainFailure() {
	c.T.Cleanup(func() {
		if _, err := c.Try("[[ ! -e explained ]] && touch explained"); err != nil || !c.T.Failed() {
			return
		}
		out, _ := c.Try(`kubectl get nodes,pods,pvc -A -o wide
			kubectl get events -A --field-selector type=Warning,reason!=MissingClusterDNS,reason!=CgroupV1 |
				tail -n 40
			kubectl -n graven logs -l app --all-containers --prefix --tail 8 --request-timeout 1m | cut -c 1-300`)
		c.T.Log(out)
		c.HoldIfFailed()
	})
}

// bootNode makes a guest a node. Only guests have the kernel's drivers for disks and NFS.
func (c cluster) bootNode(boot func() *lab.Guest) *lab.Guest {
	c.Step("boot")
	c.Run("[[ -e data.img ]] || mke2fs -q -t ext4 -d data data.img 8G")
	g := boot()
	c.explainFailure()
	g.Run("/share/boot")
	return g
}

// bootWithPackage is bootNode for a node whose gateways are services of the host.
func (c cluster) bootWithPackage() *lab.Guest {
	const name = "h1"
	g := c.bootNode(c.Boot)
	c.Write("share/volume.env", "GRAVEN_API="+lab.API+"\nGRAVEN_TLS_CA=/etc/graven/ca.crt\n"+
		"GRAVEN_TLS_CERT=/etc/graven/"+name+".crt\nGRAVEN_TLS_KEY=/etc/graven/"+name+".key\n")
	c.Run(`graven ca issue client ` + name + ` --dir ca --out share --group gateways
		cp "` + c.Bin + `"/packages/graven_*.deb share/graven.deb; cp ca/ca.crt share/`)
	g.Run("dpkg -i /share/graven.deb; install -g graven -m 640 /share/{ca.crt," + name + ".*,volume.env} /etc/graven/")
	c.await("True", "node "+name, readyField)
	return g
}

// startNode makes a container a node. Its address ends with 10 plus the digit in its name.
func (c cluster) startNode(name string) *lab.Container {
	c.Run(`mkdir -p ` + name + `/var; cp -al data ` + name + `/var/
		find ` + name + `/var/data -name '*.db' -exec sh -c 'cp "$1" "$1.own" && mv "$1.own" "$1"' - {} \;`)
	n := c.NewContainer(name, 10+int(name[1]-'0'))
	c.explainFailure()
	c.await("True", "node "+name, readyField)
	return n
}

// startProxy runs kube-proxy in the lab, which is the router of all nodes. It changes no setting of the machine.
func (c cluster) startProxy(asNode string) {
	c.Start("kube-proxy", `kube-proxy --kubeconfig kubeconfig --proxy-mode nftables --masquerade-all --oom-score-adj 0 \
		--conntrack-max-per-core 0 --conntrack-tcp-timeout-established 0 --conntrack-tcp-timeout-close-wait 0 \
		--healthz-bind-address 127.0.0.1 --hostname-override `+asNode)
	c.Await(".+", "nft list ruleset | grep default/kubernetes") // its first rules end connections to the API
}

// podOn returns the name of an app's pod on a node, once it has exactly one.
func (c cluster) podOn(namespace, app, node string) string {
	c.T.Helper()
	return c.await(`\S+`, podsOn(namespace, app, node), ".items[*].metadata.name")
}

func podsOn(namespace, app, node string) string {
	return "pods -n " + namespace + " -l app=" + app + " --field-selector spec.nodeName=" + node
}

// awaitEvent waits until the host on a node has exactly one warning of its own, which has these texts.
func (c cluster) awaitEvent(node string, texts ...string) {
	c.T.Helper()
	pod := c.podOn("graven", "graven-host", node)
	c.Await(`[^\n]*`+strings.Join(texts, `[^\n]*`)+`[^\n]*`, `kubectl -n graven get events -o json \
		--field-selector source=graven-host,involvedObject.name=`+pod+` | jq -r .items[].message`)
}
