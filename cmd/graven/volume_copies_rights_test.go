package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
)

// Alice gives Bob a clone. With the grants that the API gives him, he can't read what she wrote after the snapshot, and can't remove what her other
// clone needs. Agents move the copies of her deleted volume while he serves his clone, and they are freed with the last clone.
func TestCloneOfAnotherClient(t *testing.T) {
	skipShort(t)
	c := startDev(t, t.TempDir(), "--tls", "--ttl", "2s", "--pool-size", "512MiB")
	dir := t.TempDir()
	for _, name := range []string{"alice", "bob"} {
		must(t, "ca", "issue", "client", name, "--dir", filepath.Join(c.data, "tls"), "--out", filepath.Join(c.data, "tls"))
	}
	run := func(who string, args ...string) string { return must(t, append(args, c.as(who)...)...) }
	show := func(name string) (v openapi.Volume) {
		if err := json.Unmarshal([]byte(run("admin", "volume", "show", name, "-o", "json")), &v); err != nil {
			t.Fatal(err)
		}
		return v
	}
	write := func(content []byte) {
		image := filepath.Join(dir, "image")
		if err := os.WriteFile(image, content, 0o600); err != nil {
			t.Fatal(err)
		}
		run("alice", "volume", "import", "v1", image, "--yes")
	}
	shared, secret := randomBytes(1, 4<<20), randomBytes(2, 4<<20)
	run("alice", "volume", "create", "v1", "--size", "4MiB", "--capacity", "64MiB", "--store", "cluster://")
	write(shared)
	run("alice", "volume", "snapshot", "create", "v1@s")
	run("alice", "volume", "create", "c1", "--from", "v1@s", "--capacity", "64MiB")
	run("alice", "volume", "create", "c2", "--from", "v1@s", "--capacity", "64MiB")
	run("alice", "volume", "set", "c1", "--owner", "bob")
	write(secret)
	origin, bob := show("v1"), newCopyUser(t, c, "bob")

	var segments []string
	granted, err := bob.grant("c1", openapi.ChangeCopiesRequest{})
	if err != nil {
		t.Fatal(err)
	}
	for _, at := range granted.Origins {
		client, sawShared := bob.open(at, granted.Grant), false
		if err := client.List(t.Context(), "", func(string, int64) error { return nil }); !errors.Is(err, copies.ErrRights) {
			t.Errorf("Bob lists the origin: %v", err)
		}
		folder := copies.Folder(at.Dir, at.CopyID)
		files, _ := filepath.Glob(filepath.Join(folder, origin.VolumeID, "*", "*"))
		for _, file := range files {
			name := strings.TrimPrefix(file, folder+"/")
			b, _ := client.Tail(t.Context(), name, copies.MaxObject)
			if bytes.Contains(b, secret[:64]) {
				t.Errorf("Bob reads in %s what Alice wrote after the snapshot", name)
			}
			if bytes.Contains(b, shared[:64]) {
				sawShared, segments = true, append(segments, name)
			}
		}
		if !sawShared {
			t.Errorf("Bob does not get the snapshot's blocks from daemon %s", at.DaemonID)
		}
	}

	run("alice", "volume", "rm", "v1", "--snapshots", "--yes")
	gateway := start(t, nil, append([]string{"volume", "serve", "c1", "--socket", filepath.Join(dir, "s")}, c.as("bob")...)...)
	gateway.await(t, "is ready at")
	log, grants := show("c1").Log, []string{granted.Grant}
	for _, r := range []openapi.ChangeCopiesRequest{{}, {WriterID: log.Writer.WriterID, Epoch: log.Epoch}} {
		if set, err := bob.grant(origin.VolumeID, r); err == nil {
			grants = append(grants, set.Grant)
		}
	}
	for _, at := range granted.Origins {
		for _, token := range grants {
			if err := bob.open(at, token).Delete(t.Context(), segments[0]); !errors.Is(err, copies.ErrRights) {
				t.Fatalf("Bob deletes a segment of the origin: %v", err)
			}
		}
	}

	whole := func(who, volume string) {
		t.Helper()
		out := filepath.Join(t.TempDir(), "out")
		run(who, "volume", "check", volume)
		run(who, "volume", "snapshot", "create", volume+"@now")
		run(who, "volume", "export", volume+"@now", "--format", "raw", "--out", out)
		got, err := os.ReadFile(out)
		if err != nil {
			t.Fatal(err)
		}
		compare(t, got, shared)
	}
	whole("alice", "c2")
	run("alice", "volume", "rm", "c2", "--snapshots", "--yes")
	drained := granted.Origins[0]
	run("admin", "daemon", "drain", drained.DaemonID)
	eventuallyWithin(t, tendPatience, func() string { return "a copy of the deleted volume stays on a drained disk" }, func() bool {
		now, err := bob.grant("c1", openapi.ChangeCopiesRequest{})
		return err == nil && !slices.ContainsFunc(now.Origins, func(o openapi.VolumeCopy) bool { return o.CopyID == drained.CopyID })
	})
	gateway.signal(t, syscall.SIGTERM)
	gateway.exit(t)
	whole("bob", "c1")
	run("bob", "volume", "rm", "c1", "--snapshots", "--yes")
	if _, err := newCopyUser(t, c, "alice").grant(origin.VolumeID, openapi.ChangeCopiesRequest{}); !openapi.IsProblem(err, openapi.ProblemNotFound) {
		t.Errorf("the deleted volume outlives its last clone: %v", err)
	}
}

// copyUser is a client that asks for store grants and uses them itself.
type copyUser struct {
	t     *testing.T
	api   *openapi.ClientWithResponses
	reach *sdk.Daemons
}

func newCopyUser(t *testing.T, c *cluster, name string) *copyUser {
	t.Helper()
	a := &ui.App{Endpoints: c.api, Credentials: ui.Credentials{Files: c.files(name)}}
	api, err := a.Client()
	if err != nil {
		t.Fatal(err)
	}
	reach, err := a.Daemons(ui.TransportFlags{Via: "tcp"})
	if err != nil {
		t.Fatal(err)
	}
	return &copyUser{t, api, reach}
}

func (u *copyUser) grant(volume string, r openapi.ChangeCopiesRequest) (*openapi.CopySet, error) {
	r.ClientKey, _ = u.reach.Proof()
	rsp, err := apicall.Checked(u.api.ChangeCopiesWithResponse(u.t.Context(), volume, r))
	if err != nil {
		return nil, err
	}
	return rsp.JSON200, nil
}

func (u *copyUser) open(at openapi.VolumeCopy, grant string) *copies.Client {
	_, config := u.reach.Proof()
	client := copies.NewClient(copies.ClientOptions{Disk: at.DiskID, Copy: at.CopyID, Address: at.Address, Grant: grant, TLS: config})
	u.t.Cleanup(func() { _ = client.Close() })
	return client
}
