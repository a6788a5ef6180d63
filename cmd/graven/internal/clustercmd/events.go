package clustercmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// NewEvents returns the command `graven events`.
func NewEvents(a *ui.App) *cobra.Command {
	return ui.Group("events", "Show the journal: what has happened in the cluster",
		`Show the journal: which writer got which epoch, and what was taken over,
replaced, drained, deleted or refused, by whom and from where. Entries are kept
for a week. `+"`graven watch`"+` shows new ones.`,
		newEventsLs(a))
}

// eventsFlags select entries.
type eventsFlags struct {
	since       string
	kinds       []string
	log, daemon string
}

func newEventsLs(a *ui.App) *cobra.Command {
	var fl eventsFlags
	cmd := &cobra.Command{
		Use:   "ls",
		Short: "List the entries, the oldest first",
		Long: `List the entries of the journal, the oldest first. With -o json the newest is
first, as in the API.`,
		Example: `  graven events ls --since 24h
  graven events ls --log vm-1 --kind log-opened,log-taken-over
  graven events ls --since 2026-05-01T00:00:00Z --kind daemon-refused`,
		Args: ui.Exactly(),
	}
	f := cmd.Flags()
	f.StringVar(&fl.since, "since", "", "only entries since this `TIME`: RFC 3339, or how long ago, such as 90m or 24h")
	f.StringSliceVar(&fl.kinds, "kind", nil, "only these `KINDS`, separated by commas")
	f.StringVar(&fl.log, "log", "", "only entries about this `LOG`: its name or ID; it may be deleted")
	f.StringVar(&fl.daemon, "daemon", "", "only entries about this `DAEMON`")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		params, err := fl.params(time.Now())
		if err != nil {
			return err
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		return listEvents(cmd.Context(), a, api, params)
	}
	return cmd
}

func (fl *eventsFlags) params(now time.Time) (openapi.ListJournalParams, error) {
	p := openapi.ListJournalParams{Log: ui.Optional(fl.log), Daemon: ui.Optional(fl.daemon)}
	for _, k := range fl.kinds {
		kind := openapi.JournalKind(k)
		if !kind.Valid() {
			return p, fault.Invalidf("--kind has the unknown kind %q: the KIND column of `graven events ls` has examples", k)
		}
		p.Kind = append(p.Kind, kind)
	}
	if fl.since == "" {
		return p, nil
	}
	from, err := pastTime(fl.since, now)
	p.From = &from
	return p, err
}

// pastTime parses a point in time, or how long ago it was.
func pastTime(text string, now time.Time) (time.Time, error) {
	if d, err := words.ParseDuration(text); err == nil && d >= 0 {
		return now.Add(-d).UTC(), nil
	}
	for _, layout := range []string{time.RFC3339, words.TimeLayout, time.DateOnly} {
		if at, err := time.Parse(layout, text); err == nil {
			return at.UTC(), nil
		}
	}
	return time.Time{}, fault.Invalidf("--since is %q: must be a time such as 2026-05-01T12:00:00Z, or how long ago, such as 90m", text)
}

func listEvents(ctx context.Context, a *ui.App, api *openapi.ClientWithResponses, p openapi.ListJournalParams) error {
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		p.Continue, p.Limit = from, limit
		return api.ListJournalWithResponse(ctx, &p)
	})
	if err != nil {
		return err
	}
	list, err := apicall.Decoded[openapi.JournalList](body)
	if err != nil {
		return err
	}
	return a.Show(body, func(t *ui.Table) {
		t.Row("TIME", "KIND", "SUBJECT", "DETAIL")
		for _, e := range slices.Backward(list.Items) {
			t.Row(t.Stamp(e.At), e.Kind, journalSubject(&e), journalDetail(&e))
		}
	})
}

// journalText formats a journal entry as one line.
func journalText(j *openapi.JournalEntry) string {
	return "journal " + journalSubject(j) + " " + string(j.Kind) + ": " + journalDetail(j)
}

// journalSubject names the volume, the log or the daemon that an entry is about.
func journalSubject(j *openapi.JournalEntry) string {
	switch {
	case j.Volume != "":
		return "volume " + j.Volume
	case j.LogName != "":
		return "log " + j.LogName
	case j.DaemonID != "":
		return "daemon " + j.DaemonID
	case len(j.Daemons) > 0:
		return "daemons"
	case len(j.Volumes) > 0:
		return "volumes"
	case len(j.Logs) > 0:
		return "logs"
	}
	return "cluster"
}

func journalDetail(j *openapi.JournalEntry) string {
	text := words.InUnits(j.Detail)
	for _, g := range j.GivenUp {
		text += fmt.Sprintf("; gave up replica %s: %s", g.ReplicaID, g.Detail)
	}
	if who := journalWho(j); who != "" {
		text += " (" + who + ")"
	}
	return text
}

// journalWho returns the client that caused the entry, as far as it is known.
func journalWho(j *openapi.JournalEntry) string {
	var parts []string
	if j.Who != "" {
		parts = append(parts, "by "+j.Who)
	}
	if j.From != "" {
		parts = append(parts, "from "+j.From)
	}
	return strings.Join(parts, " ")
}
