package volumecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
)

// top is one run of `graven top`.
type top struct {
	api      *openapi.ClientWithResponses
	by       order
	host     string
	rows     int // 0 for all that fit
	interval time.Duration
}

// NewTop returns the command `graven top`.
func NewTop(a *ui.App) *cobra.Command {
	var t top
	var once bool
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show the busiest volumes, live",
		Long: `Show each volume's reads and writes a second, their bandwidth and mean latency,
the share of the time in which a limit delays them, and a chart of the IOPS of
the last five minutes. STORED is what the volume and its snapshots alone hold in
one copy, without what a clone shares with its origin.

On a terminal, < and > choose the column to sort by, r reverses the order, and q
quits. Elsewhere, and with -o json, the command prints one list and exits.`,
		Example: `  graven top
  graven top --sort latency --host h2
  graven top --once --sort stored --limit 10`,
		Args: ui.Exactly(),
	}
	f := cmd.Flags()
	t.by.register(f, openapi.OrderIOPS)
	f.StringVar(&t.host, "host", "", "show only the volumes whose gateway is on this `HOST`")
	f.IntVarP(&t.rows, "limit", "n", 0, "show at most this `NUMBER` of volumes; 0 for all that fit")
	f.BoolVar(&once, "once", false, "print one list and exit")
	ui.DurationVar(f, &t.interval, "interval", 2*time.Second, "time between two updates")
	cmd.RunE = func(cmd *cobra.Command, _ []string) (err error) {
		if err := t.check(); err != nil {
			return err
		}
		if t.api, err = a.Client(); err != nil {
			return err
		}
		if out, ok := a.Out.(*os.File); ok && ui.IsTerminal(out) && !once && a.Output != ui.OutputJSON {
			return t.onTerminal(cmd.Context(), a.In, out)
		}
		list, _, err := t.fetch(cmd.Context(), t.rows)
		if err != nil {
			return err
		}
		if t.host != "" && len(list.volumes) == 0 {
			ui.Note(a.Err, "No volume is served on host %q. `graven top` shows the hosts of all volumes.", t.host)
		}
		return a.ShowValue(list, func(table *ui.Table) {
			for _, line := range topLines(list.volumes, t.by.column, 0) {
				fmt.Fprintln(table, line)
			}
		})
	}
	return cmd
}

func (t *top) check() error {
	if t.rows < 0 || t.rows > apicall.PageSize {
		return fault.Invalidf("--limit is %d: must be 1 to %d, or 0 for all", t.rows, apicall.PageSize)
	}
	if t.interval < 100*time.Millisecond {
		return fault.Invalidf("--interval is %s: must be 100ms or more", t.interval)
	}
	return t.by.check()
}

// fetch returns the first volumes, or all for 0, and how many there are.
func (t *top) fetch(ctx context.Context, rows int) (list volumeList, total int, err error) {
	p := openapi.ListVolumesParams{Host: ui.Optional(t.host), Recent: new(true)}
	if rows == 0 {
		list, err = listVolumes(ctx, t.api, t.by, p)
		return list, len(list.volumes), err
	}
	p.Sort, p.Reverse, p.Limit = &t.by.column, &t.by.reverse, new(int32(rows))
	rsp, err := apicall.Checked(t.api.ListVolumesWithResponse(ctx, &p))
	if err != nil {
		return list, 0, err
	}
	if err = list.decode(rsp.Body, t.by); rsp.JSON200 != nil {
		total = rsp.JSON200.Total
	}
	return list, total, err
}

// onTerminal runs on the terminal's alternate screen, and restores the terminal.
func (t *top) onTerminal(ctx context.Context, in io.Reader, out *os.File) error {
	if _, _, err := t.fetch(ctx, 1); err != nil { // later errors are shown, and retried
		return err
	}
	ctx, quit := context.WithCancel(ctx)
	defer quit()
	keys := make(chan byte, 16)
	if keyboard, ok := in.(*os.File); ok {
		if before, err := term.MakeRaw(int(keyboard.Fd())); err == nil {
			defer func() { _ = term.Restore(int(keyboard.Fd()), before) }() // it fails if the terminal is gone
			go readKeys(keyboard, keys, quit)
		}
	}
	fmt.Fprint(out, enterScreen)
	defer fmt.Fprint(out, leaveScreen)
	t.follow(ctx, out, keys, func() (int, int) {
		width, height, _ := term.GetSize(int(out.Fd())) // a serial line has no size
		return cmp.Or(width, 80), cmp.Or(height, 24)
	})
	return nil
}
