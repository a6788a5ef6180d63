package volumecmd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	csispec "github.com/container-storage-interface/spec/lib/go/csi"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/kubernetes/csi"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// entrance gives typed values to a volume. It returns what the user is told.
type entrance func(volume string, texts spec.Texts) (warnings string, _ error)

// byCommand also reads the values of the plugin for Proxmox VE, which passes graven_options as flags.
func (e *entrances) byCommand(line string) entrance {
	return func(volume string, texts spec.Texts) (string, error) {
		args := append(strings.Fields(fmt.Sprintf(line, volume)), "--api", e.URL)
		for name, text := range texts {
			args = append(args, "--"+name+"="+text)
		}
		_, stderr, status := cmdtest.Command(New).Output(e.t, args...)
		if status != 0 {
			return "", errors.New(stderr)
		}
		return stderr, nil
	}
}

// byJob is the dashboard's entrance.
func (e *entrances) byJob(volume string, texts spec.Texts) (string, error) {
	job, err := apiclient.NewVolumes(e.api, nil).Run(e.t.Context(),
		openapi.JobRequest{Kind: openapi.JobCreate, Volume: volume, SizeBytes: 1 << 20, Options: texts})
	if err != nil {
		return "", err
	}
	return strings.Join(job.Result.Warnings, "\n"), nil
}

func waiting(_ context.Context, r *http.Request) error {
	r.Header.Set("Prefer", "wait=30")
	return nil
}

func (e *entrances) byPost(volume string, texts spec.Texts) (string, error) {
	v, err := apicall.Answer[openapi.Volume](e.api.CreateVolumeWithResponse(e.t.Context(), nil,
		openapi.CreateVolumeRequest{Name: volume, SizeBytes: 1 << 20, Options: texts}, waiting))
	return v.HostRisk, err
}

func (e *entrances) byPatch(volume string, texts spec.Texts) (string, error) {
	v, err := apicall.Answer[openapi.Volume](e.api.UpdateVolumeWithResponse(e.t.Context(), volume,
		nil, openapi.UpdateVolumeRequest{Options: texts}, waiting))
	return v.HostRisk, err
}

func (e *entrances) byUpload(volume string, texts spec.Texts) (string, error) {
	encoded, _ := json.Marshal(texts)
	r, err := http.NewRequestWithContext(e.t.Context(), http.MethodPut, e.URL+"/v1/volumes/"+volume+"/content",
		strings.NewReader(strings.Repeat("x", 4096)))
	e.ok(nil, err)
	query := r.URL.Query()
	query.Set("create", "true")
	query.Set("options", string(encoded))
	r.URL.RawQuery = query.Encode()
	answer, err := http.DefaultClient.Do(r)
	e.ok(nil, err)
	defer answer.Body.Close()

	var body struct {
		Detail string
		Result openapi.JobResult
	}
	e.ok(nil, json.NewDecoder(answer.Body).Decode(&body))
	if answer.StatusCode != http.StatusOK {
		return "", errors.New(body.Detail)
	}
	return strings.Join(body.Result.Warnings, "\n"), nil
}

func (e *entrances) byClass(volume string, texts spec.Texts) (string, error) {
	controller := &csi.Controller{API: e.api, Cluster: "graven", MaxSize: 1 << 40, Volumes: e.m}
	made, err := controller.CreateVolume(e.t.Context(), &csispec.CreateVolumeRequest{
		Name: volume, Parameters: texts, VolumeCapabilities: []*csispec.VolumeCapability{{
			AccessType: &csispec.VolumeCapability_Block{Block: &csispec.VolumeCapability_BlockVolume{}},
			AccessMode: &csispec.VolumeCapability_AccessMode{
				Mode: csispec.VolumeCapability_AccessMode_SINGLE_NODE_WRITER,
			},
		}},
	})
	return made.GetVolume().GetVolumeContext()[csi.Name+"/warnings"], err
}

// TestTypedValuesAtEveryEntrance gives one table of values to each way of creating or changing a volume.
func TestTypedValuesAtEveryEntrance(t *testing.T) {
	e := newEntrances(t)
	type typed struct{ text, want string }
	accepted := []map[string]typed{{ // a log changes apart from the rest
		"replicas": {" 2", "2"}, "capacity": {"0.0625 G", "64MiB"}, "failure-domain": {"Daemon", "daemon"},
		"transport": {"TCP", "tcp"}, "label": {"site = a", "site=a"}, "media": {"Volatile", "volatile"},
	}, {
		"iops": {"2k", "2000"}, "bandwidth": {"100 MB/s", "100MiB"}, "burst": {"1m", "60s"},
		"lock-limits": {"Yes", "true"}, "locality": {"no", "false"}, "block-size": {"4K", "4KiB"},
		"group": {"Admins, b", "Admins,b"}, "together": {"None", ""}, "policy": {" nightly,", "nightly"},
	}}
	refused := map[string]typed{
		"iops": {"2.000", "such as 2000 or 2k"}, "bandwidth": {"100", "with a unit"}, "burst": {"-3d", "from 100ms"},
		"replicas": {"8", "from 1 to 7"}, "copies": {"1", "must be 2 or 3"}, "capacity": {"1M", "64MiB or more"},
		"failure-domain": {"row", "host rack zone"}, "lock-limits": {"perhaps", "yes or no"},
		"label": {"site=a,site=b", "twice"},
	}
	creating := map[string]entrance{
		"create": e.byCommand("volume create %s --size 1MiB"), "job": e.byJob, "post": e.byPost,
		"upload": e.byUpload, "class": e.byClass,
	}
	changing := map[string]entrance{"set": e.byCommand("volume set %s"), "patch": e.byPatch}

	all := maps.Clone(creating)
	maps.Copy(all, changing)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		batches := []spec.Texts{{}, {}}
		for i, values := range accepted {
			for option, v := range values {
				batches[i][option] = v.text
			}
		}
		if changing[name] != nil {
			e.run("volume create " + name + " --size 1MiB --capacity 80MiB")
		} else {
			maps.Copy(batches[0], batches[1])
			batches = batches[:1]
		}

		for option, v := range refused {
			_, err := all[name](name, spec.Texts{option: v.text})
			if err == nil || !strings.Contains(err.Error(), v.want) {
				t.Errorf("%s with %s=%s: got %v, want %q", name, option, v.text, err, v.want)
			}
		}
		said := ""
		for _, texts := range batches {
			warnings, err := all[name](name, texts)
			e.ok(nil, err)
			said = cmp.Or(said, warnings)
		}
		if !strings.Contains(said, "one failed host stops it") {
			t.Errorf("%s said %q, want a warning about 2 replicas", name, said)
		}
		v, err := e.m.Find(t.Context(), name)
		e.ok(nil, err)
		for _, values := range accepted {
			for option, want := range values {
				if o, _ := spec.Named(option); o.Text(&v.Spec) != want.want {
					t.Errorf("%s with %s=%q: got %q, want %q", name, option, want.text, o.Text(&v.Spec), want.want)
				}
			}
		}
	}
}

// Graven does not choose the names of clients and groups, so a word that means "no limit" can be such a name.
func TestOnlyNoneIsNoOwnerOrGroup(t *testing.T) {
	e := newEntrances(t)
	e.run("volume create set --size 1MiB --capacity 64MiB --group a")
	e.run("volume create patch --size 1MiB --capacity 64MiB --group a")
	all := map[string]entrance{
		"create": e.byCommand("volume create %s --size 1MiB"), "job": e.byJob, "class": e.byClass,
		"set": e.byCommand("volume set %s"), "patch": e.byPatch,
	}
	check := func(name string, enter entrance, texts spec.Texts, want string) {
		t.Helper()
		_, refusal := enter(name, texts)
		v, err := e.m.Find(t.Context(), name)
		e.ok(nil, err)
		if got := fmt.Sprint(v.Log.Owner, v.Log.Groups); refusal != nil || got != want {
			t.Errorf("%s with %v: got %s and %v, want %s", name, texts, got, refusal, want)
		}
	}
	for name, enter := range all {
		check(name, enter, spec.Texts{"group": "unlimited", "owner": "off"}, "off[unlimited]")
	}
	check("set", all["set"], spec.Texts{"group": " None"}, "off[]")
}

// With two storage hosts, no other host can take the second copy that each write needs.
func TestWarnsOfMinCopiesWithoutASpareHost(t *testing.T) {
	e := newEntrances(t)
	const warning = "one failed host stops its writes"
	create, safe := e.byCommand("volume create %s --size 1MiB"), spec.Texts{"min-copies": "2", "capacity": "64MiB"}
	if said, err := create("roomy", safe); err != nil || strings.Contains(said, warning) {
		t.Fatalf("with three storage hosts: got %q and %v, want no warning", said, err)
	}

	v, err := e.m.Find(t.Context(), "roomy")
	e.ok(nil, err)
	e.ok(e.api.DrainDaemonWithResponse(t.Context(), v.Copies[0].DaemonID, nil))
	safe["replicas"] = "1" // the daemon takes no replica either
	all := map[string]entrance{"create": create, "job": e.byJob, "class": e.byClass, "post": e.byPost}
	for name, enter := range all {
		if said, err := enter(name, safe); err != nil || !strings.Contains(said, warning) {
			t.Errorf("%s with two storage hosts: got %q and %v, want %q", name, said, err, warning)
		}
	}
}

// A volume also gets too few replicas in other ways than by a first request for its creation.
func TestWarnsOfTheHostRiskOnce(t *testing.T) {
	e, ctx := newEntrances(t), t.Context()
	once := func(way, said string, err error) {
		t.Helper()
		if err != nil || strings.Count(said, "one failed host stops it") != 1 {
			t.Errorf("%s: got %q and %v, want one warning", way, said, err)
		}
	}
	two := spec.Texts{"replicas": "2", "capacity": "64MiB"}
	before := e.Backup(t)

	e.run("volume create v --size 1MiB --capacity 64MiB")
	said, err := e.byCommand("volume set %s")("v", two)
	once("volume set", said, err)
	if want := "warning: volume v: each write needs both"; !strings.Contains(said, want) {
		t.Errorf("volume set: got %q, want %q", said, want)
	}
	job, err := apiclient.NewVolumes(e.api, nil).Run(ctx,
		openapi.JobRequest{Kind: openapi.JobReconfigure, Volume: "v", Replicas: 1})
	e.ok(nil, err)
	once("the job reconfigure", strings.Join(job.Result.Warnings, "\n"), nil)

	for _, way := range []string{"CreateVolume", "CreateVolume after a timeout"} {
		said, err := e.byClass("claim", two)
		once(way, said, err)
	}

	e.run("volume rm claim --yes")
	e.run("volume snapshot create v@s")          // a disk that was never used has no description yet
	e.ok(e.m.Set(ctx, "v", manage.SetOptions{})) // waits for the description
	e.Restore(t, before)
	var warnings []string
	await.Until(t, "the adoption", func() bool {
		r, err := e.m.Adopt(ctx, apicall.ClusterStore, manage.AdoptOptions{All: true, Replicas: 2})
		if r != nil {
			warnings = append(warnings, r.Warnings...)
		}
		return err == nil && len(r.Adopted) == 1
	})
	once("the adoption", strings.Join(warnings, "\n"), nil)
}

// The job replaces all rules of placement, where the same options in a PATCH keep the others.
func TestJobForAnExistingVolumeRefusesOptions(t *testing.T) {
	e := newEntrances(t)
	e.run("volume create v --size 1MiB --capacity 64MiB --label site=a")
	_, err := apiclient.NewVolumes(e.api, nil).Run(t.Context(),
		openapi.JobRequest{Kind: openapi.JobReconfigure, Volume: "v", Options: spec.Texts{"transport": "tcp"}})
	if !openapi.IsProblem(err, openapi.ProblemInvalidRequest) {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestCloneTakesTheMinCopiesThatAreNamed(t *testing.T) {
	e := newEntrances(t)
	e.run("volume create origin --size 1MiB --capacity 64MiB --min-copies 2")
	e.run("volume snapshot create origin@s")
	e.run("volume clone origin@s heir --capacity 64MiB")
	e.run("volume clone origin@s command --capacity 64MiB --min-copies 1")
	e.ok(apiclient.NewVolumes(e.api, nil).Run(t.Context(), openapi.JobRequest{
		Kind: openapi.JobClone, Volume: "job", From: &openapi.SnapshotOf{Volume: "origin", Snapshot: "s"},
		Options: spec.Texts{"min-copies": "1", "capacity": "64MiB"},
	}))
	for name, want := range map[string]int32{"heir": 2, "command": 1, "job": 1} {
		v, err := e.m.Find(t.Context(), name)
		e.ok(nil, err)
		if v.Spec.MinCopies != want {
			t.Errorf("%s has min-copies %d, want %d", name, v.Spec.MinCopies, want)
		}
	}
}

// An empty list of policies turns the default policy off, unless the options ask for it.
func TestDefaultPolicyBesideNoPolicy(t *testing.T) {
	e := newEntrances(t)
	create := e.byCommand("volume create %s --size 1MiB")
	all := map[string]entrance{"create": create, "job": e.byJob, "class": e.byClass}
	for way, enter := range all {
		for name, texts := range map[string]spec.Texts{
			"on":  {"capacity": "64MiB", "policy": "none", "default-policy": "on"},
			"off": {"capacity": "64MiB", "policy": "none"},
		} {
			e.ok(enter(way+"-"+name, texts))
			v, err := e.m.Find(t.Context(), way+"-"+name)
			e.ok(nil, err)
			if isOn := v.Spec.DefaultPolicy == nil || *v.Spec.DefaultPolicy; isOn != (name == "on") {
				t.Errorf("%s with %v: the default policy is on: %t", way, texts, isOn)
			}
		}
	}
}
