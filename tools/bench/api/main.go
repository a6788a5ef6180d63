// Command api measures requests to the API of a large cluster. It runs a server and an etcd in its own process,
// simulates daemons, which store no records, and creates logs on them. Then it sends each request -calls times, one
// after the other. CPU is the user and system time of this process: client, server and etcd together.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"text/tabwriter"

	"github.com/gravenio/graven/internal/words"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out io.Writer) error {
	var o APIOptions
	f := flag.NewFlagSet("api", flag.ExitOnError)
	f.IntVar(&o.Daemons, "daemons", 10000, "simulated daemons, at least 3")
	f.IntVar(&o.Logs, "logs", 10000, "logs of three replicas")
	f.IntVar(&o.Volumes, "volumes", 0, "volumes; the daemons then have store disks, and renew leases of a minute")
	f.IntVar(&o.Calls, "calls", 100, "how often to measure each call")
	f.IntVar(&o.Clients, "clients", 16, "clients that register and create at once")
	f.StringVar(&o.Dir, "dir", "", "folder for etcd's data (default the system's temporary one)")
	f.StringVar(&o.Profiles, "profiles", "", "folder for a CPU profile of each kind of call")
	_ = f.Parse(args) // it exits after an error
	if o.Daemons < 3 || o.Volumes < 0 || min(o.Logs, o.Calls, o.Clients) < 1 {
		return errors.New("-daemons must be at least 3, -volumes at least 0, and -logs, -calls and -clients at least 1")
	}
	r, err := API(ctx, o)
	if err != nil {
		return err
	}

	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "%d daemons, %d logs; %d CPUs\n\n", r.Daemons, r.Logs, r.CPUs)
	fmt.Fprintln(t, "CALL\tCALLS\tCALLS/S\tP50 MS\tP99 MS\tCPU MS/CALL")
	for _, i := range r.Items {
		fmt.Fprintf(t, "%s\t%d\t%.0f\t%.3f\t%.3f\t%.3f\n", i.Call, i.Calls, i.Rate, i.P50*1e3, i.P99*1e3, i.CPU*1e3)
	}
	if r.Volumes > 0 {
		fmt.Fprintf(t, "\n%d volumes; %d leases were lost; ", r.Volumes, r.LostLeases)
		fmt.Fprintf(t, "etcd has %s\n", words.Size(r.EtcdBytes))
	}
	return t.Flush()
}
