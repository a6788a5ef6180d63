package shares

import (
	"testing"

	"github.com/gravenio/graven/internal/kube/kubetest"
)

func TestServerFollowsItsUsers(t *testing.T) {
	const volume = "csi-nfs-files"
	k, name, ctx := kubetest.New(t), nameOf(volume), t.Context()
	s := &Servers{Kube: k.Client}
	want := func(err error, value any, key string, names ...string) {
		t.Helper()
		if got := k.Field(key+"/"+name, names...); err != nil || got != value {
			t.Fatalf("%s has %v in %v, want %v; error: %v", key, got, names, value, err)
		}
	}
	k.Set("podtemplates/graven-share", "template: {spec: {volumes: [{name: export}]}}")
	k.Set("persistentvolumes/files",
		"spec: {capacity: {storage: 1Gi}, csi: {driver: csi.graven.io, volumeHandle: "+volume+"}}")
	_, err := s.Start(ctx, volume)
	want(err, volume+":disk", "persistentvolumes", "spec", "csi", "volumeHandle")
	want(err, "Retain", "persistentvolumes", "spec", "persistentVolumeReclaimPolicy")
	for _, node := range []string{"a", "b"} {
		k.Set("volumeattachments/"+node, `{spec: {source: {persistentVolumeName: files}},
  status: {attachmentMetadata: {`+AddressKey+`: 10.96.0.7}}}`)
	}

	k.Set("persistentvolumes/files", "spec: {capacity: {storage: 2Gi}}")
	k.Set("persistentvolumeclaims/"+name, "status: {phase: Bound}")
	want(s.keep(ctx), "2Gi", "persistentvolumeclaims", "spec", "resources", "requests", "storage")

	// The namespace is deleted. The nodes still have the address mounted.
	for _, kind := range []string{"services/", "persistentvolumeclaims/", "statefulsets/"} {
		k.Remove(kind + name)
	}
	k.Set("persistentvolumes/"+name, "{spec: {claimRef: {uid: former}}, status: {phase: Released}}")
	want(s.keep(ctx), "10.96.0.7", "services", "spec", "clusterIP")
	want(nil, nil, "persistentvolumes", "spec", "claimRef", "uid")

	k.Set("volumeattachments/a", "metadata: {deletionTimestamp: now}")
	want(s.Release(ctx, volume), "StatefulSet", "statefulsets", "kind")
	k.Set("volumeattachments/b", "metadata: {deletionTimestamp: now}")
	want(s.Release(ctx, volume), nil, "statefulsets", "kind")
	want(s.keep(ctx), nil, "statefulsets", "kind")
}
