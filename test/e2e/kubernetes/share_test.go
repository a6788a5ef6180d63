package kubernetes

import (
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/lab"
)

// A share on a node that also keeps data: its server is replaced and evicted, its client changes its address, and it is
// expanded, cloned, deleted and restored.
func TestKubeletShare(t *testing.T) {
	c := startInside(t)
	c.Step("install")
	// kube-proxy gives the clients of a Service the router's address.
	const values = "--wait --set cluster.poolSize=2GiB,shares.clients={" + lab.Address + "}"
	c.Run(strings.Replace(c.Blocks(insidePage, "Install")[0], "--wait", values, 1))
	c.awaitHealthy("n1 n2 n3")
	c.addTarget()
	c.GuestCPUs = 1
	c.Run("kubectl taint nodes --all full:NoSchedule")
	g := c.bootNode(c.Boot)
	c.await("True", "node h1", readyField)
	c.Setenv("node", "h1")
	c.followOn(insidePage, "Add a node")
	c.awaitHealthy("h1 n1 n2 n3")

	c.Step("use the share")
	c.startClients()
	client := c.awaitWrites("h1")
	name := c.await(`\S+`, "pv "+c.await(`\S+`, "pvc files", ".spec.volumeName"), ".spec.csi.volumeHandle")
	holders := strings.Fields(c.Run(graven + "volume show -o json " + name + " | jq -r '.copies[].daemon_id'"))
	if !slices.Contains(holders, "h1") {
		c.Run(graven + "volume copy move --to h1 " + name + " " + holders[0])
	}
	c.Run(inPod(client, "echo before >/share/mark; sync /share/mark"))
	g.Await(`[1-9]\d*`, `ls -l /proc/$(pgrep -nf 'volume serv[e]')/fd | grep -c /var/lib/graven/`) // its own copy
	address := c.await(`\S+`, "pods -n graven -l app=graven-share", ".items[*].status.podIP")
	// From the node's own network, the kernel would use the connection that it has.
	g.Want(".*(No such file|denied|not permitted|does not exist).*",
		`! nsenter --net --uts --target "$(pgrep -of 'floc[k] 9')" \
			mount --mkdir -t nfs4 -o vers=4.1,addr=`+address+" "+address+":/share /run/stranger")

	c.Step("admit another address, which replaces the server, and come from there")
	c.Run(inPod(client, "rm -rf /share/.[!.]* /share/.graven-nfs /share/lost+found")) // the locks must survive that
	first := c.await(`\S+`, "pods -n graven -l app=graven-share", ".items[*].metadata.uid")
	c.moveClients()
	c.Run(upgradeInside + " --set shares.clients={" + otherClientAddress + "}")
	c.Await("", `[[ $(kubectl -n graven get pods -l app=graven-share -o jsonpath='{.items[*].metadata.uid}') != `+
		first+" ]]")
	c.wantClientUndisturbed("h1")
	// Only the server knows whether the lock is still there: the client's own kernel refuses a second one anyway.
	inode := c.Run(inPod(client, "stat -c %i /share/"+client+".lock"))
	g.Want("1", "grep -c 'OFDLCK.*WRITE.*:"+inode+" ' /proc/locks")
	c.Want("held", inPod(client, "flock -n -E 9 /share/"+client+".lock true || { (($? == 9)) && echo held; }"))

	c.Step("back up, expand and clone")
	c.Run(graven + "volume snapshot create " + name + "@mark; " + graven + "backup create " + name + "@mark")
	c.Run(graven + "volume snapshot rm " + name + "@mark")
	c.Run(`kubectl patch pvc files -p '{"spec": {"resources": {"requests": {"storage": "2Gi"}}}}'`)
	c.Await(`\s*2G`, inPod(client, "df -BG --output=size /share | tail -n 1"))
	c.claim("clone", "2Gi", "storageClassName: graven, "+c.snapshot("files"))
	c.Run(inPod(client, "echo after >/share/mark; sync /share/mark"))
	c.wantMark("clone")

	c.Step("evict a client after its server, which has no other node")
	c.Run("kubectl cordon h1; kubectl -n graven delete pods -l app=graven-share --timeout 10m")
	c.Run("kubectl delete --wait=false --cascade=foreground daemonset client")
	c.awaitKilling("default", client)
	c.Run("kubectl uncordon h1")
	c.Await("", "kubectl get daemonsets,pods -o name | grep client || true")
	g.Await("", "findmnt -nt nfs4 || true")
	c.Await("", "kubectl -n graven get pods -l app=graven-share -o name")

	c.Step("evict server and client together")
	c.Run("kubectl apply -f " + testdata + "clients.yaml")
	c.awaitWrites("h1")
	server := c.podOn("graven", "graven-share", "h1")
	c.Run("kubectl cordon h1; kubectl -n graven delete --wait=false pod " + server)
	c.awaitKilling("graven", server)
	c.awaitWrites("h1")
	c.Run("kubectl delete --cascade=foreground --timeout 10m daemonset client")
	g.Await("", "findmnt -nt nfs4 || true")
	c.Run("kubectl uncordon h1")
	c.deleteClaims(g)

	c.Step("restore")
	c.Run(graven + "backup restore --all; " + graven + "volume claims --cluster graven | kubectl apply -f -")
	c.await("ReadWriteMany Bound", "pvc files", ".spec.accessModes[*]} {.status.phase")
	c.wantMark("files")
}

const otherClientAddress = "10.0.0.99"

// moveClients gives new connections to shares another source, as Flannel does when a server comes to a client's node.
func (c inside) moveClients() {
	c.Run(`ip address add ` + otherClientAddress + `/32 dev hosts
		nft 'add table ip clients; add chain ip clients source { type nat hook postrouting priority srcnat - 10; }
			add rule ip clients source tcp dport 2049 snat to ` + otherClientAddress + `'`)
}

// addTarget gives the cluster a bucket in MinIO.
func (c inside) addTarget() {
	const server = lab.Address + ":9000"
	c.Run("mkdir -p minio/backups")
	c.Start("minio", `env MINIO_ROOT_USER=graven-test MINIO_ROOT_PASSWORD=graven-secret MINIO_BROWSER=off \
		MINIO_UPDATE=off PATH="$PATH:`+c.Tools+`/minio/bin" minio server --quiet --address `+server+` minio`)
	c.Await("", "curl -fsS http://"+server+"/minio/health/cluster")
	c.Run(`AWS_ACCESS_KEY_ID=graven-test AWS_SECRET_ACCESS_KEY=graven-secret \
			graven target init offsite 's3://backups/prod?endpoint=http://` + server + `' --targets .
		kubectl -n graven create secret generic graven-targets --from-file offsite.yaml`)
}

// startClients creates the manual's share, smaller for the emulated guests, and a client on each of them.
func (c cluster) startClients() {
	c.apply(strings.Replace(c.Blocks(page, "Share a file system")[0], "10Gi", "1Gi", 1))
	c.Run("kubectl apply -f " + testdata + "clients.yaml")
}

// awaitWrites waits until the client on a node syncs further writes, and returns its pod.
func (c cluster) awaitWrites(node string) string {
	c.T.Helper()
	pod := c.podOn("default", "client", node)
	last := "kubectl logs --tail 1 " + pod + " | cut -d ' ' -f 1"
	c.Await("", "(( $("+last+") > "+c.Await(`\d+`, last)+" ))")
	return pod
}

// awaitKilling waits until kubelet begins to stop a pod.
func (c cluster) awaitKilling(namespace, pod string) {
	c.T.Helper()
	uid := c.await(`\S+`, "pod -n "+namespace+" "+pod, ".metadata.uid")
	c.Await("(?s).+", "kubectl get events -A -o name --field-selector reason=Killing,involvedObject.uid="+uid)
}

// wantClientUndisturbed checks that no write of the share's client on a node has failed.
func (c cluster) wantClientUndisturbed(node string) {
	c.T.Helper()
	pod := c.awaitWrites(node)
	c.await("0", "pod "+pod, ".status.containerStatuses[0].restartCount")
	c.T.Logf("the longest pause of the share's client on %s was %s s", node,
		c.Run("kubectl logs "+pod+` |
			awk 'last && $2 - last > most { most = $2 - last } { last = $2 } END { print most }'`))
}

// wantMark reads a claim in a new pod.
func (c cluster) wantMark(claim string) {
	c.T.Helper()
	c.apply(`{apiVersion: v1, kind: Pod, metadata: {name: reader}, spec: {restartPolicy: Never,
  containers: [{name: cat, image: "localhost/graven:test", command: [cat, /share/mark],
    volumeMounts: [{name: share, mountPath: /share}]}],
  volumes: [{name: share, persistentVolumeClaim: {claimName: ` + claim + `}}]}}`)
	c.Await("before", "kubectl logs reader")
}

// deleteClaims deletes all claims, with their pods. Nothing of them may stay.
func (c cluster) deleteClaims(guests ...*lab.Guest) {
	c.Step("delete")
	c.Run("kubectl delete --timeout 20m volumesnapshots,statefulsets,daemonsets,pods,pvc --all")
	c.Await("0", graven+"volume ls -o json | jq '.items | length'")
	c.Await("", "kubectl get -A pv,pvc,services,statefulsets,pods -l app=graven-share -o name")
	for _, g := range guests {
		g.Want("", "pgrep -af 'volume (serv[e]|attac[h])' || true")
	}
}
