package shares

import (
	"encoding/json"
	"log/slog"
	"testing"

	"github.com/gravenio/graven/kubernetes/internal/kubetest"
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

// shares.clients keeps pods out, so it can't wait for a server's next start. A new image can.
func TestServerRestartsForItsConfiguration(t *testing.T) {
	const volume = "csi-nfs-files"
	k, name := kubetest.New(t), nameOf(volume)
	s := &Servers{Kube: k.Client, Logger: slog.New(slog.DiscardHandler)}
	spec := func(image, clients string) string {
		return "spec: {containers: [{image: " + image + ", env: [{name: CONFIGURATION, value: " + clients + "}]}]}"
	}
	k.Set("persistentvolumes/files", "spec: {csi: {driver: csi.graven.io, volumeHandle: "+volume+"}}")
	k.Set("volumeattachments/a", `{spec: {source: {persistentVolumeName: files}},
  status: {attachmentMetadata: {`+AddressKey+`: 10.96.0.7}}}`)

	for _, c := range []struct {
		name, template     string
		claimFails, wanted bool
	}{
		{name: "no change", template: spec("old", "all")},
		{name: "another image", template: spec("new", "all")},
		{name: "other clients", template: spec("old", "nodes"), wanted: true},
		{name: "other clients, and a claim fails", template: spec("old", "few"), claimFails: true, wanted: true},
	} {
		k.Set("pods/"+name+"-0", spec("old", "all"))
		k.Set("pods/"+name+"-0", "status: {containerStatuses: [{state: {running: {}}}]}")
		k.Set("podtemplates/graven-share", "template: {"+c.template+"}")
		if c.claimFails {
			k.Set("persistentvolumeclaims/"+name, "status: {phase: [unreadable]}")
		}
		err := s.keep(t.Context())
		restarted := k.Field("pods/"+name+"-0", "spec") == nil
		if restarted != c.wanted || (err != nil) != c.claimFails {
			t.Errorf("%s: the server is restarted: %t, want %t; error: %v", c.name, restarted, c.wanted, err)
		}
	}
}

// The StatefulSet replaces no pod, so a server that can't start would never get the values that let it start.
func TestServerThatDoesNotRunGetsANewTemplate(t *testing.T) {
	const volume = "csi-nfs-files"
	k, name := kubetest.New(t), nameOf(volume)
	s := &Servers{Kube: k.Client, Logger: slog.New(slog.DiscardHandler)}
	k.Set("persistentvolumes/files", "spec: {csi: {driver: csi.graven.io, volumeHandle: "+volume+"}}")
	start := func(pool string) {
		t.Helper()
		k.Set("podtemplates/graven-share", "template: {spec: {nodeSelector: {pool: "+pool+"}}}")
		if _, err := s.Start(t.Context(), volume); err != nil {
			t.Fatal(err)
		}
	}

	for _, c := range []struct {
		pool, containers string
		wanted           bool
	}{
		{"first", "", false},
		{"second", "{state: {running: {}}}", false},
		{"second", "", true},
		{"second", "{state: {running: {}}}, {state: {waiting: {}}}", true},
	} {
		k.Remove("pods/" + name + "-0")
		start("first")
		pod, _ := json.Marshal(k.Field("statefulsets/"+name, "spec", "template"))
		k.Set("pods/"+name+"-0", string(pod))
		k.Set("pods/"+name+"-0", "status: {containerStatuses: ["+c.containers+"]}")
		start(c.pool)
		if restarted := k.Field("pods/"+name+"-0", "spec") == nil; restarted != c.wanted {
			t.Errorf("%+v: the server is restarted: %t", c, restarted)
		}
	}
}

// An operator may name a share in a second PersistentVolume, beside a released one or for another namespace.
func TestServerStaysForTheUsersOfAllPersistentVolumes(t *testing.T) {
	const volume = "csi-nfs-files"
	k, name := kubetest.New(t), nameOf(volume)
	s := &Servers{Kube: k.Client}
	k.Set("podtemplates/graven-share", "template: {spec: {}}")
	for pv, size := range map[string]string{"a": "1Gi", "b": "2Gi", "c": "2Gi"} {
		k.Set("persistentvolumes/"+pv,
			"spec: {capacity: {storage: "+size+"}, csi: {driver: csi.graven.io, volumeHandle: "+volume+"}}")
	}
	for _, pv := range []string{"b", "c"} {
		k.Set("volumeattachments/"+pv, "spec: {source: {persistentVolumeName: "+pv+"}}")
	}
	if _, err := s.Start(t.Context(), volume); err != nil {
		t.Fatal(err)
	}
	if size := k.Field("persistentvolumes/"+name, "spec", "capacity", "storage"); size != "2Gi" {
		t.Errorf("the server has the size %v of a PersistentVolume that no node uses", size)
	}
	k.Set("persistentvolumeclaims/"+name, "{spec: {resources: {requests: {storage: 3Gi}}}, status: {phase: Bound}}")
	_, err := s.Start(t.Context(), volume)
	if size := k.Field("persistentvolumeclaims/"+name, "spec", "resources", "requests", "storage"); size != "3Gi" {
		t.Errorf("a mount needs the claim to shrink to %v, which Kubernetes refuses; error: %v", size, err)
	}

	for _, pv := range []string{"b", "c"} {
		k.Set("volumeattachments/"+pv, "metadata: {deletionTimestamp: now}")
		err := s.Release(t.Context(), volume)
		if runs := k.Field("statefulsets/"+name, "kind") != nil; err != nil || runs != (pv == "b") {
			t.Errorf("after the user of %s has left, the server runs: %t; error: %v", pv, runs, err)
		}
	}
}
