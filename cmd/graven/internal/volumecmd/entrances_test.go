package volumecmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	csispec "github.com/container-storage-interface/spec/lib/go/csi"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/backupcmd"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/kubernetes/csi"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/testcluster"
	"github.com/gravenio/graven/volume/manage"
)

// entrances is a cluster that can meet the example of every option.
type entrances struct {
	*testcluster.Cluster
	t     *testing.T
	api   *openapi.ClientWithResponses
	m     *manage.Manager
	all   spec.Spec
	flags string
	class map[string]string
}

func newEntrances(t *testing.T) *entrances {
	t.Helper()
	if testing.Short() {
		t.Skip("creates a dozen volumes, and restores etcd")
	}
	t.Parallel()
	e := &entrances{Cluster: testcluster.Restorable(t), t: t, class: map[string]string{}}
	for _, o := range spec.Options() {
		e.ok(nil, o.Parse(&e.all, o.Example))
		e.class[o.Name] = o.Example
		e.flags += " --" + o.Name + "=" + o.Text(&e.all)
	}
	client, err := e.Connect("")
	e.ok(nil, err)
	t.Cleanup(client.Close)
	e.api = client.API()
	e.m, err = manage.New(manage.Options{API: e.api, Daemons: client.Daemons, Hostname: "h1", Targets: e.Targets()})
	e.ok(nil, cmp.Or(err, os.MkdirAll(e.MasterKeys(), 0o700)))
	e.ok(nil, masterkey.Folder(e.MasterKeys()).Add(e.all.MasterKey, masterkey.New()))
	e.ok(e.m.InitTarget(t.Context(), "offsite", t.TempDir()))
	e.run("policy set nightly --every daily --keep-last 1")
	await.Until(t, "the agents have the target", func() bool {
		list, _ := apicall.Answer[openapi.TargetList](e.api.ListTargetsWithResponse(t.Context()))
		return len(list.Items) == 1
	})
	return e
}

func (e *entrances) ok(_ any, err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatal(err)
	}
}

// run returns a command's warnings.
func (e *entrances) run(line string) string {
	e.t.Helper()
	args := strings.Fields(line + " --api " + e.URL)
	command := map[string]cmdtest.Command{"volume": New, "policy": NewPolicy, "backup": backupcmd.New}[args[0]]
	_, stderr, status := command.Output(e.t, args...)
	if status != 0 {
		e.t.Fatalf("graven %s: %s", line, stderr)
	}
	return stderr
}

// has expects that a volume has all options but some.
func (e *entrances) has(name string, except ...string) {
	e.t.Helper()
	v, err := e.m.Find(e.t.Context(), name)
	e.ok(nil, err)
	for _, o := range spec.Options() {
		if got, want := o.Text(&v.Spec), o.Text(&e.all); (got == want) == slices.Contains(except, o.Name) {
			e.t.Errorf("volume %s has %s=%q; want %q, unless it is one of %v", name, o.Name, got, want, except)
		}
	}
}

// TestEveryEntrance sets every option, passes it through every entrance, and reads it back. The plugin for
// Proxmox VE runs the command, and the dashboard and the TypeScript client post the job.
func TestEveryEntrance(t *testing.T) {
	e, ctx := newEntrances(t), t.Context()
	const size = 1 << 20
	volumes := apiclient.NewVolumes(e.api, nil)

	e.run("volume create command --size 1MiB" + e.flags)
	e.run("volume create plain --size 1MiB --capacity 64MiB")
	e.run("volume snapshot create plain@s")
	e.run("volume clone plain@s clone" + e.flags)
	e.run("backup create plain@s --target offsite")
	e.run("backup restore plain --target offsite --to restore" + e.flags)
	e.ok(e.m.Create(ctx, "library", manage.CreateOptions{Size: size, Spec: e.all}))
	e.ok(volumes.Upload(ctx, "upload", bytes.NewReader(make([]byte, size)),
		apiclient.UploadOptions{Create: true, Spec: &e.all}))

	job := openapi.JobRequest{Kind: openapi.JobCreate, Volume: "job", SizeBytes: size}
	spec.Into(&job, e.all)
	e.ok(volumes.Run(ctx, job))
	body := openapi.CreateVolumeRequest{Name: "route", SizeBytes: size}
	spec.Into(&body, e.all)
	e.ok(apicall.Checked(e.api.CreateVolumeWithResponse(ctx, nil, body, func(_ context.Context, r *http.Request) error {
		r.Header.Set("Prefer", "wait=30")
		return nil
	})))
	controller := &csi.Controller{API: e.api, Cluster: "graven", MaxSize: 1 << 40, Volumes: e.m}
	claim := &csispec.CreateVolumeRequest{
		Name: "csi", Parameters: e.class, VolumeCapabilities: []*csispec.VolumeCapability{{
			AccessType: &csispec.VolumeCapability_Block{Block: &csispec.VolumeCapability_BlockVolume{}},
			AccessMode: &csispec.VolumeCapability_AccessMode{
				Mode: csispec.VolumeCapability_AccessMode_SINGLE_NODE_WRITER,
			},
		}},
	}
	e.ok(controller.CreateVolume(ctx, claim))
	for name := range strings.FieldsSeq("command clone restore library upload job route csi") {
		e.has(name)
	}

	claim.Name, claim.Parameters["together"] = "refused", "No Name"
	_, refusal := controller.CreateVolume(ctx, claim)
	if _, err := e.m.Find(ctx, claim.Name); refusal == nil || !errors.Is(err, manage.ErrNotFound) {
		t.Errorf("after the refusal %v: %v, want no volume", refusal, err)
	}
	e.run("volume snapshot create command@s")
	e.run("volume clone command@s heir --capacity 64MiB")
	if v, err := e.m.Find(ctx, "heir"); err != nil || v.Spec.Limits != e.all.Limits {
		t.Errorf("got %+v, %v; want the origin's locked limits", v, err)
	}
}

func TestEveryOptionSurvivesABackup(t *testing.T) {
	e := newEntrances(t)
	e.run("volume create v --size 1MiB" + e.flags)
	e.run("backup create v --target offsite")
	list, err := apicall.Answer[openapi.BackupList](
		e.api.ListVolumeBackupsWithResponse(t.Context(), "v", nil))
	if err != nil || len(list.Items) != 1 || list.Items[0].Target != "offsite" {
		t.Errorf("the volume's backups are %+v, %v; want one in offsite", list.Items, err)
	}

	const restore = "backup restore v --target offsite --to "
	e.run(restore + "drill --policy none --iops 5")
	e.has("drill", "together", "claim", "policy", "iops")
	e.run("volume rm v --yes --snapshots")
	for _, to := range []string{"standby --standby", "again"} {
		e.run(restore + to)
		name := strings.Fields(to)[0]
		e.has(name)
		// A standby would keep the group and the claim from a copy. A deletion waits only briefly for a policy's job.
		await.Until(t, "the volume is deleted", func() bool {
			line := "volume rm " + name + " --yes --snapshots --api " + e.URL
			_, said, status := cmdtest.Command(New).Output(t, strings.Fields(line)...)
			if status != 0 && !strings.Contains(said, "job-conflict") {
				t.Fatal(said)
			}
			return status == 0
		})
	}

	e.run("policy rm nightly")
	if said := e.run(restore + "unprotected"); !strings.Contains(said, "--policy=nightly") {
		t.Errorf("the restore said %q, want the missing policy", said)
	}
	e.has("unprotected", "policy")
}

func TestEveryOptionSurvivesAnAdoption(t *testing.T) {
	e := newEntrances(t)
	e.adopt()
	e.has("v")
}

func TestAdoptionRemovesTheRulesThatAreNone(t *testing.T) {
	e := newEntrances(t)
	flags := ui.PlacementFlags{Transport: "none", Labels: []string{"None"}}
	e.ok(nil, flags.Check())
	e.adopt(flags.Removed...)
	v, err := e.m.Find(t.Context(), "v")
	e.ok(nil, err)
	if p := v.Spec.Placement; p.Transport != "" || len(p.Labels) > 0 || p.Media != e.all.Placement.Media {
		t.Errorf("the volume has the rules %+v, want its medium, and no transport or label", p)
	}
}

// adopt creates the volume v with every option, has etcd forget it, and adopts it without some options.
func (e *entrances) adopt(without ...string) {
	t := e.t
	before := e.Backup(t)
	e.run("volume create v --size 1MiB" + e.flags)
	await.Until(t, "the policy's job has ended", func() bool {
		v, err := e.m.Find(t.Context(), "v")
		return err == nil && v.SnapshotCount > 0 && v.Log.Writer == nil
	})
	e.ok(e.m.Set(t.Context(), "v", manage.SetOptions{})) // waits for the description
	e.Restore(t, before)
	await.Until(t, "the adoption", func() bool {
		r, err := e.m.Adopt(t.Context(), apicall.ClusterStore, manage.AdoptOptions{All: true, Without: without})
		return err == nil && len(r.Adopted) == 1
	})
}
