package volumecmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/nvmehost"
	"github.com/gravenio/graven/test/testcluster"
	"github.com/gravenio/graven/volume/manage"
)

func nqnOf(host string) string { return "nqn.2014-08.org.example:" + host }

// mappedDisk is a host's device for one mapping.
type mappedDisk struct {
	*nvmehost.Disk
	openapi.Mapping
	t *testing.T
}

func (s *site) mapTo(volume, host, flags string) openapi.Mapping {
	s.t.Helper()
	line := fmt.Sprintf("volume map %s %s --host-nqn %s -o json %s", volume, host, nqnOf(host), flags)
	out, said, status := s.try(line)
	var r struct{ Mapping openapi.Mapping }
	if err := json.Unmarshal([]byte(out), &r); err != nil || status != 0 {
		s.t.Fatalf("map %s to %s: exit status %d: %s", volume, host, status, said)
	}
	return r.Mapping
}

func discovered(t *testing.T, address, nqn, subsystem string) (addresses []string) {
	t.Helper()
	portals, err := nvmehost.Discover(address, nqn)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range portals {
		if p.Subsystem == subsystem {
			addresses = append(addresses, p.Address)
		}
	}
	return addresses
}

// connectAll waits until each agent shows the mapping with all its portals.
func connectAll(t *testing.T, m openapi.Mapping) mappedDisk {
	t.Helper()
	var addresses []string
	for _, p := range m.Paths {
		await.Until(t, "discovery names the paths", func() bool {
			addresses = discovered(t, p.Address, m.HostNqn, m.SubsystemNqn)
			return len(addresses) == 3
		})
	}
	o := nvmehost.Options{Host: m.HostNqn, Subsystem: m.SubsystemNqn}
	if key, err := nvmewire.ParseKey(m.Key); err == nil {
		o.Key = &key
	}
	d := mappedDisk{nvmehost.NewDisk(o, addresses...), m, t}
	t.Cleanup(d.Close)
	return d
}

func (d mappedDisk) try(value uint64) error {
	ctx, cancel := context.WithTimeout(d.t.Context(), await.Patience)
	defer cancel()
	return d.Put(ctx, 0, value)
}

// works writes on one path, and reads on the next.
func (d mappedDisk) works(value uint64) {
	d.t.Helper()
	if err := d.try(value); err != nil {
		d.t.Fatal(err)
	}
	d.Prefer((d.Present() + 1) % 3)
	d.holds(value)
}

func (d mappedDisk) holds(want uint64) {
	d.t.Helper()
	if got, err := d.Get(d.t.Context(), 0); got != want || err != nil {
		d.t.Fatalf("the disk has %d, want %d: %v", got, want, err)
	}
}

func (d mappedDisk) isRefused() {
	d.t.Helper()
	for i := range 3 {
		d.Prefer(i)
		if err := d.try(666); !errors.Is(err, nvmehost.StatusError(nvmewire.AccessDenied)) {
			d.t.Fatalf("a write on path %d: %v, want that it is denied", i, err)
		}
	}
}

// identity returns what a host compares to join paths into one device.
func (d mappedDisk) identity(path int) string {
	d.t.Helper()
	controller, err := d.Path(path).Identify(nvmewire.IdentifyController, 0)
	ids, failed := d.Path(path).Identify(nvmewire.IdentifyDescriptors, 1)
	if err != nil || failed != nil {
		d.t.Fatal(err, failed)
	}
	return fmt.Sprintf("%s %x", controller[4:24], ids[:40])
}

func (s *site) pathStates(volume string) (states []string) {
	for _, c := range mappedClients(s.find(volume)) {
		for _, p := range c.Mapping.Paths {
			states = append(states, p.State)
		}
	}
	slices.Sort(states)
	return states
}

// awaitPortals returns when all agents accept NVMe hosts.
func (s *site) awaitPortals(volume string) {
	s.t.Helper()
	await.Until(s.t, "three portals", func() bool {
		_, _, status := s.try("volume map " + volume + " probe --host-nqn nqn.probe")
		return status == 0 && len(s.pathStates(volume)) == 3
	})
	s.run("volume unmap " + volume + " probe")
}

func (s *site) as(user string) (*manage.Manager, *openapi.ClientWithResponses) {
	s.t.Helper()
	client, err := s.Connect(user)
	s.ok(nil, err)
	s.t.Cleanup(client.Close)
	m, err := manage.New(manage.Options{API: client.API(), Daemons: client.Daemons, Hostname: "h1"})
	s.ok(nil, err)
	return m, client.API()
}

func newMappedSite(t *testing.T) *site {
	t.Parallel()
	if testing.Short() && t.Name() != "TestNoWriteOfAnEndedMappingTakesEffect" {
		t.Skip("runs a cluster of its own")
	}
	s := &site{entrances: &entrances{Cluster: testcluster.Restorable(t), t: t}}
	s.m, s.api = s.as("")
	s.run("volume create v --size 16MiB --capacity 64MiB")
	s.awaitPortals("v")
	return s
}

func TestNoWriteOfAnEndedMappingTakesEffect(t *testing.T) {
	s := newMappedSite(t)
	first := connectAll(t, s.mapTo("v", "h7", ""))
	first.works(1)
	s.fails("volume map v h8 --host-nqn "+nqnOf("h8"), "mapped to host h7")
	s.fails("volume unpublish v", "graven volume unmap")

	s.run("volume unmap v h7")
	second := connectAll(t, s.mapTo("v", "h7", ""))
	second.works(2)
	first.isRefused()
	second.holds(2)

	s.run("volume evict v h7")
	second.isRefused()
	s.fails("volume map v h7 --host-nqn "+nqnOf("h7"), "graven volume admit")
	s.run("volume admit v h7")
	second.isRefused()
	third := connectAll(t, s.mapTo("v", "h7", ""))
	third.holds(2)
	s.run("volume unpublish v --force")
	s.run("volume rm v --yes")
}

func TestMappedVolumeIsShownAndGrows(t *testing.T) {
	s := newMappedSite(t)
	m := s.mapTo("v", "h7", "")
	text, _, _ := s.try("volume map v h7")
	want := strings.Replace("nvme connect-all -t tcp -a "+m.Paths[0].Address, ":", " -s ", 1)
	if !strings.Contains(text, want+" --ctrl-loss-tmo=-1 -S "+m.Key+"\n") {
		t.Errorf("a repetition lacks %q with the first key:\n%s", want, text)
	}
	d := connectAll(t, m)
	await.Until(t, "a host counts as connected before its first command", func() bool {
		status, err := apicall.Answer[openapi.Status](s.api.GetStatusWithResponse(t.Context()))
		return err == nil && status.Volumes.ConnectedClients == 1
	})
	s.run("volume takeover v --hostname h7") // it has the volume already
	if err := d.try(1); err != nil {
		t.Fatal(err)
	}
	await.Until(t, "the paths are shown", func() bool {
		return fmt.Sprint(s.pathStates("v")) == "[active standby standby]"
	})
	for _, line := range []string{"volume show v", "volume show v -o json", "volume clients v -o json"} {
		if out, _, _ := s.try(line); !strings.Contains(out, m.Paths[2].Address) || strings.Contains(out, "DHHC") {
			t.Errorf("graven %s shows the key, or no path:\n%s", line, out)
		}
	}

	s.run("volume resize v 32MiB")
	for i := range 3 {
		for <-d.Path(i).Events != nvmewire.EventNamespace { //nolint:revive // other events are about the path
		}
		if size, err := d.Path(i).Size(); size != 32<<20 {
			t.Errorf("path %d names the size %d: %v", i, size, err)
		}
	}
	if err := d.Put(t.Context(), 31<<20, 1); err != nil {
		t.Errorf("a write to the new part: %v", err)
	}
	s.EndGateway(s.find("v").VolumeID)
	d.works(2)
	d.Close()
	await.Until(t, "the paths have gone", func() bool {
		return fmt.Sprint(s.pathStates("v")) == "[disconnected disconnected disconnected]"
	})
}

func TestIdentityOfAMappedVolume(t *testing.T) {
	s := newMappedSite(t)
	d := connectAll(t, s.mapTo("v", "h7", ""))
	d.works(1)
	identity := d.identity(0)
	if d.identity(1) != identity || d.identity(2) != identity {
		t.Error("the paths disagree on the disk")
	}
	s.run("volume snapshot create v@s")
	d.works(2)
	s.run("volume create copy --from v@s --capacity 64MiB")
	clone := connectAll(t, s.mapTo("copy", "h7", ""))
	clone.holds(1)
	if clone.identity(0) == identity || clone.Key != d.Key {
		t.Errorf("the clone has its origin's identity, or the host has two keys")
	}
	if shown := discovered(t, d.Paths[0].Address, nqnOf("h8"), d.SubsystemNqn); len(shown) > 0 {
		t.Errorf("discovery shows another host's volume at %v", shown)
	}

	s.run("volume unmap v h7")
	s.run("volume unpublish v")
	s.run("volume rename v w")
	renamed := connectAll(t, s.mapTo("w", "h7", ""))
	renamed.holds(2)
	if renamed.identity(1) != identity {
		t.Error("a rename has changed the disk's identity")
	}
	d.isRefused()
}

func TestMappingsOfSharedAndMigratingVolumes(t *testing.T) {
	s := newMappedSite(t)
	source := connectAll(t, s.mapTo("v", "h7", "--no-key"))
	source.works(1)
	s.run("volume join v --hostname h8")
	target := connectAll(t, s.mapTo("v", "h8", ""))
	target.holds(1)
	source.works(2)
	target.works(3)
	source.isRefused()

	s.run("volume unmap v h8")
	s.run("volume admit v h7")
	s.run("volume publish v --shared")
	a, b := connectAll(t, s.mapTo("v", "h7", "")), connectAll(t, s.mapTo("v", "h8", ""))
	a.works(4)
	b.holds(4)
	s.run("volume evict v h7")
	a.isRefused()
	b.works(5)
}

func TestMappingsOutlastARestoreOfEtcd(t *testing.T) {
	s := newMappedSite(t)
	former := connectAll(t, s.mapTo("v", "h7", ""))
	former.works(1)
	backup := s.Backup(t)
	s.run("volume unmap v h7")
	m := s.mapTo("v", "h8", "")
	d := connectAll(t, m)

	s.Restore(t, backup)
	d.works(2)
	await.Until(t, "the gateway has reported its mapping", func() bool {
		v, err := s.m.Find(t.Context(), "v")
		return err == nil && len(mappedClients(v)) == 1 && mappedClients(v)[0].Name == "h8"
	})
	former.isRefused()
	s.EndGateway(s.find("v").VolumeID)
	d.Close()
	connectAll(t, m).works(3)
}

func TestMapRefusesWrongInput(t *testing.T) {
	s := newMappedSite(t)
	key, file := nvmewire.NewKey().Text(), filepath.Join(t.TempDir(), "key")
	s.ok(nil, os.WriteFile(file, []byte("\ufeff"+key+"\r\n"), 0o600))
	s.ok(nil, os.WriteFile(file+".cut", []byte(key[:30]), 0o600))
	if m := s.mapTo("v", "h7", "--key-file "+file); m.Key != key {
		t.Errorf("the mapping has the key %q, want that of the file", m.Key)
	}
	h7 := "volume map v h7 --host-nqn " + nqnOf("h7")
	for line, text := range map[string]string{
		"volume map v h9":                           "--host-nqn",
		"volume map v h7 --host-nqn h7":             "/etc/nvme/hostnqn",
		"volume map v h/7 --host-nqn nqn.x":         "HOST is",
		"volume map v h7 --host-nqn nqn.x":          "to change the NQN",
		"volume map v h8 --host-nqn " + nqnOf("h7"): "host h7 has that NQN",
		h7 + " --no-key":                            "to change the key",
		h7 + " --key-file " + file + ".cut":         "copy it again",
		h7 + " --no-key --key-file " + file:         "contradicts",
	} {
		s.fails(line, text)
	}
	if _, said, status := s.try("volume unmap v h9"); status != 1 || !strings.Contains(said, "stays mapped to h7") {
		t.Errorf("unmap of another host: exit status %d: %s", status, said)
	}
}

// A key opens all of a host's volumes that one user has mapped, so no other user may learn or choose it.
func TestKeyOfAMappingStaysWithItsUser(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("runs a cluster of its own")
	}
	audit := filepath.Join(t.TempDir(), "audit")
	f, err := os.Create(audit)
	c := testcluster.WithTenants(t, slog.New(slog.NewJSONHandler(f, nil)), "ann", "bob")
	s := &site{entrances: &entrances{Cluster: c, t: t}}
	s.ok(nil, err)
	request := openapi.MapRequest{HostNqn: nqnOf("h7")}
	mapOwn := func(user string) (m openapi.Mapping) {
		volumes, _ := s.as(user)
		s.ok(volumes.Create(t.Context(), user, manage.CreateOptions{Size: 16 << 20, LogCapacity: 64 << 20}))
		await.Until(t, "three portals", func() bool {
			r, err := volumes.Map(t.Context(), user, "h7", request)
			if err == nil {
				m = r.Mapping
			}
			return len(m.Paths) == 3
		})
		return m
	}
	ofAnn, ofBob := mapOwn("ann"), mapOwn("bob")
	if ofAnn.Key == ofBob.Key {
		t.Error("a user has got another user's key")
	}
	bob, _ := s.as("bob")
	if _, err := bob.Unmap(t.Context(), "ann", "h7"); err == nil {
		t.Error("a user has unmapped another user's volume")
	}

	admin, api := s.as("admin")
	v, err := admin.Find(t.Context(), "ann")
	s.ok(nil, err)
	change := openapi.SetLogOwnerRequest{Owner: "bob"}
	_, err = apicall.Checked(api.SetLogOwnerWithResponse(t.Context(), v.Log.LogID, nil, change))
	if !openapi.IsProblem(err, openapi.ProblemLogInUse) {
		t.Errorf("a new owner of a volume that the former owner's host has: %v", err)
	}
	if r, err := admin.Map(t.Context(), "ann", "h7", request); err != nil || r.Mapping.Key != ofAnn.Key {
		t.Errorf("an admin repeats a mapping: %v", err)
	}
	s.ok(admin.Unmap(t.Context(), "bob", "h7"))
	ofAdmin, err := admin.Map(t.Context(), "bob", "h7", request)
	s.ok(nil, err)
	if ofAdmin.Mapping.Key == ofAnn.Key {
		t.Error("an admin's mapping has a key that a user knows")
	}
	if _, err := bob.Map(t.Context(), "bob", "h7", request); !openapi.IsProblem(err, openapi.ProblemOtherHost) {
		t.Errorf("the owner repeats an admin's mapping: %v", err)
	}
	text, _ := os.ReadFile(audit)
	if !bytes.Contains(text, []byte(request.HostNqn)) || bytes.Contains(text, []byte("DHHC")) {
		t.Errorf("the audit log lacks the NQN, or has a key:\n%s", text)
	}
}

// The host has the disk mounted, so nothing may replace the disk's contents, and a standby takes no writes.
func TestMappedVolumeAndItsBackups(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.run("volume create v --size 16MiB --capacity 64MiB --block-size 4096")
	s.awaitPortals("v")
	connect := func(volume string) mappedDisk {
		d := connectAll(t, s.mapTo(volume, "h7", ""))
		d.BlockSize = 4096
		return d
	}
	d := connect("v")
	d.works(1)
	identity := d.identity(0)
	s.run("backup create v")
	d.works(2)
	s.fails("backup restore v --in-place", "published")
	s.fails("volume demote v --target offsite", "published")
	s.run("backup restore v --to standby --standby")
	s.fails("volume map standby h7 --host-nqn "+nqnOf("h7"), "promote")
	d.holds(2)

	s.run("volume unmap v h7")
	s.run("volume unpublish v")
	s.run("backup restore v --in-place")
	restored := connect("v")
	restored.holds(1)
	if restored.identity(0) != identity {
		t.Error("a restore in place has changed the disk's identity")
	}
	d.isRefused()
	s.run("volume promote standby --force")
	connect("standby").holds(1)
}
