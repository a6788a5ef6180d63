package publications

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// clientFiles returns a folder with a certificate as QEMU and libnbd name its files. Without an authority, the folder has only the cluster's.
func clientFiles(c *e2e.Dev, t *testing.T, ca *identity.Authority, name string, validity time.Duration, groups ...string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Symlink(c.Own.CA, filepath.Join(dir, "ca-cert.pem")); err != nil {
		t.Fatal(err)
	}
	if ca != nil {
		r := identity.Request{Principal: identity.Principal{Name: name, Roles: []identity.Role{identity.RoleClient}, Groups: groups}, Validity: validity}
		e2e.Issue(t, ca, r, filepath.Join(dir, "client-cert.pem"), filepath.Join(dir, "client-key.pem"))
	}
	return dir
}

func TestPublishedWithCertificates(t *testing.T) {
	e2e.Long(t)
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "512MiB")
	admin := func(args ...string) string { t.Helper(); return e2e.Must(t, append(args, c.As("admin")...)...) }
	ca := e2e.OpenAuthority(t, filepath.Dir(c.Own.CA))
	other, _, err := identity.NewAuthority("other", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	expired, good := clientFiles(c, t, ca, "h0", time.Second, "vms"), clientFiles(c, t, ca, "h1", 0, "vms")
	admin("volume", "create", "base", "--size", "16MiB", "--capacity", "64MiB")
	admin("volume", "snapshot", "create", "base@s")
	admin("volume", "create", "v1", "--from", "base@s", "--capacity", "64MiB")
	admin("volume", "set", "v1", "--group", "vms")
	admin("volume", "publish", "base")
	printed := strings.ReplaceAll(admin("volume", "publish", "v1"), "/etc/pki/graven", good)
	far := e2e.Decoded[openapi.Volume](t, admin("volume", "show", "v1", "-o", "json")).Publication.Proxies[1].Address
	uri := func(export, files string) string {
		return "nbds://" + far + "/" + export + "?tls-certificates=" + files
	}

	image, data := filepath.Join(t.TempDir(), "image"), e2e.RandomBytes(1, 16<<20)
	e2e.WriteFile(t, image, string(data))
	e2e.Output(t, disk.Tool(t, "nbdcopy"), image, uri("v1", good))
	admin("volume", "snapshot", "create", "v1@a")
	qemu := regexp.MustCompile(`-object (\S+) \\\s+-blockdev (\S+)`).FindStringSubmatch(printed)
	e2e.Output(t, disk.Tool(t, "qemu-io"), "--object", qemu[1], "--image-opts", qemu[2], "-c", "write -P 0 1M 64k")
	clear(data[1<<20:][:64<<10])
	admin("volume", "snapshot", "create", "v1@b")
	admin("volume", "flatten", "v1")
	e2e.Compare(t, []byte(e2e.Output(t, "nbdcopy", uri("v1@b", good), "-")), data)
	e2e.Compare(t, []byte(admin("volume", "export", "v1@b", "--format", "raw")), data)
	type extent struct{ Offset, Length, Type int }
	if changed := e2e.Decoded[[]extent](t, e2e.Output(t, "nbdinfo", "--json", "--map=qemu:dirty-bitmap:a", uri("v1@b", good))); len(changed) != 3 || changed[1] != (extent{1 << 20, 64 << 10, 1}) {
		t.Errorf("changed: %v", changed)
	}
	listed := regexp.MustCompile(`export="\S+"`).FindAllString(e2e.Output(t, "nbdinfo", "--list", uri("", good)), -1)
	if got, want := strings.Join(listed, " "), `export="v1" export="v1@a" export="v1@b"`; got != want {
		t.Errorf("the list has %s, want %s", got, want)
	}
	if _, errs, status := e2e.Run(t, nil, append([]string{"volume", "move", "v1", "--store", t.TempDir()}, c.As("admin")...)...); status == 0 || !strings.Contains(errs, "agent's settings") {
		t.Errorf("a move to a folder that the agent must not use: exit status %d\n%s", status, errs)
	}

	for want, target := range map[string]string{
		"requires TLS":          "nbd://" + far + "/v1",
		"no certificate":        uri("v1", clientFiles(c, t, nil, "", 0)),
		"expired":               uri("v1", expired),
		"certificate":           uri("v1", clientFiles(c, t, other, "h1", 0, "vms")),
		"may not use volume v1": uri("v1@a", clientFiles(c, t, ca, "h2", 0)),
	} {
		var p *e2e.Process
		await.Until(t, func() string { return target + " is admitted" }, func() bool { // a certificate has yet to expire
			p = e2e.StartProgram(t, nil, "env", "LIBNBD_DEBUG=1", "nbdinfo", "--size", target)
			return p.Exit(t) != 0
		})
		if !regexp.MustCompile(`server error message: .*` + want).MatchString(p.Stderr()) {
			t.Errorf("no refusal with %q:\n%s", want, p.Stderr())
		}
	}
	socket := filepath.Join(t.TempDir(), "s")
	e2e.Start(t, nil, append([]string{"volume", "serve", "v1", "--socket", socket}, c.As("admin")...)...).Await(t, "Ctrl-C")
	e2e.Compare(t, []byte(e2e.Output(t, "nbdcopy", "nbd+unix:///?socket="+socket, "-")), data)
}
