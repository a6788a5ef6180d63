package kubernetes

import (
	"encoding/json"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/lab"
)

func TestMain(m *testing.M) { lab.Main(m) }

const (
	page = "integrate/kubernetes.md"
	// serviceAddress is that of the Service kubernetes. The API server listens there, so pods need no kube-proxy.
	serviceAddress = "10.96.0.1"
)

// cluster is a Graven cluster and the control plane of Kubernetes, on one etcd.
type cluster struct{ *lab.Lab }

func startCluster(t *testing.T) cluster {
	c := startEtcd(t)
	c.StartGraven("")
	c.startKubernetes(",-node-lifecycle-controller") // only the test decides whether a node is lost
	return c
}

func startEtcd(t *testing.T) cluster {
	c := cluster{lab.New(t)}
	c.StartEtcd()
	// The manual's commands run in the repository, with these variables.
	c.Run(`ln -s "$repository/deploy" .`)
	c.Setenv("image", "localhost/graven:test")
	c.Setenv("sidecars", "localhost/sidecars")
	c.Setenv("api", lab.API)
	c.Setenv("ca", "ca")
	return c
}

func (c cluster) startKubernetes(withoutControllers string) {
	c.Setenv("KUBECONFIG", c.Dir+"/kubeconfig")
	c.Setenv("HOME", c.Dir) // for the caches of kubectl and Helm
	c.Run(`ip address replace ` + serviceAddress + `/32 dev lo
		graven ca init --dir kube-ca
		graven ca issue server kube --dir kube-ca --host ` + serviceAddress + `
		echo secret,admin,admin,system:masters >tokens
		kubectl config set-cluster lab --server https://` + serviceAddress + ` --certificate-authority kube-ca/ca.crt --embed-certs
		kubectl config set-credentials admin --token secret
		kubectl config set-context lab --cluster lab --user admin
		kubectl config use-context lab`)
	c.Start("kube-apiserver", `kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 0.0.0.0 \
		--secure-port 443 --advertise-address `+lab.Address+` \
		--service-cluster-ip-range `+serviceAddress+`/24 --tls-cert-file kube.crt --tls-private-key-file kube.key --token-auth-file tokens \
		--service-account-issuer lab --service-account-key-file kube.crt --service-account-signing-key-file kube.key \
		--authorization-mode RBAC --allow-privileged --disable-admission-plugins TaintNodesByCondition --kubelet-preferred-address-types InternalIP`)
	c.Await("ok", "kubectl get --raw /readyz")
	c.Start("kube-controller-manager", `kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 --root-ca-file kube-ca/ca.crt \
		--service-account-private-key-file kube.key --controllers '*`+withoutControllers+`' \
		--flex-volume-plugin-dir flex`)
	c.Start("kube-scheduler", "kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0")
	c.Await(".*", "kubectl get serviceaccount default")
}

// follow runs the blocks below a heading of the manual's page.
func (c cluster) follow(heading string) {
	c.T.Helper()
	c.followOn(page, heading)
}

func (c cluster) followOn(page, heading string) {
	c.T.Helper()
	for _, block := range c.Blocks(page, heading) {
		c.Run(block)
	}
}

// installSnapshots installs what the manual asks for from kubernetes-csi/external-snapshotter.
func (c cluster) installSnapshots() {
	c.Run(`kubectl create -k "` + c.Tools + `/sidecars/definitions"; kubectl wait --for condition=established --timeout 5m crd --all`)
	c.Start("snapshot-controller", "snapshot-controller --kubeconfig kubeconfig")
}

func (c cluster) apply(manifest string) {
	c.T.Helper()
	c.Run("kubectl apply -f - <<'END'\n" + manifest + "\nEND")
}

// claim creates a claim from a spec's fields.
func (c cluster) claim(name, size, fields string) {
	c.T.Helper()
	c.apply(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: ` + name + `, labels: {app: db}},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: ` + size + `}}, ` + fields + `}}`)
}

// snapshot takes a snapshot of a claim, and returns the field of a claim that restores it.
func (c cluster) snapshot(claim string) string {
	c.T.Helper()
	c.apply(`{apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshot, metadata: {name: ` + claim + `},
  spec: {volumeSnapshotClassName: graven, source: {persistentVolumeClaimName: ` + claim + `}}}`)
	c.await("true", "volumesnapshot "+claim, ".status.readyToUse")
	return "dataSource: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: " + claim + "}"
}

// await waits until a field of an object matches a regular expression, and returns the field.
func (c cluster) await(pattern, object, field string) string {
	c.T.Helper()
	return c.Await(pattern, "kubectl get "+object+" -o jsonpath='{"+field+"}'")
}

// wantRefused runs a script that must fail with a text.
func (c cluster) wantRefused(script, text string) {
	c.T.Helper()
	c.Want("(?s).*"+text+".*", "! {\n"+script+"\n}")
}

func (c cluster) decode(script string, into any) {
	c.T.Helper()
	c.Check(json.Unmarshal([]byte(c.Run(script)), into))
}

// volume waits until a claim is bound, and returns its volume.
func (c cluster) volume(claim string) (v openapi.Volume) {
	c.T.Helper()
	c.decode("graven volume show -o json "+c.await("pvc-.*", "pvc "+claim, ".spec.volumeName"), &v)
	return v
}
