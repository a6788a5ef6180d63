package hostcmd

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/openapi"
)

func (a app) newLs() *cobra.Command {
	return &cobra.Command{
		Use:   "ls",
		Short: "List the hosts, with their versions and backups",
		Long: `List the hosts, and the names that have a valid token. A host is down if its
manager does not answer. ETCD marks the hosts that run etcd and an API server.
What a host's manager fails to do follows the table.`,
		Example: `  graven cluster ls`,
		Args:    ui.Exactly(),
		RunE: a.onHost(func(cmd *cobra.Command, h *manager.Host, _ []string) error {
			c, err := h.List(cmd.Context())
			if err != nil {
				return err
			}
			a.addMaintenances(cmd.Context(), h, c.Hosts)
			return a.show(c)
		}),
	}
}

// addMaintenances asks the API briefly, because the list is most needed when the API is down.
func (a app) addMaintenances(ctx context.Context, h *manager.Host, hosts []manager.Listed) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	api, err := a.api(h)
	if err != nil {
		return
	}
	s, _ := apicall.Answer[openapi.Status](api.GetStatusWithResponse(ctx))
	for _, d := range s.InMaintenance {
		if i := slices.IndexFunc(hosts, func(l manager.Listed) bool { return l.Daemon == d.DaemonID }); i >= 0 {
			hosts[i].MaintenanceUntil = d.Until
		}
	}
}

func (a app) show(c manager.Cluster) error {
	c.Hosts = slices.DeleteFunc(slices.Clone(c.Hosts), func(l manager.Listed) bool { return l.State == manager.StateRemoved })
	return a.ShowValue(c, func(t *ui.Table) {
		stamp := func(at time.Time) string {
			if at.IsZero() {
				return ""
			}
			return t.Stamp(at)
		}
		t.Row("HOST", "STATE", "ADDRESS", "ETCD", "VERSION", "LAST BACKUP")
		for _, l := range c.Hosts {
			address := ""
			if l.Address.IsValid() {
				address = l.Address.String()
			}
			if l.Leaving {
				l.State += ", leaving"
			}
			if !l.MaintenanceUntil.IsZero() {
				l.State += ", in maintenance"
			}
			t.Row(l.Name, l.State, address, l.Seat, ui.Printable(release.Number(l.Version)), stamp(l.LastBackup))
		}
		for _, l := range c.Hosts {
			if l.Problem != "" {
				t.Row(l.Name + ": " + ui.Printable(l.Problem))
			}
		}
	})
}

// clusterSettings is what `graven cluster set` shows.
type clusterSettings struct {
	manager.Policy
	CertificateNames []string `json:"certificate_names"`
	BackupTarget     string   `json:"backup_target,omitempty"`
}

func (a app) newSet() *cobra.Command {
	var fl policyFlags
	var names []string
	cmd := &cobra.Command{
		Use:   "set",
		Short: "Show or change the settings of the cluster",
		Long: `Change the settings whose flags are given, and show all of them. The hosts
follow within seconds.`,
		Example: `  graven cluster set --members 5
  graven cluster set --nvme on
  graven cluster set --backup-every 1h --backup-target offsite
  graven cluster set --certificate-names 10.0.0.9,graven.example`,
		Args: ui.Exactly(),
	}
	fl.register(cmd.Flags())
	target := cmd.Flags().String("backup-target", "", "`TARGET` that gets a copy of etcd's backups, or none")
	nvme := cmd.Flags().String("nvme", "", "`on` or off: whether the agents serve mapped volumes over NVMe/TCP")
	cmd.Flags().StringSliceVar(&names, "certificate-names", nil, "all further `NAMES` and addresses in the certificates of API servers and proxies, such as a floating address; '' for none")
	cmd.RunE = a.onHost(func(cmd *cobra.Command, h *manager.Host, _ []string) error {
		p, err := fl.policy(cmd.Flags())
		if err == nil && cmd.Flags().Changed("nvme") {
			p.NVMe, err = a.nvmeChange(cmd.Context(), h, *nvme)
		}
		if err != nil {
			return err
		}
		if names, err = manager.CleanCertificateNames(names); err == nil && cmd.Flags().Changed("certificate-names") {
			err = h.SetCertificateNames(cmd.Context(), names)
		}
		if err != nil {
			return err
		}
		nvmeChange := p.NVMe
		if p, err = h.SetPolicy(cmd.Context(), p); err == nil && nvmeChange != "" {
			err = a.awaitListeners(cmd.Context(), h, nvmeChange == manager.On)
		}
		if err != nil {
			return err
		}
		if names, err = h.CertificateNames(cmd.Context()); err != nil {
			return err
		}
		var set *string
		if cmd.Flags().Changed("backup-target") {
			set = new(limits.UnlessNone(*target))
		}
		if *target, err = h.BackupTarget(cmd.Context(), set); err != nil {
			return err
		}
		return a.ShowValue(clusterSettings{p, append([]string{}, names...), *target}, func(t *ui.Table) {
			t.Row("members", p.Members)
			t.Row("certificate validity", p.Validity())
			t.Row("certificate names", strings.Join(names, ","))
			t.Row("backup every", p.BackupEvery())
			t.Row("backup target", *target)
			t.Row("nvme", cmp.Or(string(p.NVMe), "off, unless a host's own settings have nvme-listen"))
		})
	})
	return cmd
}
