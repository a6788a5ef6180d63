package copies

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/copies"
)

// Alice gives Bob a clone. With the grants that the API gives him, he can't read what she wrote after the snapshot, and can't remove what her other
// clone needs. Agents move the copies of her deleted volume while he serves his clone, and they are freed with the last clone.
func TestCloneOfAnotherClient(t *testing.T) {
	e2e.Long(t)
	t.Run("one part", func(t *testing.T) { testCloneOfAnotherClient(t, 4<<20, "1TiB") })
	t.Run("several parts", func(t *testing.T) { testCloneOfAnotherClient(t, 96<<20, "20MiB") })
}

func testCloneOfAnotherClient(t *testing.T, size int, partSize string) {
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--part-size", partSize, "--pool-size", "512MiB")
	dir := t.TempDir()
	for _, name := range []string{"alice", "bob"} {
		e2e.Must(t, "ca", "issue", "client", name, "--dir", filepath.Join(c.Data, "tls"), "--out", filepath.Join(c.Data, "tls"))
	}
	run := func(who string, args ...string) string { return e2e.Must(t, append(args, c.As(who)...)...) }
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
	shared, secret := e2e.RandomBytes(1, size), e2e.RandomBytes(2, size)
	run("alice", "volume", "create", "v1", "--size", strconv.Itoa(size), "--capacity", "64MiB", "--store", "cluster://")
	write(shared)
	run("alice", "volume", "snapshot", "create", "v1@s")
	run("alice", "volume", "create", "c1", "--from", "v1@s", "--capacity", "64MiB")
	run("alice", "volume", "create", "c2", "--from", "v1@s", "--capacity", "64MiB")
	run("alice", "volume", "set", "c1", "--owner", "bob")
	write(secret)
	origin, bob := show("v1"), e2e.NewCopyUser(t, c, "bob")

	var segments []string
	granted, err := bob.Grant("c1", openapi.ChangeCopiesRequest{})
	if err != nil {
		t.Fatal(err)
	}
	for _, at := range granted.Origins {
		client, sawShared := bob.Open(at, granted.Grant), false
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

	if (len(granted.Parts) > 0) != (size > 4<<20) {
		t.Fatalf("the origin has %d further parts", len(granted.Parts))
	}
	for _, p := range granted.Parts {
		wantNoneOf(bob, secret, &p)
	}

	run("alice", "volume", "rm", "v1", "--snapshots", "--yes")
	gateway := e2e.Start(t, nil, append([]string{"volume", "serve", "c1", "--socket", filepath.Join(dir, "s")}, c.As("bob")...)...)
	gateway.Await(t, "is ready at")
	log, grants := show("c1").Log, []string{granted.Grant}
	for _, r := range []openapi.ChangeCopiesRequest{{}, {WriterID: log.Writer.WriterID, Epoch: log.Epoch}} {
		if set, err := bob.Grant(origin.VolumeID, r); err == nil {
			grants = append(grants, set.Grant)
		}
	}
	for _, at := range granted.Origins {
		for _, token := range grants {
			if err := bob.Open(at, token).Delete(t.Context(), segments[0]); !errors.Is(err, copies.ErrRights) {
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
		e2e.Compare(t, got, shared)
	}
	whole("alice", "c2")
	run("alice", "volume", "rm", "c2", "--snapshots", "--yes")
	drained := granted.Origins[0]
	run("admin", "daemon", "drain", drained.DaemonID)
	await.Within(t, e2e.TendPatience, func() string { return "a copy of the deleted volume stays on a drained disk" }, func() bool {
		now, err := bob.Grant("c1", openapi.ChangeCopiesRequest{})
		if err != nil {
			return false
		}
		for _, p := range now.Parts {
			now.Origins = append(now.Origins, p.Copies...)
		}
		return !slices.ContainsFunc(now.Origins, func(o openapi.VolumeCopy) bool { return o.DaemonID == drained.DaemonID })
	})
	gateway.Send(t, syscall.SIGTERM)
	gateway.Exit(t)
	whole("bob", "c1")
	run("bob", "volume", "rm", "c1", "--snapshots", "--yes")
	if _, err := e2e.NewCopyUser(t, c, "alice").Grant(origin.VolumeID, openapi.ChangeCopiesRequest{}); !openapi.IsProblem(err, openapi.ProblemNotFound) {
		t.Errorf("the deleted volume outlives its last clone: %v", err)
	}
}

// wantNoneOf checks that the user lists and reads exactly those segments of a part that have no block of the secret.
func wantNoneOf(u *e2e.CopyUser, secret []byte, p *openapi.GrantedPart) {
	at, listed := p.Copies[0], map[string]bool{}
	client, folder := u.Open(at, p.Grant), copies.Folder(at.Dir, at.CopyID)
	if err := client.List(u.T.Context(), "", func(name string, _ int64) error { listed[name] = true; return nil }); err != nil && !p.Pending {
		u.T.Fatal(err)
	}
	files, _ := filepath.Glob(filepath.Join(folder, at.VolumeID, "s", "*"))
	for _, file := range files {
		name := strings.TrimPrefix(file, folder+"/")
		content, _ := os.ReadFile(file)
		if len(content) < 64<<10 { // only trims
			continue
		}
		middle := len(content) / 2 &^ 4095
		isSecret := bytes.Contains(secret, content[middle:][:64])
		if err := client.Get(u.T.Context(), name, 0, make([]byte, 64)); listed[name] == isSecret || errors.Is(err, copies.ErrRights) != isSecret || !isSecret && err != nil {
			u.T.Errorf("%s is secret: %v, and listed: %v; its read: %v", name, isSecret, listed[name], err)
		}
	}
}
