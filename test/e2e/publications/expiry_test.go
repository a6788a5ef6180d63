package publications

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

// QEMU keeps the certificate with which it has started, so a renewal of the files must not end the alarm.
func TestAlarmForTheCertificateOfARunningGuest(t *testing.T) {
	e2e.Long(t)
	disk.Tool(t, "qemu-system-x86_64")
	c := e2e.StartDev(t, t.TempDir(), "--tls", "--pool-size", "512MiB")
	admin := func(args ...string) string { t.Helper(); return e2e.Must(t, append(args, c.As("admin")...)...) }
	ca := e2e.OpenAuthority(t, filepath.Dir(c.Own.CA))
	admin("volume", "create", "v1", "--size", "16MiB", "--capacity", "64MiB")
	admin("volume", "set", "v1", "--group", "vms")
	printed := admin("volume", "publish", "v1")
	files := clientFiles(c, t, ca, "h7", 20*time.Second, "vms")
	options := strings.NewReplacer("/etc/pki/graven", files, "\\\n", "").Replace(printed[strings.Index(printed, "-object"):])
	e2e.StartIdleGuest(t, options[:strings.Index(options, "-device")])
	e2e.WriteFile(t, filepath.Join(files, "client-cert.pem"), e2e.Output(t, "cat", filepath.Join(clientFiles(c, t, ca, "h7", 0, "vms"), "client-cert.pem")))

	var status openapi.Status
	await.Until(t, "an alarm names the client", func() bool {
		out, _, _ := e2e.Run(t, nil, append([]string{"status", "-o", "json"}, c.As("admin")...)...)
		status = e2e.Decoded[openapi.Status](t, out)
		return slices.ContainsFunc(status.Alarms, func(a openapi.Alarm) bool {
			return a.Kind == openapi.AlarmCertificate && strings.Contains(a.Detail, `NBD client "h7"`)
		})
	})
}
