package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/identity"
	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/disk"
	"github.com/gravenio/graven/openapi"
)

// clientFiles returns a folder with a certificate as QEMU and libnbd name its files. Without an authority, the folder has only the cluster's.
func (c *cluster) clientFiles(t *testing.T, ca *identity.Authority, name string, validity time.Duration, groups ...string) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Symlink(c.own.CA, filepath.Join(dir, "ca-cert.pem")); err != nil {
		t.Fatal(err)
	}
	if ca != nil {
		r := identity.Request{Principal: identity.Principal{Name: name, Roles: []identity.Role{identity.RoleClient}, Groups: groups}, Validity: validity}
		issue(t, ca, r, filepath.Join(dir, "client-cert.pem"), filepath.Join(dir, "client-key.pem"))
	}
	return dir
}

func TestPublishedWithCertificates(t *testing.T) {
	skipShort(t)
	c := startDev(t, t.TempDir(), "--tls", "--pool-size", "512MiB")
	admin := func(args ...string) string { t.Helper(); return must(t, append(args, c.as("admin")...)...) }
	ca := openAuthority(t, filepath.Dir(c.own.CA))
	other, _, err := identity.NewAuthority("other", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	expired, good := c.clientFiles(t, ca, "h0", time.Second, "vms"), c.clientFiles(t, ca, "h1", 0, "vms")
	admin("volume", "create", "base", "--size", "16MiB", "--capacity", "64MiB")
	admin("volume", "snapshot", "create", "base@s")
	admin("volume", "create", "v1", "--from", "base@s", "--capacity", "64MiB")
	admin("volume", "set", "v1", "--group", "vms")
	admin("volume", "publish", "base")
	printed := strings.ReplaceAll(admin("volume", "publish", "v1"), "/etc/pki/graven", good)
	far := decoded[openapi.Volume](t, admin("volume", "show", "v1", "-o", "json")).Publication.Proxies[1].Address
	uri := func(export, files string) string {
		return "nbds://" + far + "/" + export + "?tls-certificates=" + files
	}

	image, data := filepath.Join(t.TempDir(), "image"), randomBytes(1, 16<<20)
	writeFile(t, image, string(data))
	runOf(t, disk.Tool(t, "nbdcopy"), image, uri("v1", good))
	admin("volume", "snapshot", "create", "v1@a")
	qemu := regexp.MustCompile(`-object (\S+) \\\s+-blockdev (\S+)`).FindStringSubmatch(printed)
	runOf(t, disk.Tool(t, "qemu-io"), "--object", qemu[1], "--image-opts", qemu[2], "-c", "write -P 0 1M 64k")
	clear(data[1<<20:][:64<<10])
	admin("volume", "snapshot", "create", "v1@b")
	admin("volume", "flatten", "v1")
	compare(t, []byte(runOf(t, "nbdcopy", uri("v1@b", good), "-")), data)
	compare(t, []byte(admin("volume", "export", "v1@b", "--format", "raw")), data)
	type extent struct{ Offset, Length, Type int }
	if changed := decoded[[]extent](t, runOf(t, "nbdinfo", "--json", "--map=qemu:dirty-bitmap:a", uri("v1@b", good))); len(changed) != 3 || changed[1] != (extent{1 << 20, 64 << 10, 1}) {
		t.Errorf("changed: %v", changed)
	}
	listed := regexp.MustCompile(`export="\S+"`).FindAllString(runOf(t, "nbdinfo", "--list", uri("", good)), -1)
	if got, want := strings.Join(listed, " "), `export="v1" export="v1@a" export="v1@b"`; got != want {
		t.Errorf("the list has %s, want %s", got, want)
	}
	if _, errs, status := graven(t, nil, append([]string{"volume", "move", "v1", "--store", t.TempDir()}, c.as("admin")...)...); status == 0 || !strings.Contains(errs, "agent's settings") {
		t.Errorf("a move to a folder that the agent must not use: exit status %d\n%s", status, errs)
	}

	for want, target := range map[string]string{
		"requires TLS":          "nbd://" + far + "/v1",
		"no certificate":        uri("v1", c.clientFiles(t, nil, "", 0)),
		"expired":               uri("v1", expired),
		"certificate":           uri("v1", c.clientFiles(t, other, "h1", 0, "vms")),
		"may not use volume v1": uri("v1@a", c.clientFiles(t, ca, "h2", 0)),
	} {
		var p *process
		await.Until(t, func() string { return target + " is admitted" }, func() bool { // a certificate has yet to expire
			p = startProgram(t, nil, "env", "LIBNBD_DEBUG=1", "nbdinfo", "--size", target)
			return p.exit(t) != 0
		})
		if !regexp.MustCompile(`server error message: .*` + want).MatchString(p.stderr()) {
			t.Errorf("no refusal with %q:\n%s", want, p.stderr())
		}
	}
	socket := filepath.Join(t.TempDir(), "s")
	start(t, nil, append([]string{"volume", "serve", "v1", "--socket", socket}, c.as("admin")...)...).await(t, "Ctrl-C")
	compare(t, []byte(runOf(t, "nbdcopy", "nbd+unix:///?socket="+socket, "-")), data)
}
