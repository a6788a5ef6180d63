package kubernetes

import "testing"

// A pod's data survives the restart of the driver, expansion, a snapshot and its restore, and a reboot.
// The chart's pods run under kubelet and containerd, in a guest with systemd.
func TestKubeletWithPackage(t *testing.T) {
	c := startCluster(t)
	c.prepareNodes()
	node := c.bootWithPackage()

	c.Step("install")
	c.installSnapshots()
	c.Run(c.Blocks(page, "Install the driver")[0])
	c.Run(upgrade + ` --set snapshots.enabled=true,storageClasses.xfs.parameters.'csi\.storage\.k8s\.io/fstype'=xfs`)
	c.claim("ext4", "64Mi", "storageClassName: graven")
	c.claim("xfs", "300Mi", "storageClassName: xfs")
	c.claim("raw", "64Mi", "storageClassName: graven, volumeMode: Block")
	c.Run("kubectl apply -f " + testdata + "pod.yaml")
	c.awaitRunning("app")
	const (
		write = "for to in /ext4/data /xfs/data /raw; do dd if=/dev/urandom of=$to bs=1M count=4 iflag=fullblock conv=fsync status=none; done"
		read  = "for from in /ext4/data /xfs/data /raw; do dd if=$from bs=1M count=4 iflag=direct status=none | md5sum; done"
	)
	c.Want("ext4\nxfs", inPod("app", "findmnt -no FSTYPE /ext4; findmnt -no FSTYPE /xfs"))
	sums := c.Run(inPod("app", write+"; "+read))

	c.Step("restart the driver")
	c.Run("kubectl -n graven delete pods --all --timeout 10m")
	c.Want(sums, inPod("app", read))

	c.Step("expand")
	for _, claim := range []string{"ext4", "xfs", "raw"} {
		c.Run("kubectl patch pvc " + claim + ` -p '{"spec": {"resources": {"requests": {"storage": "1Gi"}}}}'`)
	}
	c.await("1Gi 1Gi 1Gi", "pvc", ".items[*].status.capacity.storage")
	c.Want(`(\s*(9\d\d|10\d\d)M){2}\n1073741824`, inPod("app", "df -BM --output=size /ext4 /xfs | tail -n 2; blockdev --getsize64 /raw"))

	c.Step("snapshot and restore")
	c.claim("ext4-2", "1Gi", "storageClassName: graven, "+c.snapshot("ext4"))
	c.claim("xfs-2", "1Gi", "storageClassName: xfs, "+c.snapshot("xfs"))
	c.claim("raw-2", "1Gi", "storageClassName: graven, volumeMode: Block, "+c.snapshot("raw"))
	later := c.Run(inPod("app", write+"; "+read))
	c.Run(`sed -E 's/(name: app|claimName: \w+)/\1-2/' ` + testdata + "pod.yaml | kubectl apply -f -")
	c.awaitRunning("app-2")
	c.Want(sums, inPod("app-2", read))
	c.Run("kubectl delete pod app-2 --timeout 10m")
	node.Await("3", "ls /run/graven/disks | wc -l")
	c.await("0", "pod app", ".status.containerStatuses[0].restartCount") // no write has failed

	c.Step("reboot")
	node.Reboot()
	c.Await(later, inPod("app", read))

	c.Step("delete")
	c.Run("kubectl delete --timeout 10m pods,volumesnapshots,pvc --all")
	c.Await("0", "graven volume ls -o json | jq '.items | length'")
	node.Want("", "ls /run/graven/disks; systemctl list-units --no-legend 'graven-*@*'")
	node.Shutdown()
}

func (c cluster) awaitRunning(pod string) {
	c.T.Helper()
	c.await("true", "pod "+pod, ".status.containerStatuses[0].ready")
}

func inPod(name, script string) string {
	return "kubectl exec " + name + " -- bash -eo pipefail -c '" + script + "'"
}
