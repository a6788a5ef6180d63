package hostcmd

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/notify"
)

// maxSilence is the limit of the API.
const maxSilence = 90 * 24 * time.Hour

// NewNotify returns the command `graven notify`, for the machine that find returns.
func NewNotify(a *ui.App, find func() (*machine.Machine, error)) *cobra.Command {
	c := app{a, find}
	return ui.Group("notify", "Get told of incidents, by mail or by a webhook",
		`Get told of incidents. The API servers send each destination one message when an
incident begins, with its remedy, and one when it ends. Only the servers have a
destination's secrets, in a file. See docs/operate/notifications.md.`,
		c.newNotifyAdd(), c.newNotifyTest(), c.newNotifyLs(), c.newNotifyRm(), c.newSilence(), c.newUnsilence())
}

func (a app) listDestinations(ctx context.Context) (openapi.DestinationList, error) {
	api, err := a.Client()
	if err != nil {
		return openapi.DestinationList{}, err
	}
	list, err := apicall.Answer[openapi.DestinationList](api.ListDestinationsWithResponse(ctx))
	return list, err
}

func (a app) newNotifyLs() *cobra.Command {
	return &cobra.Command{
		Use:     "ls",
		Short:   "List the destinations and the silences",
		Example: `  graven notify ls`,
		Args:    ui.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := a.listDestinations(cmd.Context())
			if err != nil {
				return err
			}
			if err := a.ShowValue(list, func(t *ui.Table) { destinationRows(t, list.Items) }); err != nil {
				return err
			}
			for _, s := range list.Silences {
				ui.Note(a.Err, "note: %s", a.silenceText(s))
			}
			return nil
		},
	}
}

func destinationRows(t *ui.Table, all []openapi.Destination) {
	t.Row("DESTINATION", "KIND", "HOST", "SEVERITY", "SENDER", "OPEN", "WAITING", "LAST MESSAGE", "PROBLEM")
	for _, d := range all {
		last := "-"
		if d.DeliveredAt != nil {
			last = t.Stamp(*d.DeliveredAt)
		}
		t.Row(d.Name, cmp.Or(d.Kind, "-"), cmp.Or(ui.Printable(d.Host), "-"), cmp.Or(d.Severity, "-"),
			cmp.Or(ui.Printable(d.Sender), "-"), d.OpenIncidents, d.WaitingMessages, last, ui.Printable(d.Error))
	}
}

func (a app) silenceText(s openapi.Silence) string {
	return fmt.Sprintf("%s incidents are silenced until %s", s.Kind, words.TimeIn(s.Until, a.Zone()))
}

func (a app) newNotifyTest() *cobra.Command {
	return &cobra.Command{
		Use:   "test NAME",
		Short: "Have an API server send a test message",
		Long: `Have an API server send a test message, with its own file and through its own
network. To test each server, name one at a time with --api.`,
		Example: `  graven notify test ops`,
		Args:    ui.Exactly("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := args[0]
			if err := notify.CheckName(name); err != nil {
				return err
			}
			api, err := a.Client()
			if err != nil {
				return err
			}
			result, err := apicall.Answer[openapi.DestinationTest](
				api.TestDestinationWithResponse(cmd.Context(), name))
			if openapi.IsProblem(err, openapi.ProblemNotFound) {
				return fault.WithHint(err, "`graven notify ls` lists the destinations; each server needs their files")
			} else if err != nil {
				return err
			}
			if !result.Delivered {
				err := fmt.Errorf("API server %s can't send to %s: %s", result.Server, name, ui.Printable(result.Error))
				return fault.WithHint(err, "repair the destination, or repeat `graven notify add` with other settings")
			}
			return a.ShowValue(result, func(t *ui.Table) {
				t.Row(fmt.Sprintf("%s has taken a message from API server %s", name, result.Server))
			})
		},
	}
}

func kindFlag(cmd *cobra.Command) *[]string {
	return ui.Repeatable(cmd.Flags(), "kind", notify.AllKinds,
		"`KINDS` of the incidents, such as policy-late; with commas, or repeated")
}

func (a app) newSilence() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "silence DURATION",
		Short: "Withhold the messages about new incidents for a time",
		Long: `Withhold the messages about new incidents, for up to 90 days. An incident that
outlasts the silence is told then. Heartbeats go on. A host's maintenance needs
no silence.`,
		Example: `  graven notify silence 2h
  graven notify silence 7d --kind no-spare-room,policy-late`,
		Args: ui.Exactly("DURATION"),
	}
	kinds := kindFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		lasts, err := words.ParseDuration(args[0])
		if err != nil || lasts <= 0 || lasts > maxSilence {
			return fault.Invalidf("the duration is %.40q: must be 1s to 90d, such as 30m or 2h", args[0])
		}
		if err := checkKinds(*kinds); err != nil {
			return err
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		request := openapi.SilenceRequest{Seconds: int64(math.Ceil(lasts.Seconds()))}
		var begun []openapi.Silence
		for _, kind := range *kinds {
			s, err := apicall.Answer[openapi.Silence](
				api.BeginSilenceWithResponse(cmd.Context(), kind, request))
			if err != nil {
				for _, s := range begun {
					ui.Note(a.Err, "warning: %s", a.silenceText(s))
				}
				return err
			}
			begun = append(begun, s)
		}
		return a.showSilences(begun)
	}
	return cmd
}

// checkKinds refuses a list with a mistyped kind, so that a failed command leaves no silence behind. The server judges
// a single kind, which may be one of a later release.
func checkKinds(kinds []string) error {
	for _, kind := range kinds {
		if err := checkKind(kind); err != nil && len(kinds) > 1 {
			return err
		}
	}
	return nil
}

// checkKindsToEnd refuses a mistyped kind, whose silence would stay. A silenced kind may be one of a later release.
func checkKindsToEnd(kinds []string, silences []openapi.Silence) error {
	for _, kind := range kinds {
		isSilenced := slices.ContainsFunc(silences, func(s openapi.Silence) bool { return s.Kind == kind })
		if err := checkKind(kind); err != nil && !isSilenced {
			return err
		}
	}
	return nil
}

func checkKind(kind string) error {
	if kind != notify.AllKinds && !openapi.AlarmKind(kind).Valid() {
		return fault.Invalidf("--kind is %.40q: must be all, or a kind of alarm, such as daemon-down", kind)
	}
	return nil
}

// showSilences prints one silence as an object, and several as a list.
func (a app) showSilences(all []openapi.Silence) error {
	var value any = map[string]any{"items": all}
	if len(all) == 1 {
		value = all[0]
	}
	return a.ShowValue(value, func(t *ui.Table) {
		for _, s := range all {
			t.Row(a.silenceText(s))
		}
	})
}

func (a app) newUnsilence() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "unsilence",
		Short:   "End a silence, or all of them",
		Example: "  graven notify unsilence\n  graven notify unsilence --kind no-spare-room",
		Args:    ui.Exactly(),
	}
	kinds := kindFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		list, err := a.listDestinations(cmd.Context())
		if err != nil {
			return err
		}
		if err := checkKindsToEnd(*kinds, list.Silences); err != nil {
			return err
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		ended := []string{}
		for _, s := range list.Silences {
			if !slices.Contains(*kinds, notify.AllKinds) && !slices.Contains(*kinds, s.Kind) {
				ui.Note(a.Err, "note: %s", a.silenceText(s))
				continue
			}
			_, err := apicall.Checked(api.EndSilenceWithResponse(cmd.Context(), s.Kind))
			if err != nil {
				return err
			}
			ended = append(ended, s.Kind)
		}
		return a.ShowValue(map[string]any{"ended": ended}, func(t *ui.Table) {
			t.Row("ended", words.Count(uint64(len(ended)), "silence"))
		})
	}
	return cmd
}
