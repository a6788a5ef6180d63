package volumecmd

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// NewQuota returns the command `graven quota`.
func NewQuota(a *ui.App) *cobra.Command {
	return ui.Group("quota", "Bound the volumes of an owner or a group",
		`A quota bounds the number of an owner's or a group's volumes, and the sum of
their sizes. It refuses to create, grow or give away a volume beyond that. It
never refuses a write, a snapshot, a rollback or a recovery.`,
		newQuotaSet(a), newQuotaLs(a), newQuotaRm(a))
}

// holderFlags say whose quota is meant.
type holderFlags struct{ owner, group string }

func (h *holderFlags) register(f *pflag.FlagSet) {
	f.StringVar(&h.owner, "owner", "", "`CLIENT` whose volumes count: the name in a certificate or token")
	f.StringVar(&h.group, "group", "", "`GROUP` whose volumes count")
}

func (h *holderFlags) holder() (kind openapi.QuotaKind, name string, _ error) {
	if (h.owner == "") == (h.group == "") {
		return "", "", fault.Invalidf("say whose quota it is, with either --owner or --group")
	}
	if kind, name = openapi.QuotaOwner, strings.TrimSpace(h.owner+h.group); h.group != "" {
		kind = openapi.QuotaGroup
	}
	if identity.CheckName(name) != nil {
		return "", "", fault.Invalidf("--%s is %q: must have 1 to 128 letters, digits or ._@:+|=- "+
			"and begin with a letter or digit", kind, name)
	}
	return kind, name, nil
}

func newQuotaSet(a *ui.App) *cobra.Command {
	var who holderFlags
	cmd := &cobra.Command{
		Use:   "set",
		Short: "Create or change a quota",
		Long: `Create or change a quota; only admins may. A bound that you don't name stays as
it is. A quota below the present use is accepted: the volumes stay and work.`,
		Example: `  graven quota set --group team-a --size 2TiB --volumes 20
  graven quota set --owner vm-h2 --size 500GiB --volumes none`,
		Args: ui.Exactly(),
	}
	f := cmd.Flags()
	who.register(f)
	f.String("size", "", "`SIZE` that the volumes' sizes may add up to, or none")
	f.String("volumes", "", "largest `NUMBER` of volumes, or none")
	f.String("logs", "", "`SIZE` that the logs' capacities may add up to, or none for --size plus 256MiB a volume")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		kind, name, err := who.holder()
		size, wrongSize := readBound(f, "size", "a size above zero with a unit, such as 500GiB", limits.SizeWithUnit)
		count, wrongCount := readBound(f, "volumes", "a whole number from 1 to 1000000000", parseCount)
		logs, wrongLogs := readBound(f, "logs", "a size above zero with a unit, such as 4GiB", limits.SizeWithUnit)
		if err := cmp.Or(err, wrongSize, wrongCount, wrongLogs); err != nil {
			return err
		}
		if size == nil && count == nil && logs == nil {
			return fault.Invalidf("--logs, --size or --volumes is missing: say what to bound")
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		q, err := setQuota(cmd.Context(), api, kind, name, size, count, logs)
		if err != nil {
			return err
		}
		noteEffect(cmd.Context(), a, api, &q)
		return a.ShowValue(q, func(t *ui.Table) { quotaRows(t, q) })
	}
	return cmd
}

// readBound returns nil for a flag that is not set, and 0 for none.
func readBound(f *pflag.FlagSet, name, rule string, parse func(string) (int64, bool)) (*int64, error) {
	text := f.Lookup(name).Value.String()
	switch n, ok := parse(text); {
	case !f.Changed(name):
		return nil, nil
	case limits.IsNone(text):
		return new(int64), nil
	case ok:
		return &n, nil
	}
	return nil, fault.Invalidf("--%s is %q: must be %s; or none for no bound", name, text, rule)
}

func parseCount(text string) (int64, bool) {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	return n, err == nil && n >= 1 && n <= 1e9
}

// setQuota keeps a bound for which it gets nil.
func setQuota(
	ctx context.Context, api *openapi.ClientWithResponses, kind openapi.QuotaKind, name string,
	size, count, logs *int64,
) (q openapi.Quota, _ error) {
	q, err := apicall.Answer[openapi.Quota](api.GetQuotaWithResponse(ctx, kind, name))
	if err != nil && !openapi.IsProblem(err, openapi.ProblemNotFound) {
		return q, err
	}
	to := openapi.SetQuotaRequest{SizeBytes: *cmp.Or(size, &q.SizeBytes), Volumes: *cmp.Or(count, &q.Volumes)}
	to.LogBytes = *cmp.Or(logs, &q.LogBytes)
	if to == (openapi.SetQuotaRequest{}) {
		return q, fault.Invalidf("the quota would bound nothing: `graven quota rm --%s %s` removes it",
			kind, words.Shell(name))
	}
	got, err := apicall.Answer[openapi.Quota](api.SetQuotaWithResponse(ctx, kind, name, to))
	if err != nil {
		return q, err
	}
	return got, nil
}

// noteEffect warns of a quota that is exceeded already, or that no new volume will count against.
func noteEffect(ctx context.Context, a *ui.App, api *openapi.ClientWithResponses, q *openapi.Quota) {
	if q.Exceeded {
		ui.Note(a.Err, "note: %s %s is above this quota already: its volumes keep working, but it gets no more",
			q.Kind, q.Name)
	}
	rsp, err := api.GetStatusWithResponse(ctx)
	if err == nil && rsp.JSON200 != nil && rsp.JSON200.Caller != nil && rsp.JSON200.Caller.Name == "" {
		ui.Note(a.Err, "note: this cluster authenticates no client, so new volumes have no owner or group; "+
			"a volume counts only after `graven volume set NAME --%s %s`", q.Kind, words.Shell(q.Name))
	}
}

func newQuotaLs(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:     "ls",
		Short:   "List the quotas and their use",
		Example: "  graven quota ls",
		Args:    ui.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := a.Client()
			if err != nil {
				return err
			}
			rsp, err := apicall.Checked(api.ListQuotasWithResponse(cmd.Context()))
			if err != nil {
				return err
			}
			list, err := apicall.Decoded[openapi.QuotaList](rsp.Body)
			if err != nil {
				return err
			}
			return a.Show(rsp.Body, func(t *ui.Table) { quotaRows(t, list.Items...) })
		},
	}
}

func quotaRows(t *ui.Table, quotas ...openapi.Quota) {
	t.Row("KIND", "NAME", "SIZE", "VOLUMES", "STATE", "LOGS")
	for _, q := range quotas {
		size, count, state := words.Size(q.UsedSizeBytes), strconv.FormatInt(q.UsedVolumes, 10), "ok"
		if q.SizeBytes > 0 {
			size += " of " + words.Size(q.SizeBytes)
		}
		if q.Volumes > 0 {
			count += " of " + strconv.FormatInt(q.Volumes, 10)
		}
		if q.Exceeded {
			state = "exceeded"
		} else if q.UsedVolumes > 0 && (q.UsedVolumes == q.Volumes || q.UsedSizeBytes == q.SizeBytes) {
			state = "full"
		}
		logs := words.Size(q.UsedLogBytes)
		if q.LogBytes > 0 {
			logs += " of " + words.Size(q.LogBytes)
		}
		t.Row(q.Kind, q.Name, size, count, state, logs)
	}
}

func newQuotaRm(a *ui.App) *cobra.Command {
	var who holderFlags
	cmd := &cobra.Command{
		Use:     "rm",
		Short:   "Remove a quota",
		Example: "  graven quota rm --group team-a",
		Args:    ui.Exactly(),
	}
	who.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		kind, name, err := who.holder()
		if err != nil {
			return err
		}
		api, err := a.Client()
		if err != nil {
			return err
		}
		err = ui.Remove(cmd.Context(), func(ctx context.Context) (*openapi.DeleteQuotaResponse, error) {
			return api.DeleteQuotaWithResponse(ctx, kind, name)
		})
		if openapi.IsProblem(err, openapi.ProblemNotFound) {
			return fault.WithHint(err, "`graven quota ls` lists the quotas")
		} else if err != nil {
			return err
		}
		return a.ShowRemoved("quota", string(kind)+"/"+name)
	}
	return cmd
}
