package figures

import (
	"fmt"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// network is a cluster in network namespaces that have no route out. Its own namespace has the
// bridge, etcd and the API server.
type network struct {
	host
	nodes []node
}

// node is a host with an agent, whose pool and store disk are in memory that no other host sees.
type node struct {
	host
	id, dir string
	agent   *e2e.Process
}

func newNetwork(b *testing.B) *network {
	b.Helper()
	const address, etcd, peer = "10.0.0.254", "http://127.0.0.1:2379", "http://127.0.0.1:2380"
	e2e.InstallEtcd(b)
	h, _ := host{b: b, api: "http://" + address + ":7070"}.unshare("--net")
	h.run("ip link set lo up")
	h.run("ip link add name hub address 02:00:00:00:00:01 up type bridge")
	h.run("ip address add %s/24 dev hub", address)
	h.exec("etcd --data-dir %s --listen-client-urls %[2]s --advertise-client-urls %[2]s --listen-peer-urls %[3]s --initial-advertise-peer-urls %[3]s --initial-cluster default=%[3]s", b.TempDir(), etcd, peer)
	server := h.exec("graven server --insecure --listen %s:7070 --etcd-insecure --etcd-endpoints %s", address, etcd)
	await.Until(b, server.Stderr, func() bool { return h.start("daemon ls").Exit(b) == 0 })
	return &network{host: h}
}

// add adds a host. With the size "", it has no store disk.
func (n *network) add(diskSize string) node {
	n.b.Helper()
	h, pid := n.unshare("--net", "--mount")
	id, address, dir := fmt.Sprint("d", len(n.nodes)+1), fmt.Sprint("10.0.0.", len(n.nodes)+1), n.b.TempDir()
	n.run("ip link add name %s up master hub type veth peer name eth0 netns %d", id, pid)
	h.run("ip link set lo up")
	h.run("ip link set eth0 up")
	h.run("ip address add %s/24 dev eth0", address)
	h.run("mount -t tmpfs none %s", dir)
	store := ""
	if diskSize != "" {
		store = fmt.Sprintf("--store-dir %s/store --store-size %s", dir, diskSize)
	}
	agent := h.start("agent --insecure --id %[1]s --label host=%[1]s --listen %s:7071 --dir %s --pool-size 1GiB %s", id, address, dir, store)
	await.Until(n.b, agent.Stderr, func() bool {
		show := n.start("daemon show %s -o json", id)
		return show.Exit(n.b) == 0 && (store == "" || e2e.Decoded[openapi.Daemon](n.b, show.Stdout()).Store != nil)
	})
	n.nodes = append(n.nodes, node{h, id, dir, agent})
	return n.nodes[len(n.nodes)-1]
}

// limit sets the rate of all links, in both directions.
func (n *network) limit(rate string) {
	n.b.Helper()
	const tc = "tc qdisc replace dev %s root tbf rate %s burst 64kb latency 50ms"
	for _, h := range n.nodes {
		n.run(tc, h.id, rate)
		h.run(tc, "eth0", rate)
	}
}

// until asks only once a second, because each question starts a process beside the measured load.
func (n *network) until(holds func() bool) {
	n.b.Helper()
	await.Within(n.b, patience, func() string { return n.graven("df") }, func() bool {
		time.Sleep(time.Second)
		return holds()
	})
}

// storedBytes returns the size of the host's copies.
func (h node) storedBytes() float64 {
	h.b.Helper()
	return allocated(h.b, fmt.Sprintf("/proc/%d/root%s/store", h.agent.PID(), h.dir))
}

// volume creates and serves a volume that is named after the host.
func (h node) volume(sizeMiB int) gateway {
	h.b.Helper()
	h.graven("volume create %s --size %dMiB --capacity 64MiB --media volatile --store cluster://", h.id, sizeMiB)
	return h.serve(h.id, "--hostname", h.id)
}

func (h node) sentBytes() float64 {
	h.b.Helper()
	type link struct {
		Stats64 struct{ TX struct{ Bytes float64 } }
	}
	return e2e.Decoded[[]link](h.b, h.run("ip -json -stats link show eth0"))[0].Stats64.TX.Bytes
}
