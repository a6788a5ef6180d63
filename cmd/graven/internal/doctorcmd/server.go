package doctorcmd

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/servicecmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

func newDoctorServer(a *ui.App, all *bool) *cobra.Command {
	var fl servicecmd.ServerFlags
	cmd := &cobra.Command{
		Use:   "server",
		Short: "Check what an API server needs",
		Long: `Check what ` + "`graven server`" + ` needs on this host: settings, limits, certificates
and their names, its port, the space for its audit log, and each member of etcd
with its version, health and clock.`,
		Example: `  graven doctor server --config server.yaml
  graven doctor server --config server.yaml --listen 10.0.0.9:7070 -v`,
		Args: ui.Exactly(),
	}
	fl.Register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ctx, d := cmd.Context(), &doctor{App: a}
		d.openFiles(serverFiles)
		d.certificate("certificate", a.Files, namedHost(fl.Listen))
		d.certificate("certificate for etcd", fl.Identity.EtcdTLS, "")
		o, dial, err := fl.Options(a, slog.New(slog.DiscardHandler))
		if err != nil {
			d.fail("settings", err, "see `graven server --help`")
			d.add(checkUnchecked, "etcd", "the settings can't be used", "")
			return d.show(*all)
		}
		d.ok("settings", "can be used")
		data := append(agentData(), strings.TrimPrefix(o.VolumeStore, "file://"))
		d.keysBesideData(masterkey.Folder(o.Keys.Folder), data)
		for _, e := range fl.Endpoints {
			d.etcd(ctx, e, dial)
		}
		d.port("--listen", fl.Listen, func() string { return d.servesAPI(ctx, fl.Listen) })
		if fl.Audit != "" {
			d.auditFolder(filepath.Dir(fl.Audit))
		}
		return d.show(*all)
	}
	return cmd
}

const leastLogSpace = 100 << 20 // bytes

// auditFolder checks the folder of the audit log, which the server does not create.
func (d *doctor) auditFolder(dir string) {
	const check = "space for the audit log"
	if _, err := os.Stat(dir); err != nil {
		d.fail(check, err, "create the folder for the user that the server runs as, or name another file with --audit-log")
		return
	}
	d.space(check, dir, leastLogSpace, checkFailed, "make room, or name a file on another file system with --audit-log")
}

// namedHost is the host of an address, or "" if that means all addresses.
func namedHost(address string) string {
	host, _, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err != nil || ip != nil && ip.IsUnspecified() {
		return ""
	}
	return host
}

// servesAPI returns what listens on the address if it is an API server, or "".
func (d *doctor) servesAPI(ctx context.Context, address string) string {
	url := "http://" + dialable(address)
	if d.Files.Cert != "" {
		url = "https://" + dialable(address)
	}
	o, err := d.APIOptions([]string{url}, nil)
	if err != nil {
		return ""
	}
	client, err := apiclient.New([]string{url}, o)
	if err != nil {
		return ""
	}
	defer client.Close()
	_, err = apicall.Checked(client.API().GetStatusWithResponse(ctx))
	if err != nil && !ui.IsType[*openapi.ProblemError](err) {
		return ""
	}
	return "an API server"
}

// etcd checks one member.
func (d *doctor) etcd(ctx context.Context, endpoint string, o store.DialOptions) {
	check := "etcd " + endpoint
	o.Timeout, o.Logger = doctorPatience, slog.New(slog.DiscardHandler)
	member, err := store.Dial(ctx, []string{endpoint}, o) // fails without a leader, and if etcd is too old
	if err != nil {
		if errors.Is(err, store.ErrUnavailable) {
			err = cmp.Or(noEtcd(ctx, endpoint, o), err)
		}
		d.fail(check, err, "start this member, make sure that most members run, or correct --etcd-endpoints")
		return
	}
	defer member.Close()
	ctx, cancel := context.WithTimeout(ctx, doctorPatience)
	defer cancel()
	status, err := member.Client.Status(ctx, endpoint)
	if err != nil {
		d.fail(check, err, "check etcd's log")
		return
	}
	alarms, err := member.Client.AlarmList(ctx)
	if err != nil {
		d.fail(check, err, "check etcd's log")
		return
	}
	for _, al := range alarms.Alarms {
		if al.MemberID != status.Header.MemberId {
			continue
		}
		remedy := "follow etcd's guide: find the member that differs, remove it, and add it again"
		if al.Alarm == pb.AlarmType_NOSPACE {
			remedy = "compact, defragment, and disarm the alarm (docs/operate/troubleshooting.md#etcd-is-full)"
		}
		d.add(checkFailed, check, "alarm "+strings.ToLower(al.Alarm.String()), remedy)
		return
	}
	d.ok(check, "healthy, version %s, database of %s", status.Version, words.Size(status.DbSize))
	d.etcdClock(ctx, endpoint, o)
}
