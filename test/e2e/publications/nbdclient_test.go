package publications

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// The printed line gets through TLS and the negotiation. It then fails, since /dev/null stands for the device.
func TestPrintedLineOfNBDClientWithTLS(t *testing.T) {
	e2e.Long(t)
	program := disk.Tool(t, "/usr/sbin/nbd-client")
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "256MiB")
	admin := func(args ...string) string { t.Helper(); return e2e.Must(t, append(args, c.As("admin")...)...) }
	files := clientFiles(c, t, e2e.OpenAuthority(t, filepath.Dir(c.Own.CA)), "h1", 0, "vms")
	admin("volume", "create", "v1", "--size", "16MiB", "--capacity", "64MiB")
	admin("volume", "set", "v1", "--group", "vms")
	line := regexp.MustCompile(`(?m)^nbd-client +nbd-client (.*)`).FindStringSubmatch(admin("volume", "publish", "v1"))[1]
	line = strings.NewReplacer("/etc/pki/graven", files, "/dev/nbd0", "/dev/null -nonetlink").Replace(line)
	p := e2e.StartProgram(t, nil, program, strings.Fields(line)...)
	if p.Exit(t); !strings.Contains(p.Stdout(), "size = 16MB") {
		t.Errorf("nbd-client %s\n%s%s", line, p.Stdout(), p.Stderr())
	}
}
