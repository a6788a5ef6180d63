package benchcmd

import (
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/bench"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
)

func newBenchAPI(a *ui.App) *cobra.Command {
	var o bench.APIOptions
	cmd := &cobra.Command{
		Use:   "api",
		Short: "Measure the API of a large cluster",
		Long: `Measure requests to the API of a large cluster. The command runs a server and
an etcd in its own process, simulates daemons, which store no records, and
creates logs on them. Then it sends each request --calls times, one after the
other. CPU is the user and system time of this process: client, server and etcd
together.`,
		Example: `  graven bench api
  graven bench api --daemons 1000 --logs 1000 -o json`,
		Args: ui.Exactly(),
	}
	f := cmd.Flags()
	f.IntVar(&o.Daemons, "daemons", 10000, "`N` simulated daemons")
	f.IntVar(&o.Logs, "logs", 10000, "`N` logs of three replicas")
	f.IntVar(&o.Volumes, "volumes", 0, "`N` volumes; the daemons then have store disks, and renew leases of a minute")
	f.IntVar(&o.Calls, "calls", 100, "measure each call `N` times")
	f.IntVar(&o.Clients, "clients", 16, "register and create with `N` at once")
	f.StringVar(&o.Dir, "dir", "", "`FOLDER` for etcd's data; the system's temporary one if empty")
	f.StringVar(&o.Profiles, "profiles", "", "`FOLDER` for a CPU profile of each kind of call, for go tool pprof")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkBenchAPI(&o); err != nil {
			return err
		}
		var err error
		if o.Host, err = Host(a, ui.TransportFlags{}); err != nil {
			return err
		}
		r, err := bench.API(cmd.Context(), o)
		if err != nil {
			return err
		}
		return a.ShowValue(r, func(t *ui.Table) { benchAPIRows(t, r) })
	}
	return cmd
}

func checkBenchAPI(o *bench.APIOptions) error {
	for _, f := range []struct {
		name        string
		v, min, max int
	}{
		{"daemons", o.Daemons, 3, 1_000_000},
		{"volumes", o.Volumes, 0, 1_000_000},
		{"logs", o.Logs, 1, 1_000_000},
		{"calls", o.Calls, 1, 1_000_000},
		{"clients", o.Clients, 1, 1000},
	} {
		if f.v < f.min || f.v > f.max {
			return fault.Invalidf("--%s is %d: must be %d to %d", f.name, f.v, f.min, f.max)
		}
	}
	return nil
}
