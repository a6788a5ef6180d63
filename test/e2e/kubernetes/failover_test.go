package kubernetes

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/subprocess"
	"github.com/gravenio/graven/test/lab"
)

// failover is two guests with a database and a share. The cluster's nodes have no other pods.
type failover struct {
	cluster
	guests map[string]*lab.Guest
	writer *subprocess.Process
	phase  int
}

// From one `helm install` to PostgreSQL and a share, which lose nothing while their gateways' pod is replaced, and
// while their node is drained, cut off, and powered off.
func TestKubeletFailover(t *testing.T) {
	c := startInside(t)
	c.Step("install")
	// kube-proxy gives the clients of a Service the router's address.
	const values = "--wait --set cluster.poolSize=3GiB,shares.clients={" + lab.Address + "}"
	c.Run(strings.Replace(c.Blocks(insidePage, "Install")[0], "--wait", values, 1))
	c.awaitHealthy("n1 n2 n3")
	f := c.withGuests()
	f.followOn(insidePage, "Use it")
	f.startWork()

	f.Step("kill the gateways' pod")
	at := f.nodeOf("db-0")
	f.guests[at].Run("pkill -KILL -f 'graven csi gatewa[y]s'")
	f.await("1", podsOn("graven", "graven-gateways", at), ".items[*].status.containerStatuses[0].restartCount")
	f.awaitCommits()
	f.Step("upgrade the gateways' pod")
	f.Run("kubectl -n graven rollout restart daemonset graven-gateways")
	f.Run("kubectl -n graven rollout status daemonset graven-gateways --timeout 15m")
	f.awaitCommits()
	f.wantUndisturbed(at)
	f.guests[at].Want("GRAVEN_MEMORY_BUDGET=1024MiB",
		`grep -z MEMORY_BUDGET /proc/$(pgrep -nf 'volume serv[e]')/environ | tr -d '\0'`)
	f.wantRefused(upgradeInside+" --set gateways.in=host", "uses a volume")

	f.loseNodes()
	subprocess.Stop(0, f.writer)
	f.deleteClaims(f.guests["h1"], f.guests["h2"])
	for _, g := range f.guests {
		g.Shutdown()
	}
}

// withGuests adds the guests, and keeps new pods off the present nodes.
func (c cluster) withGuests() *failover {
	c.GuestCPUs = 1 // emulated CPUs that wait for each other are slower than one
	c.Run("kubectl taint nodes --all full:NoSchedule")
	guests := map[string]*lab.Guest{"h1": c.bootNode(c.Boot), "h2": c.bootNode(c.BootSecond)}
	f := &failover{cluster: c, guests: guests}
	for name := range f.guests {
		c.await("csi.graven.io", "csinode "+name, ".spec.drivers[*].name")
	}
	return f
}

func otherThan(node string) string { return map[string]string{"h1": "h2", "h2": "h1"}[node] }

func (f *failover) nodeOf(pod string) string { return f.await("h[12]", "pod "+pod, ".spec.nodeName") }

// psql connects from the lab.
func (f *failover) psql() string {
	address := f.await(`\S+`, "pod db-0", ".status.podIP")
	return `chroot "` + f.Tools + `/postgres" /usr/lib/postgresql/15/bin/psql -qAt -v ON_ERROR_STOP=1 ` +
		"-U postgres -h " + address
}

func (f *failover) startWork() {
	f.Step("start the database and the share")
	f.startClients()
	f.awaitRunning("db-0")
	f.Run(f.psql() + " -c 'create table commits (n bigint primary key)'")
	f.startCommits()
	f.awaitWrites("h1")
	f.awaitWrites("h2")
	f.wantLocked("h1")
}

// startCommits commits one number after the other, and notes each that was acknowledged.
func (f *failover) startCommits() {
	f.phase++
	f.Run(fmt.Sprintf(`seq %d000000 %[1]d099999 |
		sed 's/.*/insert into commits values (&) returning n; select pg_sleep(0.5);/' >commits.sql`, f.phase))
	f.writer = f.Start("psql", f.psql()+" <commits.sql >>acknowledged")
	f.awaitCommits()
}

func (f *failover) awaitCommits() {
	f.T.Helper()
	const count = "touch acknowledged; grep -c . acknowledged || true"
	f.Await("", "(( $("+count+") >= "+f.Run(count)+" + 10 ))")
}

// wantLocked checks that the other node sees the file of a node's client, and can't take its lock.
func (f *failover) wantLocked(node string) {
	f.T.Helper()
	holder, other := f.awaitWrites(node), f.awaitWrites(otherThan(node))
	f.Want("1\nheld", inPod(other, "head -n 1 /share/"+holder+
		"; flock -n -E 9 /share/"+holder+".lock true || { (($? == 9)) && echo held; }"))
}

// wantUndisturbed checks that no write of the database or of the share's client on a node has failed.
func (f *failover) wantUndisturbed(node string) {
	f.T.Helper()
	select {
	case <-f.writer.Done():
		f.T.Fatal("the database has ended a session")
	default:
	}
	f.await("0", "pod db-0", ".status.containerStatuses[0].restartCount")
	f.wantClientUndisturbed(node)
}

// awaitMoved waits until database and share work on a node, and checks that they have each acknowledged write.
func (f *failover) awaitMoved(to string, since time.Time) {
	f.T.Helper()
	f.await(to+" True", "pod db-0", ".spec.nodeName} {"+readyField)
	f.T.Logf("the database is ready on %s after %s", to, time.Since(since).Round(time.Second))
	subprocess.Stop(0, f.writer)
	f.Want("", f.psql()+" -c 'select n from commits' | sort >stored; grep . acknowledged | sort | comm -23 - stored")
	f.startCommits()

	f.await(to+" True", "pods -n graven -l app=graven-share", ".items[0].spec.nodeName} {.items[0]"+readyField)
	f.wantUndisturbed(to)
	f.Want("", `pod=`+f.podOn("default", "client", to)+`
		synced=$(kubectl logs --tail 1 $pod | cut -d ' ' -f 1)
		kubectl exec $pod -- dd if=/share/$pod iflag=direct bs=1M status=none |
			sed -n "1,${synced}p" | diff - <(seq $synced)`)
}

// awaitReturn waits until a lost node is in service again, without the disks that it had.
func (f *failover) awaitReturn(node string) {
	f.T.Helper()
	f.await("True", "node "+node, readyField+"}{.spec.taints")
	f.guests[node].Await("", "ls /run/graven_pods/graven/disks 2>/dev/null || true")
	f.wantLocked(otherThan(node))
	f.awaitCommits()
}

func (f *failover) loseNodes() {
	first := f.nodeOf("db-0")
	second := otherThan(first)

	f.Step("drain")
	begun := time.Now()
	f.Run(drain + first)
	f.awaitMoved(second, begun)
	f.Run("kubectl uncordon " + first)

	f.Step("cut off")
	lost := f.guests[second]
	lost.MayLoseDisks = true
	dir := lost.Run(`for dir in $(findmnt -nlo TARGET -t ext4 | grep globalmount); do
		ls -d $dir/postgres 2>/dev/null || true
	done`)
	begun = time.Now()
	lost.SetLink(false)
	lost.Run(`systemd-run --quiet sh -c 'dd if=/dev/zero of=` + dir + `/late count=1 conv=fsync; echo $? >/run/late'`)
	f.awaitMoved(first, begun)
	lost.Want("waits", "cat /run/late 2>/dev/null || echo waits")
	lost.SetLink(true)
	lost.Want("1", "until [[ -s /run/late ]]; do sleep 1; done; cat /run/late")
	f.awaitReturn(second)

	f.Step("power off")
	begun = time.Now()
	f.guests[first].CutPower()
	f.awaitMoved(second, begun)
	f.Want("", inPod("db-0", "test ! -e /data/postgres/late")) // from a new mount
	f.guests[first].Start()
	f.awaitReturn(first)
}
