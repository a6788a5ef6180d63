package volumes

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/frontend/nbd"
)

// secretSite is a cluster with TLS. Its volumes have a text that no file may have.
type secretSite struct {
	*e2e.Dev
	t     *testing.T
	keys  string // the folder
	image []byte
}

const secretText = "MARKER-OF-GUEST."

func newSecretSite(t *testing.T, data string, more ...string) *secretSite {
	t.Helper()
	c := e2e.StartDev(t, data, append(more, "--tls", "--pool-size=640MiB", "--ttl", e2e.LongLease.String())...)
	return &secretSite{c, t, filepath.Join(data, "master-keys"), bytes.Repeat([]byte(secretText), 1<<20)}
}

func (s *secretSite) run(line string, more ...string) string {
	s.t.Helper()
	return e2e.Must(s.t, slices.Concat(strings.Fields(line), more, s.As("admin"))...)
}

func (s *secretSite) refuses(text, line string, more ...string) {
	s.t.Helper()
	_, errs, status := e2e.Run(s.t, nil, slices.Concat(strings.Fields(line), more, s.As("admin"))...)
	if s.t.Log(errs); status == 0 || !strings.Contains(errs, text) {
		s.t.Errorf("%s: exit status %d, want an error with %q", line, status, text)
	}
}

func (s *secretSite) apiOf(name string) *openapi.ClientWithResponses {
	s.t.Helper()
	f := s.Files(name)
	c, err := graven.Connect(graven.Config{API: s.API, CA: f.CA, Cert: f.Cert, Key: f.Key, NoEnvironment: true})
	s.ok(err)
	s.t.Cleanup(c.Close)
	return c.API()
}

func (s *secretSite) ok(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *secretSite) awaitTarget() {
	s.t.Helper()
	await.Until(s.t, "the agents have the target", func() bool { return strings.Contains(s.run("target ls"), "d1") })
}

func (s *secretSite) wantImage(snapshot string) {
	s.t.Helper()
	e2e.Compare(s.t, []byte(s.run("volume export --format raw", snapshot)), s.image)
}

// serve connects a guest to a new gateway.
func (s *secretSite) serve(volume string, more ...string) (*e2e.Gateway, *nbd.Client) {
	s.t.Helper()
	socket := filepath.Join(s.t.TempDir(), "s")
	g := s.ServeVolumeAt(s.t, volume, socket, append(s.As("admin"), more...)...)
	conn, err := net.Dial("unix", socket)
	s.ok(err)
	guest, err := nbd.Connect(s.t.Context(), conn, volume, "")
	s.ok(err)
	return g, guest
}

func (s *secretSite) dataKeys(who, volume, of string) ([]byte, error) {
	got, err := apicall.Answer[openapi.DataKeys](s.apiOf(who).UnwrapVolumeKeysWithResponse(
		s.t.Context(), volume, openapi.UnwrapVolumeKeysRequest{Keys: *s.Volume(of).Encryption}))
	return got.DataKeys, err
}

// filesWith returns the files that have any of some texts, except the master keys' own files.
func (s *secretSite) filesWith(dir string, texts ...[]byte) (found []string) {
	s.t.Helper()
	s.ok(filepath.WalkDir(dir, func(path string, e fs.DirEntry, _ error) error {
		if e == nil || !e.Type().IsRegular() || filepath.Dir(path) == s.keys {
			return nil
		}
		b, _ := os.ReadFile(path) // it may have been deleted since
		if strings.HasSuffix(path, ".gz") {
			z, err := gzip.NewReader(bytes.NewReader(b))
			s.ok(err)
			b, err = io.ReadAll(z)
			s.ok(err)
		}
		if slices.ContainsFunc(texts, func(text []byte) bool { return bytes.Contains(b, text) }) {
			found = append(found, path)
		}
		return nil
	}))
	return found
}

func TestNoFileHasPlaintextOrKeys(t *testing.T) {
	e2e.Long(t)
	ctx, all, image := t.Context(), t.TempDir(), filepath.Join(t.TempDir(), "image")
	s, folder := newSecretSite(t, filepath.Join(all, "dev"), "--encrypt-volumes"), filepath.Join(all, "folder")
	e2e.WriteFile(t, image, string(s.image))
	s.ok(errors.Join(os.Mkdir(folder, 0o700), os.Mkdir(all+"/target", 0o700)))
	const create = "volume create --capacity 64MiB "

	// A command, an agent, and a guest on a clone of a plain template write the text.
	s.run(create+"imported --store", folder, "--from", image)
	overHTTP := apiclient.NewVolumes(s.apiOf("admin"), nil)
	_, err := overHTTP.Upload(ctx, "uploaded", bytes.NewReader(s.image),
		apiclient.UploadOptions{Create: true, Length: int64(len(s.image)), LogCapacityBytes: 64 << 20})
	s.ok(err)
	const templateText = "TEXT-OF-TEMPLATE"
	e2e.WriteFile(t, image, strings.Repeat(templateText, 1024))
	s.run(create+"template --encrypt=false --from", image)
	s.run("volume snapshot create template@s")
	s.run(create + "guest --from template@s --size 16MiB")
	source, guest := s.serve("guest", "--hostname=a", "--migration-listen=127.0.0.1:0")
	got := make([]byte, 1<<20)
	s.ok(guest.Read(ctx, got, 0))
	e2e.Compare(t, got[:16], []byte(templateText))
	e2e.WriteFile(t, image, string(s.image))
	source.Must("write -s " + image + " 0 16M")

	// A live migration that has begun needs the master key no more.
	s.run("volume join guest --hostname=b")
	target, moved := s.serve("guest", "--hostname=b", "--migration-listen=127.0.0.1:0", "--read-cache", all)
	s.ok(errors.Join(moved.Read(ctx, got, 0), os.Rename(s.keys, s.keys+".away")))
	target.Must("write -s " + image + " 512 5120")
	s.ok(moved.Read(ctx, got, 0))
	e2e.Compare(t, got, s.image[:len(got)])
	s.refuses("must be repaired", "doctor")
	if status := s.run("status -o json"); !strings.Contains(status, `"kind": "master-key"`) {
		t.Errorf("no alarm: %s", status)
	}
	s.ok(os.Rename(s.keys+".away", s.keys))

	s.run("master-key create next --dir", s.keys)
	s.refuses("guest, imported, uploaded", "master-key destroy default --yes --dir", s.keys)
	s.run("volume publish uploaded")
	t.Log(s.run("master-key rotate default next"), s.run("master-key ls"))
	s.run("master-key rotate default next --volume guest")
	s.refuses("no master key nxet", "master-key rotate default nxet")
	before := strings.Count(s.run("job ls"), "rewrap")
	s.refuses("has no --transit", "master-key rotate next transit:typo")
	if before == 0 || strings.Count(s.run("job ls"), "rewrap") != before {
		t.Error("a job was recorded for a master key that can't be used")
	}
	s.run("master-key destroy default --yes --dir", s.keys)
	s.run("volume unpublish uploaded")
	guest.Close()
	moved.Close()
	source.Stop()
	target.Stop()
	for _, name := range []string{"imported", "uploaded", "guest"} {
		s.run("volume snapshot create", name+"@s")
		s.wantImage(name + "@s")
	}
	s.run("volume snapshot rollback uploaded@s --yes")
	s.run("master-key rotate next next --volume uploaded")
	s.refuses("clone of an encrypted volume", create+"second --from imported@s --encrypt=false")
	s.run(create + "second --from imported@s")
	s.run("volume snapshot create second@s")
	download, err := overHTTP.Download(ctx, "uploaded", "s", apiclient.DownloadOptions{})
	s.ok(err)
	got, err = io.ReadAll(download)
	s.ok(errors.Join(err, download.Close()))
	e2e.Compare(t, got, s.image)

	// The agents back up a volume, and restore it.
	targets := filepath.Join(s.Data, "targets")
	s.run("target init t", all+"/target", "--targets", targets)
	s.awaitTarget()
	s.run("backup create guest@s --target t")
	s.run("backup restore guest@s --target t --to restored")
	s.wantImage("restored@s")

	// A second site has another master key, and does not encrypt by default.
	n := newSecretSite(t, filepath.Join(all, "second"), "--targets", targets)
	n.awaitTarget()
	const standby = "backup restore guest --target t --to guest --standby"
	n.refuses("--encrypt=false", standby)
	n.run("master-key create far --dir", n.keys)
	n.run(standby + " --master-key far")
	last := s.ServeVolume(t, "guest", append(s.As("admin"), "--hostname=b")...)
	last.Must("write -s " + image + " 1M 1M")
	last.Stop()
	s.run("volume demote guest --target t")
	n.run("volume promote guest --target t")
	n.run("volume snapshot create guest@promoted")
	n.wantImage("guest@promoted")

	certificates := filepath.Join(s.Data, "tls")
	e2e.Must(t, "ca", "issue", "client", "stranger", "--dir", certificates, "--out", certificates)
	s.run("volume set template --owner stranger")
	for want, c := range map[openapi.ProblemType][2]string{
		openapi.ProblemForeignLog: {"stranger", "guest"}, openapi.ProblemKeyUnusable: {"stranger", "template"},
		openapi.ProblemForbidden: {"d1", "guest"},
	} {
		if _, err := s.dataKeys(c[0], c[1], "guest"); !openapi.IsProblem(err, want) {
			t.Errorf("%s asks for keys by way of %s: %v", c[0], c[1], err)
		}
	}

	s.run("support", filepath.Join(all, "support.tar.gz"), "--logs", s.Data+"/logs", "--settings", s.Data)
	e2e.WriteFile(t, all+"/gateways.log", source.Process.Stderr()+target.Process.Stderr())
	key, err := s.dataKeys("admin", "uploaded", "uploaded")
	s.ok(errors.Join(err, s.Stop()))
	master := []byte(e2e.TextOf(t, s.keys+"/next.key")[:64])
	if found := s.filesWith(all, []byte(secretText), master, key,
		base64.StdEncoding.AppendEncode(nil, key)); found != nil {
		t.Errorf("these files have plaintext or a key: %q", found)
	}
	if found := s.filesWith(s.Data+"/d1", []byte(templateText)); found == nil {
		t.Error("the search does not find the plain volume's text")
	}

	// The first cluster is lost.
	n.refuses("master key next is missing", "volume adopt --all --yes --store", folder)
	n.run("master-key create --from", s.keys+"/next.key", "--dir", n.keys)
	n.run("volume adopt --all --yes --store", folder)
	n.wantImage("second@s")
	n.run("backup restore guest@s --target t --to plain --encrypt=false")
	if n.Volume("plain").Encryption != nil {
		t.Error("--encrypt=false restores an encrypted volume")
	}
}
