package releases

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
)

// volumeArchives has the volumes of releases since 0.6.0; see testdata/released/README.md.
const volumeArchives = "testdata/released/volumes"

// TestReleasedVolumes opens volumes with a past: upgraded, rolled back, cloned, resized, moved, merged
// and imported by an earlier release. It compares every disk and snapshot, and goes on using them.
func TestReleasedVolumes(t *testing.T) {
	e2e.Long(t)
	for _, archive := range releasedArchives(t, volumeArchives) {
		t.Run(strings.TrimSuffix(filepath.Base(archive), ".tar.gz"), func(t *testing.T) {
			t.Parallel()
			r := &releasedVolumes{released: released{t: t, dir: t.TempDir(), program: "graven"}}
			unpackSparse(t, archive, r.dir)
			r.disks = expected[map[string]string](&r.released, "disks.json")
			r.start(3)
			r.checkList()
			for _, name := range slices.Sorted(maps.Keys(r.disks)) {
				r.has(name, name)
				if !strings.Contains(name, "@") {
					r.run("volume", "check", name)
				}
			}
			r.changeVolumes()
			r.useSettings()
			r.checkStatus()
		})
	}
}

// releasedVolumes is the cluster that serves an archive of volumes.
type releasedVolumes struct {
	released
	disks map[string]string // the content of each VOLUME and VOLUME@SNAPSHOT
}

func (r *released) folder() string { return filepath.Join(r.dir, "store") }

func (r *released) file(name string) string { return filepath.Join(r.dir, "files", name) }

func (r *released) createSmall(name string, flags ...string) {
	r.t.Helper()
	r.run(append([]string{"volume", "create", name, "--capacity", "64MiB", "--replicas", "1"}, flags...)...)
}

// serve is gateway on a host whose name does not depend on this machine.
func (r *released) serve(volume string, flags ...string) (*e2e.Process, *nbdload.Client) {
	r.t.Helper()
	return r.gateway(volume, append(flags, "--hostname", "pinned")...)
}

// change sends a write, zeroes, or a trim of whole blocks, and applies it to a model of the disk.
func (r *released) change(client *nbdload.Client, disk []byte, request *nbdload.Request) {
	r.t.Helper()
	r.ok(client.Exchange(request))
	if !request.Answered || request.Code != 0 {
		r.t.Fatalf("%+v", request)
	}
	wrote := slices.Repeat([]uint32{request.ID}, int(request.End-request.First)) // 0 for zeroes
	copy(disk[request.First*nbdload.Sector:], nbdload.AppendContent(nil, wrote, request.First))
}

// checkList compares the volumes' records, and tells the cluster where the folder is now.
func (r *releasedVolumes) checkList() {
	r.t.Helper()
	describe := func(list openapi.VolumeList) (lines []string) {
		for _, v := range list.Items {
			lines = append(lines, fmt.Sprintln(v.Name, v.VolumeID, v.SizeBytes, v.Stores, v.SnapshotCount, v.CloneCount, v.ClonedFrom != nil))
		}
		return lines
	}
	want := expected[openapi.VolumeList](&r.released, "volumes.json")
	if got, want := describe(asked[openapi.VolumeList](&r.released, "volume", "ls")), describe(want); !slices.Equal(got, want) {
		r.t.Errorf("volumes:\n%s\nwant\n%s", got, want)
	}
	for _, v := range want.Items {
		if !apicall.InCluster(&v) {
			r.run("volume", "set", v.Name, "--store", r.folder())
		}
	}
	if _, errs, _ := e2e.Run(r.t, nil, "volume", "takeover", "resized", "--if-free", "--hostname", "other", "--api", r.API); !strings.Contains(errs, "pinned") {
		r.t.Errorf("a pinned volume has left its host: %s", errs)
	}
	await.Until(r.t, func() string { return "the killed gateway keeps its lease" }, func() bool { return r.Volume("grandchild").State != openapi.VolumeServed })
}

// read returns the content of a volume or a snapshot.
func (r *releasedVolumes) read(name string, flags ...string) (disk []byte) {
	r.t.Helper()
	if strings.Contains(name, "@") {
		image := filepath.Join(r.t.TempDir(), "image")
		r.run("volume", "export", name, "--format", "raw", "--out", image)
		disk, err := os.ReadFile(image)
		r.ok(err)
		return disk
	}
	gateway, client := r.serve(name, flags...)
	for at, end := uint64(0), uint64(r.Volume(name).SizeBytes)/nbdload.Sector; at < end; at += smallDisk / nbdload.Sector {
		request := &nbdload.Request{Command: nbdload.Read, Sectors: nbdload.Sectors{First: at, End: at + smallDisk/nbdload.Sector}}
		r.ok(client.Exchange(request))
		disk = append(disk, request.Data...)
	}
	r.ok(client.Close())
	gateway.Send(r.t, syscall.SIGTERM)
	gateway.Exit(r.t)
	return disk
}

// has checks that a volume or a snapshot has the content that the archive names for another.
func (r *releasedVolumes) has(name, as string, flags ...string) {
	r.t.Helper()
	if got, want := content(r.read(name, flags...)), r.disks[as]; got != want {
		r.t.Errorf("%s has the content %s, want %s as %s had", name, got, want, as)
	}
}

// changeVolumes runs the commands that depend on a volume's past.
func (r *releasedVolumes) changeVolumes() {
	r.t.Helper()
	for _, name := range []string{"upgraded", "merged", "folder-grandchild"} {
		want := r.read(name)
		gateway, client := r.serve(name)
		r.change(client, want, &nbdload.Request{Command: nbdload.Write, ID: 7000, Sectors: nbdload.Sectors{First: 3, End: 90}})
		r.ok(client.Close())
		gateway.Send(r.t, syscall.SIGTERM)
		gateway.Exit(r.t)
		e2e.Compare(r.t, r.read(name), want)
	}

	r.run("volume", "import", "imported", r.file("next.diff"))
	r.has("imported@next", "exported@next")
	r.createSmall("restored", "--from", r.file("full.diff"), "--store", r.folder())
	r.has("restored", "exported@full")

	r.run("volume", "snapshot", "rollback", "rolled@abandoned", "--yes")
	r.run("volume", "snapshot", "rm", "rolled@abandoned")
	r.has("rolled", "rolled@abandoned")
	r.has("rolled@last", "rolled@last")

	r.createSmall("sibling", "--from", "child@base")
	r.run("volume", "rm", "child", "--snapshots", "--yes")
	r.has("sibling", "child@base")
	r.has("grandchild", "grandchild")
	r.run("volume", "rm", "folder-grandchild", "--yes")
	r.has("folder-child", "folder-child")

	r.run("volume", "move", "upgraded", "--store", apicall.ClusterStore)
	r.has("upgraded@mixed", "upgraded@mixed")
	r.run("volume", "move", "moved", "--store", r.t.TempDir())
	r.has("moved@before", "moved@before")
}

// useSettings runs a gateway, a server and clients with the archive's config files, certificates and token.
func (r *releasedVolumes) useSettings() {
	r.t.Helper()
	r.has("moved", "moved", "--config", r.file("gateway.yaml"))

	ca := r.file("ca/ca.crt")
	server := e2e.Start(r.t, nil, "server", "--config", r.file("server.yaml"),
		"--etcd-endpoints", r.Process.Await(r.t, `(?m)^etcd .*(unix:\S+|http://\S+)`)[1],
		"--tls-ca", ca, "--tls-cert", r.file("api.crt"), "--tls-key", r.file("api.key"), "--tokens", r.file("tokens"))
	client := []string{"--api", "https://" + server.Await(r.t, `address=(127\.0\.0\.1:[0-9]+)\s`)[1], "--tls-ca", ca, "--config", r.file("client.yaml")}
	admin, viewer := []string{"--tls-cert", r.file("admin.crt"), "--tls-key", r.file("admin.key")}, []string{"--token-file", r.file("viewer.token")}
	for _, caller := range [][]string{admin, viewer} {
		var out, errs string
		await.Until(r.t, func() string { return out + errs }, func() bool {
			var v openapi.Volume
			out, errs, _ = e2e.Run(r.t, nil, slices.Concat([]string{"volume", "show", "moved"}, client, caller)...)
			return json.Unmarshal([]byte(out), &v) == nil && v.Name == "moved"
		})
	}
	if _, errs, _ := e2e.Run(r.t, nil, slices.Concat([]string{"volume", "rename", "moved", "other"}, client, viewer)...); !strings.Contains(errs, `"status":403`) {
		r.t.Errorf("a viewer renames a volume: %s", errs)
	}
	server.Send(r.t, syscall.SIGTERM)
	server.Exit(r.t)
}
