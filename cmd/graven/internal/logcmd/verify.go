package logcmd

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/logopen"
)

func newLogVerify(a *ui.App) *cobra.Command {
	var takeover bool
	var timeout time.Duration
	var transport ui.TransportFlags
	cmd := &cobra.Command{
		Use:   "verify NAME",
		Short: "Check and compare all replicas of a log",
		Long: `Read all replicas of a log completely, check each record, and compare the
replicas up to the commit LSN. The command fails unless all of them agree.

If the log has no live writer, the command then opens and recovers it, which
repairs replicas, and reads them again; the report shows their state before the
repair. Another writer can take the log over at any time. If the log has a live
writer, replicas are compared up to a commit LSN that they prove; --takeover
fences the writer instead.`,
		Example: `  graven log verify l1
  graven log verify l1 -o json | jq '.replicas[] | {daemon_id, bad}'`,
		Args: ui.Exactly("NAME"),
	}
	cmd.Flags().BoolVar(&takeover, "takeover", false, "fence a live writer first")
	ui.TimeoutFlag(cmd.Flags(), &timeout)
	transport.Register(cmd.Flags(), verbs.TCP)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, cancel := ui.WithTimeout(cmd.Context(), timeout)
		defer cancel()
		api, err := a.Client()
		if err != nil {
			return err
		}
		daemons, err := a.Daemons(transport)
		if err != nil {
			return err
		}
		l, err := describeLog(ctx, api, daemons, args[0])
		if err != nil {
			return err
		}
		stop := a.ExplainWait(ctx, api, args[0])
		rep, err := replog.Verify(ctx, daemons.Control(api, "log verify"), l, takeover, daemons.Options(replog.Options{}))
		stop()
		if rep == nil {
			return logopen.Failed(err)
		}
		if !rep.Agree && err == nil {
			err = disagreement(rep)
		}
		return errors.Join(err, a.ShowValue(rep, func(t *ui.Table) { verifyRows(t, rep) }))
	}
	return cmd
}

func disagreement(rep *replog.VerifyReport) error {
	var who, unread []string
	repaired := 0
	for _, r := range rep.Replicas {
		switch {
		case r.Error != "":
			unread = append(unread, r.DaemonID)
		case !r.Agrees:
			who = append(who, r.DaemonID)
		}
		if r.Repaired {
			repaired++
		}
	}
	if len(who) == 0 {
		return fault.WithHint(fmt.Errorf("log %s: the replicas on %s could not be read and are not checked; the others agree up to LSN %d", rep.Log, strings.Join(unread, ", "), rep.CommitLSN),
			"check the daemons with `graven daemon ls`, and verify again when they are up")
	}
	err := fmt.Errorf("log %s: the replicas on %s do not agree up to LSN %d", rep.Log, strings.Join(who, ", "), rep.CommitLSN)
	if len(unread) > 0 {
		err = fmt.Errorf("%w, and those on %s could not be read", err, strings.Join(unread, ", "))
	}
	if repaired == len(who) {
		return fault.WithHint(err, "they have been repaired; verify again to check")
	}
	return fault.WithHint(err, "check the daemons with `graven daemon ls`; when they are up, opening the log repairs the replicas")
}

func verifyRows(t *ui.Table, rep *replog.VerifyReport) {
	how := "recovered and compared"
	if rep.Live {
		how = "has a live writer; compared up to the proven commit LSN"
	}
	t.Row("log", rep.Log+" ("+rep.LogID+")")
	t.Row("epoch", fmt.Sprintf("%d, %s", rep.Epoch, how))
	t.Row("commit LSN", rep.CommitLSN)
	_ = t.Flush()
	t.Row()
	t.Row("REPLICA ON", "MEDIA", "EPOCHS", "TRIM", "TAIL", "RECORDS", "EVIDENCE", "VERDICT")
	for _, r := range rep.Replicas {
		if r.Error != "" {
			t.Row(r.DaemonID, r.Media, "", "", "", "", "", verdict(&r))
			continue
		}
		t.Row(r.DaemonID, r.Media, epochText(r.Epochs), r.TrimLSN, r.TailLSN, r.Records, r.Evidence, verdict(&r))
	}
	_ = t.Flush()
	for _, r := range rep.Replicas {
		if r.Error != "" {
			t.Row(r.DaemonID + ": " + r.Error)
		}
		for _, b := range r.Bad {
			t.Row(fmt.Sprintf("%s: bad from LSN %d to %d: %s", r.DaemonID, b.FromLSN, b.ToLSN, b.Why))
		}
	}
	if rep.Agree {
		t.Row(fmt.Sprintf("all %d replicas agree up to LSN %d", len(rep.Replicas), rep.CommitLSN))
	}
}

// verdict is the state of a replica, and whether it was repaired.
func verdict(r *replog.ReplicaReport) string {
	text := "agrees"
	switch {
	case r.Error != "":
		text = "unreadable"
	case len(r.Bad) > 0:
		text = "damaged"
	case r.Suspect:
		text = "suspect"
	case r.Lag > 0:
		text = words.Size(r.Lag) + " behind"
	case !r.Agrees:
		text = "differs"
	}
	if r.Repaired {
		text += ", repaired"
	}
	return text
}

// epochText lists the newest epochs with the LSN that each began at.
func epochText(epochs []replog.EpochReport) string {
	const most = 3
	var parts []string
	if n := len(epochs) - most; n > 0 {
		parts = append(parts, fmt.Sprintf("(%d older)", n))
		epochs = epochs[n:]
	}
	for _, e := range epochs {
		parts = append(parts, fmt.Sprintf("%d@%d", e.Epoch, e.FirstLSN))
	}
	return strings.Join(parts, " ")
}
