package volumecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// mappedHost is the API's rule for the name of a host with a mapping; read-only.
var mappedHost = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._:-]{0,254}$`)

func parseMappedHost(text string) (string, error) {
	host := strings.TrimSpace(text)
	if !mappedHost.MatchString(host) {
		return "", fault.Invalidf("HOST is %.80q: must have only letters, digits, '.', '_' and '-', such as h7", text)
	}
	return host, nil
}

// mapFlags are the flags of `graven volume map`.
type mapFlags struct {
	nqn, keyFile   string
	noKey, confirm bool
}

func (fl *mapFlags) request(stdin io.Reader) (r openapi.MapRequest, err error) {
	r = openapi.MapRequest{HostNqn: strings.TrimSpace(fl.nqn), NoKey: fl.noKey, Confirm: fl.confirm}
	switch {
	case fl.keyFile == "":
		return r, nil
	case fl.noKey:
		return r, fault.Invalidf("--no-key contradicts --key-file: leave one of the two out")
	}
	if r.Key, err = readHostKey(fl.keyFile, stdin); err != nil {
		return r, fault.Invalidf("--key-file is %q: %v", fl.keyFile, err)
	}
	return r, nil
}

func readHostKey(path string, from io.Reader) (string, error) {
	const maxBytes = 4 << 10
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return "", err
		}
		defer f.Close()
		from = f
	}
	text, err := io.ReadAll(io.LimitReader(from, maxBytes))
	if err != nil {
		return "", err
	}
	if text, err = textfile.Decode(text); err != nil {
		return "", err
	}
	key, err := nvmewire.ParseKey(string(text))
	return key.Text(), err
}

func newMap(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "map NAME HOST",
		Short: "Give a Linux host a volume by NVMe/TCP",
		Long: `Publish the volume, and make HOST its client. The command prints the lines that
connect that host, now and at each boot; repeat it to see them again. The host
needs only nvme-cli, and gets one disk with a path to each of three agents.

The host proves itself with a key, which all of your mappings for that host
share. The data travels in clear text, even that of an encrypted volume.`,
		Example: `  graven volume map v1 h7 --host-nqn "$(ssh h7 cat /etc/nvme/hostnqn)"`,
		Args:    ui.Exactly("NAME", "HOST"),
	}
	var fl mapFlags
	f := cmd.Flags()
	f.StringVar(&fl.nqn, "host-nqn", "", "`NQN` of the host, which it has in /etc/nvme/hostnqn; only for a new mapping")
	f.StringVar(&fl.keyFile, "key-file", "",
		"`FILE` with a key of nvme gen-dhchap-key, or - for standard input (default the host's key, or a new key)")
	f.BoolVar(&fl.noKey, "no-key", false,
		"admit any machine that names the NQN, for a kernel without NVMe authentication")
	f.BoolVar(&fl.confirm, "confirm", false,
		"after a restore of etcd: the mapping has not ended since the backup, so the host's queued writes may land")
	return withTimeout(a, cmd, func(ctx context.Context, m *manage.Manager, args []string) error {
		host, err := parseMappedHost(args[1])
		if err != nil {
			return err
		}
		request, err := fl.request(cmd.InOrStdin())
		if err != nil {
			return err
		}
		r, err := m.Map(ctx, args[0], host, request)
		if err != nil {
			return err
		}
		if n := len(r.Mapping.Paths); n < 2 {
			ui.Note(a.Err, "warning: host %s gets fewer than two paths, so it waits while an agent is down: "+
				"give more agents the setting nvme-listen", host)
		}
		if r.Mapping.Unconfirmed {
			ui.Note(a.Err, "warning: etcd was restored, so the host's commands wait: repeat the command with --confirm")
		}
		if !r.Mapping.Authenticates && !fl.noKey {
			ui.Note(a.Err, "warning: the mapping has no key, so any machine that names the NQN can use the volume: "+
				"to get a key, first unmap it")
		}
		return a.ShowValue(map[string]any{"volume": r.Volume, "host": host, "mapping": r.Mapping}, func(t *ui.Table) {
			t.Row(fmt.Sprintf("volume %s is mapped to host %s", r.Volume, host))
			t.Row(ui.Lines(connectText(&r.Mapping, r.VolumeID)))
		})
	})
}

// connectText has the commands for a host. They name no NQN of the host, so they give no other machine the disk.
//
// The first unit replaces nvmf-autoconnect.service, which tries only once, and ignores the keys in discovery.conf.
//
// The second unit lets Linux give up a dead path once a shutdown has begun. Otherwise an unmount waits for an
// unreachable cluster until all of systemd's timeouts have passed. The unit disconnects nothing, because programs may
// still be writing. The first unit undoes that, because the paths outlast a soft reboot.
//
// The dashboard shows the same text.
func connectText(m *openapi.Mapping, volumeID string) string {
	var portals []string
	for _, p := range m.Paths {
		ip, port, _ := net.SplitHostPort(p.Address) // the server has checked it
		line := fmt.Sprintf("-t tcp -a %s -s %s --ctrl-loss-tmo=-1", ip, port)
		if m.Key != "" {
			line += " -S " + m.Key // nvme-cli 2 and 3 have different long names for it
		}
		portals = append(portals, line)
	}
	if len(portals) == 0 {
		return "No agent accepts NVMe hosts now."
	}
	return fmt.Sprintf(`
On that host, as root, connect:
  modprobe nvme-tcp
  nvme connect-all %s
The disk is /dev/disk/by-id/nvme-uuid.%s
If no disk appears, or the kernel lacks native multipath, see docs/volumes/nvme.md.

To connect at each boot, add these lines to /etc/nvme/graven.conf, unless it has them:
  %s
For the host's first volume, also create /etc/systemd/system/graven-nvme.service:
  [Unit]
  Wants=network-online.target
  After=network-online.target
  [Service]
  ExecStartPre=modprobe nvme-tcp
  ExecStartPre=-sh -c 'for c in /sys/class/nvme/*; do grep -q graven $$c/subsysnqn && echo -1 >$$c/ctrl_loss_tmo; done'
  ExecStart=xargs -r -L1 -a /etc/nvme/graven.conf nvme connect-all
  Restart=on-failure
  RestartSec=30
  [Install]
  WantedBy=multi-user.target
To shorten a shutdown while no agent answers, create /etc/systemd/system/graven-nvme-shutdown.service:
  [Unit]
  DefaultDependencies=no
  RefuseManualStart=yes
  [Service]
  Type=oneshot
  ExecStart=-sh -c 'for c in /sys/class/nvme/*; do grep -q graven $$c/subsysnqn && echo 60 >$$c/ctrl_loss_tmo; done'
  [Install]
  WantedBy=shutdown.target
Then run:
  chmod 600 /etc/nvme/graven.conf
  systemctl enable graven-nvme.service graven-nvme-shutdown.service`,
		portals[0], volumeID, strings.Join(portals, "\n  "))
}

func newUnmap(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "unmap NAME HOST",
		Short: "Take a mapped volume from a host",
		Long: `End a host's mapping. First unmount the disk there, and disconnect it. When the
command has succeeded, none of that host's writes takes effect any more; a host
that is still connected gets I/O errors. The volume stays published.`,
		Example: `  graven volume unmap v1 h7`,
		Args:    ui.Exactly("NAME", "HOST"),
	}
	return withTimeout(a, cmd, func(ctx context.Context, m *manage.Manager, args []string) error {
		host, err := parseMappedHost(args[1])
		if err != nil {
			return err
		}
		v, err := m.Find(ctx, args[0])
		if err != nil {
			return err
		}
		// Also without a mapping, because the gateway may have yet to confirm an earlier command.
		if _, err := m.Unmap(ctx, v.VolumeID, host); err != nil {
			return err
		}
		var others []string
		for _, c := range mappedClients(v) {
			others = append(others, c.Name)
		}
		hasLostIt := func(c openapi.VolumeClient) bool { return c.Name == host && !mayUse(c) }
		if !slices.Contains(others, host) && (v.Clients == nil || !slices.ContainsFunc(v.Clients.Items, hasLostIt)) {
			return fault.WithHint(fmt.Errorf("volume %s has no mapping for host %q, and stays mapped to %s", v.Name,
				host, cmp.Or(strings.Join(others, ", "), "no host")),
				"check the name. If an earlier command has ended the mapping, that is in effect now. %s",
				disconnectText(v.VolumeID))
		}
		return a.ShowValue(map[string]any{"volume": v.Name, "host": host}, func(t *ui.Table) {
			t.Row(fmt.Sprintf("volume %s is not mapped to host %s", v.Name, host))
			t.Row(ui.Lines(disconnectText(v.VolumeID)))
		})
	})
}

// disconnectText has the command that removes all of a volume's paths from a host; each subsystem's name has the
// volume's ID. If the host has connected a later mapping already, its paths must go, too: Linux has refused their disk
// as a duplicate, and does not scan them again. The dashboard shows the same command.
func disconnectText(volumeID string) string {
	return "On that host, remove the disk with:\n  grep -h " + volumeID +
		" /sys/class/nvme/*/subsysnqn | sort -u | xargs -rn1 nvme disconnect -n"
}

func mappedClients(v *openapi.Volume) (all []openapi.VolumeClient) {
	for _, c := range cmp.Or(v.Clients, &openapi.VolumeClients{}).Items {
		if c.Mapping != nil {
			all = append(all, c)
		}
	}
	return all
}

func mappingRows(t *ui.Table, v *openapi.Volume) {
	for _, c := range mappedClients(v) {
		var paths []string
		for _, p := range c.Mapping.Paths {
			paths = append(paths, fmt.Sprintf("%s %s (%s)", p.DaemonID, p.Address, p.State))
		}
		t.Row("paths of "+c.Name, cmp.Or(strings.Join(paths, ", "), "none: no agent accepts NVMe hosts"))
		if c.Mapping.Unconfirmed {
			t.Row("mapping of "+c.Name, "unconfirmed since etcd was restored: map with --confirm, or unmap it")
		}
		t.Row("subsystem of "+c.Name, c.Mapping.SubsystemNqn)
	}
}
