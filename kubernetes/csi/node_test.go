package csi

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/kubernetes/shares"
)

func (r *recorder) Bind(_, target string, _ bool) error {
	r.note("bind")
	dir, err := filepath.EvalSymlinks(filepath.Dir(target))
	r.mounts = append(r.mounts, Mount{Path: filepath.Join(dir, filepath.Base(target))})
	return err
}

// usesOfVolumes returns a capability of each kind, by the handle of a volume.
func usesOfVolumes() map[string]*spec.VolumeCapability {
	return map[string]*spec.VolumeCapability{
		"files": fileSystem("ext4", oneNode), "raw": rawDisk(oneNode)[0], "csi-nfs-share": fileSystem("", manyNodes),
	}
}

func publishing(handle string, want *spec.VolumeCapability, staging, target string) *spec.NodePublishVolumeRequest {
	return &spec.NodePublishVolumeRequest{
		VolumeId: handle, StagingTargetPath: staging, TargetPath: target, VolumeCapability: want,
		PublishContext: map[string]string{shares.AddressKey: "127.0.0.1"},
	}
}

// A mount in a folder that only the driver's container has would leave the pod with the node's own disk.
func TestNodeRefusesFoldersThatKubeletHasNotMade(t *testing.T) {
	t.Parallel()
	for handle, want := range usesOfVolumes() {
		r, seen := &recorder{}, t.TempDir()
		node, unseen := &Node{Disks: r, Mounts: r}, filepath.Join(seen, "snap/kubelet")
		staging, target := unseen+"/plugins/kubernetes.io/csi/globalmount", unseen+"/pods/1/volumes/mount"
		refused := func(_ any, err error) {
			t.Helper()
			if status.Code(err) != codes.FailedPrecondition ||
				!strings.HasSuffix(err.Error(), "node.kubeletDir to "+unseen) {
				t.Errorf("%s: got %v, want a refusal that names node.kubeletDir and %s", handle, err, unseen)
			}
		}

		refused(node.NodeStageVolume(t.Context(), &spec.NodeStageVolumeRequest{
			VolumeId: handle, StagingTargetPath: staging, VolumeCapability: want,
			PublishContext: map[string]string{shares.AddressKey: "127.0.0.1"},
		}))
		refused(node.NodePublishVolume(t.Context(), publishing(handle, want, seen, target)))
		if want.GetBlock() == nil { // a raw disk is published without its staging folder
			refused(node.NodePublishVolume(t.Context(), publishing(handle, want, staging, seen+"/mount")))
		}

		// The node may still have these mounts from a time when the value was right.
		refused(node.NodeUnpublishVolume(t.Context(),
			&spec.NodeUnpublishVolumeRequest{VolumeId: handle, TargetPath: target}))
		refused(node.NodeUnstageVolume(t.Context(),
			&spec.NodeUnstageVolumeRequest{VolumeId: handle, StagingTargetPath: staging}))
		gone := &spec.NodeUnpublishVolumeRequest{VolumeId: handle, TargetPath: seen + "/pods/1/volumes/mount"}
		get(node.NodeUnpublishVolume(t.Context(), gone))(t)

		r.want(t)
		if made := get(os.ReadDir(seen))(t); len(made) > 0 {
			t.Errorf("%s: the driver has made %v", handle, made)
		}
	}
}

func TestKubeletsFolderMayBeALink(t *testing.T) {
	t.Parallel()
	for handle, want := range usesOfVolumes() {
		r, dir, link := &recorder{}, get(filepath.EvalSymlinks(t.TempDir()))(t), t.TempDir()+"/kubelet"
		get(0, os.Symlink(dir, link))(t)
		get(0, os.Mkdir(dir+"/staging", 0o750))(t)
		node := &Node{Disks: r, Mounts: r}

		get(node.NodePublishVolume(t.Context(), publishing(handle, want, link+"/staging", link+"/mount")))(t)
		if last := r.mounts[len(r.mounts)-1]; last.Path != dir+"/mount" {
			t.Errorf("%s: the last mount is %v, want it in %s", handle, last, dir)
		}

		unpublish := &spec.NodeUnpublishVolumeRequest{VolumeId: handle, TargetPath: link + "/mount"}
		get(node.NodeUnpublishVolume(t.Context(), unpublish))(t)
		unstage := &spec.NodeUnstageVolumeRequest{VolumeId: handle, StagingTargetPath: link + "/staging"}
		get(node.NodeUnstageVolume(t.Context(), unstage))(t)
		if len(r.mounts) > 0 {
			t.Errorf("%s: %v stays mounted", handle, r.mounts)
		}
	}
}
