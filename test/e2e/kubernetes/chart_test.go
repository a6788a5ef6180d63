package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/test/lab"
)

const (
	chart    = ` "$repository/deploy/kubernetes/csi"`
	required = " --set image=graven:1,sidecars.prefix=localhost"
	upgrade  = "helm upgrade graven" + chart + " --namespace graven --reset-then-reuse-values"
)

func TestChartValues(t *testing.T) {
	l := lab.New(t)
	l.Want(release.Version(), "helm show chart"+chart+" | sed -n 's/^version: //p'")
	for option, sidecars := range map[string]string{
		"capacity.enabled":      "",
		"snapshots.enabled":     "snapshotter",
		"snapshots.groups":      "snapshotter",
		"changedBlocks.enabled": "snapshotter snapshot-metadata",
	} {
		values := chart + required + " --set " + option + "=true"
		l.Run("helm lint --strict" + values)
		l.Want("node-driver-registrar provisioner attacher resizer ?"+sidecars, "helm template"+values+` | sed -n 's|.*"localhost/csi-\(.*\):.*|\1|p' | xargs`)
	}
	l.Want("0", "helm template"+chart+required+" --set storageClasses.graven=null | { grep -c 'kind: StorageClass' || true; }")
	l.Want(`"capacity": "268435456"`, "echo 'storageClasses: {big: {parameters: {capacity: 268435456}}}' | helm template"+chart+required+` -f - | grep '"capacity"'`)
	l.Want("iops: 2000000 bandwidth: none burst: none", "echo 'volumeAttributesClasses: {a: {iops: 2000000}}' | "+
		"helm template"+chart+required+" -f - | grep -A2 ' iops:' | xargs")
	inside := "helm template" + chart + required + " --set cluster.enabled=true"
	l.Want("NODES, fd00::1, 10.0.0.0/8, ::ffff:10.0.0.1", inside+
		" --set 'shares.clients={fd00::1/128,10.0.0.0/8,::ffff:10.0.0.1}' | "+
		`sed -n 's/.*Clients = \([^;]*\);.*/\1/p'`)
	l.Want("NODES", inside+` | sed -n 's/.*Clients = \([^;]*\);.*/\1/p'`)
	l.Want("fd00::1/128 10.0.0.0/8 10.0.0.1/32", inside+" --set 'shares.clients={fd00::1,10.0.0.0/8,::ffff:10.0.0.1}'"+
		` | sed -n 's/.*ipBlock: {cidr: \(.*\)}/\1/p' | xargs`)
	l.Want("1", inside+" | grep -c '^kind: NetworkPolicy'")
	l.Want(`\[\{operator: Exists, effect: NoExecute\}\]`, inside+" --set-json 'cluster.tolerations=[]'"+
		" -s templates/cluster.yaml | sed -n '/^kind: PodTemplate/,/^---/s/^ *tolerations: //p'")
	for values, place := range map[string]string{
		"image=":                       "--set image=",
		"sidecars.prefix=":             "--set sidecars.prefix=",
		"snapshot.enabled=true":        "'snapshot'",
		"controller.lostAfter=60":      "/controller/lostAfter",
		"node.drivers={iscsi}":         "/node/drivers",
		"storageClasses.a.replicas=3":  "/storageClasses/a",
		"node.kubeletDir=var/kubelet/": "/node/kubeletDir",
		"cluster.disksBelow=mnt":       "/cluster/disksBelow",
		"cluster.network=10.0.0.1":     "/cluster/network",
		"cluster.forgetAfter=10":       "/cluster/forgetAfter",
		"gateways.in=systemd":          "/gateways/in",
		"shares.clients={10.0.0}":      "shares.clients has",
		"shares.clients={fd00::/112}":  "from 1 to 99",
		"shares.clients={fd00:1:2/64}": "shares.clients has",
		"shares.clients={fd00::1::2}":  "shares.clients has",
		"shares.clients={fd00:1:/64}":  "shares.clients has",
		"shares.clients={a;b}":         "/shares/clients",

		"shares.clients={1:2:3:4:5:6::1.2.3.4}": "shares.clients has",
	} {
		if out, err := l.Try("helm template" + chart + required + " --set '" + values + "'"); err == nil || !strings.Contains(out, place) {
			t.Errorf("%s is not refused with %s: %.300s", values, place, out)
		}
	}
}

// `helm upgrade --reuse-values` has only the keys of the last release. They must yield the pods of that release.
func TestChartWithReleasedValues(t *testing.T) {
	l := lab.New(t)
	l.Run(`git -C "$repository" archive 6629a542:deploy/kubernetes csi | tar -x
		cp -r` + chart + ` new; cp csi/values.yaml new/`)
	const pods = required + " | grep -E '^kind:|image:|hostPath|--in-container' | grep -v ResourceQuota"
	released := regexp.QuoteMeta(l.Run("helm template csi" + pods))
	l.Want(released, "helm template new"+pods)
	l.Want(released, "helm template --set shares.enabled=false"+chart+pods)
}

// Tools such as Argo CD render the chart before Kubernetes has the definitions that the chart brings.
func TestPackagedChartNeedsNoLookup(t *testing.T) {
	l := lab.New(t)
	l.Run(`"$repository"/deploy/kubernetes/package chart.tgz`)
	const classes = "helm template chart.tgz" + required + ",cluster.enabled=true%s | sed -n 's/^kind: .*Class$/&/p'"
	l.Want("kind: PriorityClass\nkind: StorageClass\nkind: VolumeSnapshotClass", fmt.Sprintf(classes, ""))
	l.Want("kind: PriorityClass\nkind: StorageClass", fmt.Sprintf(classes, ",snapshots.controller=false"))
}

// The tests run the sidecars that the chart names.
func TestSidecarVersions(t *testing.T) {
	l := lab.New(t)
	for _, name := range []string{"provisioner", "attacher", "resizer", "snapshotter"} {
		tested := l.Run(`go version -m "$(command -v csi-` + name + `)" | awk '$1 == "mod" { print $3 }'`)
		l.Want(name+": csi-"+name+":"+tested, "helm show values"+chart+" | grep ' "+name+":'")
	}
}

// An upgrade keeps the objects of the predecessor's chart, and turns on changed blocks.
func TestChartUpgrade(t *testing.T) {
	c := startCluster(t)
	c.installSnapshots()
	// The definition and the sidecar are in no Go module, so any object of this kind is accepted.
	c.apply(`{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
  metadata: {name: snapshotmetadataservices.cbt.storage.k8s.io, annotations: {api-approved.kubernetes.io: unapproved}},
  spec: {group: cbt.storage.k8s.io, scope: Cluster, names: {kind: SnapshotMetadataService, plural: snapshotmetadataservices},
    versions: [{name: v1beta1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`)
	c.Run(`git -C "$repository" archive 0a64091a:deploy/kubernetes csi | tar -x
		helm install graven csi -n graven --create-namespace --set snapshots.enabled=true` + required)
	const objects = "kubectl -n graven get csidrivers,storageclasses,volumesnapshotclasses,deployments,daemonsets -o json"
	before := c.Run(objects + " | jq .items[].metadata.uid")
	c.passPulls()
	c.follow("Upgrade")
	c.Want(before, objects+" | jq .items[].metadata.uid")
	c.Want(`(localhost/\S+\n?){7}`, objects+" | jq -r '.items[].spec.template.spec.containers[]?.image'")

	c.follow("Back up only changed blocks")
	files := c.secret("graven-changed-blocks")
	c.Run(upgrade)
	var service struct {
		Spec struct {
			Address string
			CACert  []byte
		}
	}
	c.decode("kubectl get snapshotmetadataservice csi.graven.io -o json", &service)
	pair, err := tls.X509KeyPair(files["tls.crt"], files["tls.key"])
	c.Check(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(service.Spec.CACert)
	host, _, _ := strings.Cut(service.Spec.Address, ":")
	if _, err := pair.Leaf.Verify(x509.VerifyOptions{Roots: roots, DNSName: host}); err != nil {
		t.Errorf("after an upgrade, a backup program would not trust the sidecar: %v", err)
	}

	c.Run("helm uninstall graven --namespace graven")
	c.Await("0", objects+" | jq '.items | length'")
}
