package poolcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/pmemlog"
)

func newPoolCheck(a *ui.App) *cobra.Command {
	var replica string
	cmd := &cobra.Command{
		Use:   "check PATH",
		Short: "Read a whole pool and report damage",
		Long: `Read a whole pool: both copies of the superblock and the directory, the headers
and records of all replicas, and the free space. Findings are:

  damage  data is lost or unusable
  heals   a damaged copy that the agent rewrites in normal operation
  note    for your information; nothing is wrong

The exit status is 1 if there is damage. The pool is not changed. To compare
the replicas of a log with each other, use ` + "`graven log verify`" + ` while the agents
run.`,
		Example: `  graven pool check /var/lib/graven
  graven pool check ./graven-data/d1 -o json | jq '.findings[].what'`,
		Args: ui.Exactly("PATH"),
	}
	cmd.Flags().StringVar(&replica, "replica", "", "check only the replica with this `ID`, or the start of one")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		v, err := ViewPool(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		defer v.Close()
		c := &poolChecker{App: a, v: v}
		c.result.Path, c.result.Findings = v.Path, []poolFinding{}
		if err := c.run(cmd.Context(), replica); err != nil {
			return err
		}
		return c.finish()
	}
	return cmd
}

// poolCheck is the result of `pool check`.
type poolCheck struct {
	Path     string        `json:"path"`
	PoolID   string        `json:"pool_id"` // empty if it is unreadable
	Verdict  string        `json:"verdict"` // sound or damaged
	Damage   int           `json:"damage"`  // findings of each severity
	Heals    int           `json:"heals"`
	Notes    int           `json:"notes"`
	Replicas int           `json:"replicas"` // that were read
	Records  uint64        `json:"records"`  // valid ones in them
	Findings []poolFinding `json:"findings"`
}

// poolFinding is a finding of `pool check`.
type poolFinding struct {
	Severity  string `json:"severity"` // damage, heals or note
	Part      string `json:"part"`
	Offset    int64  `json:"offset_bytes"` // of the part in the pool
	ReplicaID string `json:"replica_id,omitempty"`
	What      string `json:"what"`
	Advice    string `json:"advice,omitempty"`
}

// Verdicts of a check.
const (
	poolSound   = "sound"
	verdictFail = "damaged"
)

// poolChecker is one run of `pool check`. It prints findings at once, since reading a large pool
// takes long.
type poolChecker struct {
	*ui.App
	v      *View
	result poolCheck
}

func (c *poolChecker) run(ctx context.Context, replica string) error {
	regions := c.v.Regions
	if replica != "" {
		r, err := c.v.findOne(ctx, replica, wanted{})
		if err != nil {
			return err
		}
		regions = []pmemlog.Region{r}
	}
	if c.v.Known {
		c.result.PoolID = c.v.Identity.Pool.String()
	}
	for _, f := range c.v.Findings {
		c.found(f)
	}
	for _, r := range regions {
		view, err := c.v.Replica(ctx, r, pmemlog.Visit{})
		if err != nil {
			return err
		}
		c.result.Replicas++
		c.result.Records += view.Scan.Records
		for _, f := range view.Findings {
			c.found(f)
		}
	}
	if replica != "" {
		return nil
	}
	return c.v.Forgotten(ctx, func(f pmemlog.Forgotten) { c.found(f.Finding) })
}

func (c *poolChecker) found(f pmemlog.Finding) {
	switch f.Severity {
	case pmemlog.SeverityDamage:
		c.result.Damage++
	case pmemlog.SeverityHeals:
		c.result.Heals++
	default:
		c.result.Notes++
	}
	c.result.Findings = append(c.result.Findings, poolFinding{
		Severity: f.Severity.String(), Part: f.Part, Offset: f.Offset, ReplicaID: idText(f.Replica), What: f.What, Advice: f.Advice,
	})
	if c.Output == ui.OutputTable {
		fmt.Fprint(c.Out, findingText(&f))
	}
}

// findingText formats a finding, with its advice on a second line.
func findingText(f *pmemlog.Finding) string {
	place := fmt.Sprintf("%s at byte %d", f.Part, f.Offset)
	if !f.Replica.IsZero() && !strings.Contains(f.What, f.Replica.String()) {
		place = fmt.Sprintf("replica %s: %s", f.Replica, place)
	}
	text := fmt.Sprintf("%-7s %s: %s\n", f.Severity, place, ui.Printable(f.What))
	if f.Advice != "" {
		text += fmt.Sprintf("%-7s do: %s\n", "", f.Advice)
	}
	return text
}

// finish prints the verdict, and returns an error if there is damage.
func (c *poolChecker) finish() error {
	r := &c.result
	counts := fmt.Sprintf("damage %d, heals %d, notes %d; read %s with %s",
		r.Damage, r.Heals, r.Notes, words.Count(uint64(r.Replicas), "replica"), words.Count(r.Records, "record"))
	var err error
	r.Verdict = poolSound
	if r.Damage > 0 {
		r.Verdict = verdictFail
		err = fmt.Errorf("pool %s is damaged: %s", r.Path, counts)
	}
	if c.Output == ui.OutputJSON {
		if shown := c.ShowValue(r, nil); shown != nil {
			return shown
		}
	} else if err == nil {
		fmt.Fprintf(c.Out, "pool %s is sound: %s\n", r.Path, counts)
	}
	return err
}
