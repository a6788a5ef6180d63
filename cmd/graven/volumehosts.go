package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"unicode"

	"github.com/google/uuid"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
)

func hostnameFlag(f *pflag.FlagSet, name *string) {
	f.StringVar(name, "hostname", "", "`NAME` of this host in the volume's list of hosts (default the machine's)")
	_ = f.SetAnnotation("hostname", settingKey, nil)
}

// thisHost returns the name that --hostname gives, or the machine's.
func thisHost(given string) (string, error) {
	name := strings.TrimSpace(given)
	if name == "" {
		name, _ = os.Hostname()
	}
	if name == "" || len(name) > 255 || strings.ContainsFunc(name, unicode.IsControl) {
		return "", usagef("--hostname is %.80q: must have 1 to 255 bytes, and no control characters", name)
	}
	return name, nil
}

func newVolumeTakeover(a *app) *cobra.Command {
	var host string
	var ifFree bool
	cmd := &cobra.Command{
		Use:   "takeover NAME",
		Short: "Pin a volume to this host, and take it from any other host",
		Long: `Pin a volume to this host. Only a gateway on this host can open it, until
` + "`graven volume release`" + ` or another host's takeover. Then start the gateway
here, unless it is already waiting.

Use it when the volume's host is lost. A guest that still runs there gets I/O
errors from then on, so it can't damage the disk, even if its host comes back.
To move a running guest, use ` + "`graven volume join`.",
		Example: `  graven volume takeover v1
  graven volume takeover v1 --if-free  # before an ordinary start of its guest`,
		Args: exactly("NAME"),
	}
	hostnameFlag(cmd.Flags(), &host)
	cmd.Flags().BoolVar(&ifFree, "if-free", false, "fail if another host has the volume")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if ifFree {
			return a.listHost(cmd.Context(), args[0], host, openapi.HostEnter)
		}
		return a.listHost(cmd.Context(), args[0], host, openapi.HostTakeover)
	}
	return cmd
}

func newVolumeJoin(a *app) *cobra.Command {
	var host string
	cmd := &cobra.Command{
		Use:   "join NAME",
		Short: "Prepare this host for a live migration of a volume's guest",
		Long: `Add this host to the host list of a volume that is served on another host. Run
the command on the target of a live migration, then start the gateway there, and
migrate the guest.

The target's gateway reads through the source's gateway. The guest's first write
on this host brings the volume here, and the other host can't write from then
on. Afterwards, stop the gateway on the host that the guest is not on, and run
` + "`graven volume release`" + ` there, whether the migration has succeeded or not.`,
		Example: `  graven volume join v1`,
		Args:    exactly("NAME"),
	}
	hostnameFlag(cmd.Flags(), &host)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return a.listHost(cmd.Context(), args[0], host, openapi.HostJoin)
	}
	return cmd
}

// hostsResult is what the commands for a volume's hosts print.
type hostsResult struct {
	Volume  string               `json:"volume"`
	Host    string               `json:"host"`
	EntryID string               `json:"entry_id,omitempty"` // that was added or removed
	Hosts   []openapi.VolumeHost `json:"hosts"`
}

func (a *app) showHosts(r hostsResult) error {
	return a.showValue(r, func(t *table) {
		t.row("volume", r.Volume)
		t.row("host", listedText(r.Hosts))
		if r.EntryID != "" {
			t.row("entry", r.EntryID)
		}
	})
}

func listedText(hosts []openapi.VolumeHost) string {
	switch {
	case len(hosts) == 0:
		return "none"
	case len(hosts) > 1:
		return hosts[0].Host + ", migrating to " + hosts[1].Host
	case hosts[0].Pinned:
		return hosts[0].Host + ", pinned"
	}
	return hosts[0].Host
}

func (a *app) listHost(ctx context.Context, name, host string, action openapi.HostAction) error {
	host, err := thisHost(host)
	if err != nil {
		return err
	}
	api, err := a.client()
	if err != nil {
		return err
	}
	v, err := findVolume(ctx, api, name)
	if err != nil {
		return err
	}
	r := openapi.ListHostRequest{Action: action, EntryID: uuid.NewString(), Host: host, Pin: true, Wanted: true}
	rsp, err := checked(api.ListHostWithResponse(apiclient.Repeatable(ctx), v.VolumeID, r))
	switch {
	case action == openapi.HostJoin && openapi.IsProblem(err, openapi.ProblemOtherHost):
		return withHint(err, "wait until the migration has ended; then stop the gateway on the host that the guest is not on, and run `graven volume release %s` there", v.Name)
	case openapi.IsProblem(err, openapi.ProblemOtherHost):
		return withHint(err, "if its guest no longer runs there, `graven volume takeover %s` brings it to this host", v.Name)
	case openapi.IsProblem(err, openapi.ProblemNotServed):
		return withHint(err, "join on the target of a live migration, while a gateway of 0.4.0 or later serves the source; for a guest that is off, run `graven volume takeover %s`", v.Name)
	case err != nil:
		return olderServer(err)
	}
	now, err := decoded[openapi.VolumeHosts](rsp.Body)
	if err != nil {
		return err
	}
	return a.showHosts(hostsResult{v.Name, host, r.EntryID, now.Hosts})
}

func newVolumeRelease(a *app) *cobra.Command {
	var host, entry string
	cmd := &cobra.Command{
		Use:   "release NAME",
		Short: "Remove this host from a volume's host list",
		Long: `Remove this host from a volume's list of hosts, after its guest and its gateway
were stopped here. Any host can then have the volume. It is no error if the host
is not listed.

Release a host that is lost before you roll back, import into, shrink, recover,
rename or delete its volume.

A script that may run late should pass --entry with the ID that
` + "`graven volume join`" + ` or ` + "`graven volume takeover`" + ` has printed. The command then
does nothing if the volume has returned to this host in the meantime.`,
		Example: `  graven volume release v1
  graven volume release v1 --hostname h2  # for another host`,
		Args: exactly("NAME"),
	}
	hostnameFlag(cmd.Flags(), &host)
	cmd.Flags().StringVar(&entry, "entry", "", "release only the entry with this `ID`")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if host, err = thisHost(host); err != nil {
			return err
		}
		if cmd.Flags().Changed("entry") {
			id, err := uuid.Parse(strings.TrimSpace(entry))
			if err != nil {
				return usagef("--entry is %.80q: must be the ID that `graven volume join` or `graven volume takeover` has printed", entry)
			}
			entry = id.String()
		}
		return a.releaseHost(cmd.Context(), args[0], host, entry)
	}
	return cmd
}

func (a *app) releaseHost(ctx context.Context, name, host, entry string) error {
	api, err := a.client()
	if err != nil {
		return err
	}
	v, err := findVolume(ctx, api, name)
	if err != nil {
		return err
	}
	rsp, err := checked(api.GetVolumeHostsWithResponse(ctx, v.VolumeID, nil))
	if err != nil {
		return olderServer(err)
	}
	now, err := decoded[openapi.VolumeHosts](rsp.Body)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(now.Hosts, func(h openapi.VolumeHost) bool { return h.EntryID == entry || entry == "" && h.Host == host })
	if i < 0 {
		what := "Host " + host
		if entry != "" {
			what = "Entry " + entry
		}
		note(a.err, "%s is not in the list of volume %s. Nothing was changed.", what, v.Name)
		return a.showHosts(hostsResult{v.Name, host, "", now.Hosts})
	}
	gone := now.Hosts[i]
	if _, err := checked(api.ReleaseHostWithResponse(ctx, v.VolumeID, gone.EntryID)); err != nil {
		return fmt.Errorf("release volume %s: %w", v.Name, err)
	}
	if w := now.Writer; w != nil && w.Host == gone.Host && len(now.Hosts) == 1 {
		note(a.err, "The gateway on %s still runs, and keeps the volume if it has a client.", gone.Host)
	}
	return a.showHosts(hostsResult{v.Name, gone.Host, gone.EntryID, slices.Delete(now.Hosts, i, i+1)})
}
