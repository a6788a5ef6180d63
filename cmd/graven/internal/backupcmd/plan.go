package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// planFlags are the flags of the commands that follow a plan.
type planFlags struct {
	*pflag.FlagSet
	dryRun, apart bool
	except        []string
	maxStepBack   time.Duration
}

func (f *planFlags) addDryRun() {
	f.BoolVar(&f.dryRun, "dry-run", false, "only print the plan: what each volume would get, and why")
}

func (f *planFlags) addExcept() {
	f.StringSliceVar(&f.except, "except", nil, "leave out the chosen volumes with these `NAMES` or series")
}

func (f *planFlags) addConsent() {
	f.BoolVar(&f.apart, "apart", false, "take each volume on its own, and not at the moment of its guest")
	ui.DurationVar(f.FlagSet, &f.maxStepBack, "max-step-back", 0,
		"how many of its newest writes a volume may lose to fit its guest (default 1.5 intervals and 5m)")
}

// into adds the flags to a request.
func (f *planFlags) into(r *recovery.Request) (err error) {
	r.Apart = f.apart
	for _, name := range f.except {
		r.Except = append(r.Except, strings.Fields(name)...)
	}
	r.MaxStepBackSeconds, err = secondsOf(f.FlagSet, "max-step-back", f.maxStepBack)
	return err
}

// secondsOf refuses a duration that a plan would take for an absent one.
func secondsOf(f *pflag.FlagSet, name string, d time.Duration) (int64, error) {
	if f.Changed(name) && d < time.Second {
		return 0, fault.Invalidf("--%s is %v: give at least a second, such as 90m or 3d", name, d)
	}
	return int64(d / time.Second), nil
}

// item is a verdict, and what has become of it.
type item struct {
	openapi.Verdict
	// Backup takes the place of the verdict's, because scripts find it in every item.
	Backup openapi.Backup      `json:"backup"`
	Error  string              `json:"error,omitempty"`
	Lost   []openapi.LostRange `json:"lost,omitempty"`
}

func (it *item) fail(err error) { it.State, it.Error = openapi.VerdictFailed, err.Error() }

func (it *item) isPlanned() bool { return it.State == openapi.VerdictPlanned }

// plan is a plan while a command follows it.
type plan struct {
	// items are the volumes that the command line asks for, and skipped the others.
	items, skipped []*item
	policies       []openapi.Policy
}

// plan prints those of the plan's warnings that no earlier plan of the command has had.
func (c *call) plan(ctx context.Context, r *recovery.Request) (*plan, error) {
	m, err := c.manager()
	if err != nil {
		return nil, err
	}
	made, err := m.PlanRecovery(ctx, *r)
	if err != nil {
		return nil, inFlags(err)
	}

	if c.warned == nil {
		c.warned = map[string]bool{}
	}
	p := &plan{items: []*item{}, skipped: []*item{}, policies: made.Policies}
	for i := range made.Items {
		it := &item{Verdict: made.Items[i], Backup: *cmp.Or(made.Items[i].Backup, &openapi.Backup{})}
		for _, text := range it.Warnings {
			if text = "volume " + it.Volume + ": " + text; !c.warned[text] {
				c.warned[text] = true
				ui.Note(c.Err, "warning: %s", ui.Printable(text))
			}
		}
		switch it.State {
		case openapi.VerdictSkipped:
			p.skipped = append(p.skipped, it)
			continue
		case openapi.VerdictFailed, openapi.VerdictDamaged:
			it.Error = it.Detail
		case openapi.VerdictPlanned, openapi.VerdictExists:
		}
		p.items = append(p.items, it)
	}
	return p, nil
}

// inFlags names the flag in place of the member of a plan's request.
func inFlags(err error) error {
	broken, ok := errors.AsType[*recovery.RequestError](err)
	switch {
	case !ok:
		return err
	case broken.Member == "volumes":
		return fault.WithHint(fault.Mark(errors.New("an argument "+broken.Rule), broken),
			"`graven volume ls` lists the volumes")
	}
	flag := strings.ReplaceAll(strings.TrimSuffix(broken.Member, "_seconds"), "_", "-")
	return fault.Mark(fault.Invalidf("--%s %s", flag, broken.Rule), broken)
}

// guests returns the planned volumes of each guest.
func (p *plan) guests() (all [][]*item) {
	index := map[string]int{}
	for _, it := range p.items {
		if !it.isPlanned() {
			continue
		}
		if _, has := index[it.Group]; !has {
			index[it.Group], all = len(all), append(all, nil)
		}
		all[index[it.Group]] = append(all[index[it.Group]], it)
	}
	return all
}

func (p *plan) hasFailed() bool {
	return slices.ContainsFunc(p.items, func(it *item) bool { return it.Error != "" })
}

// rows returns the volumes of a table. Those that the command line does not choose would hide the others.
func (p *plan) rows() []*item {
	return slices.DeleteFunc(slices.Concat(p.items, p.skipped), func(it *item) bool {
		return it.Reason == recovery.NotChosen
	})
}

func (p *plan) table(t *ui.Table) {
	t.Row("VOLUME", "SNAPSHOT", "TAKEN", "DATA", "STATE", "REASON", "CLUSTER", "WRITER")
	for _, it := range p.rows() {
		var taken, data, cluster, writer string
		if it.TakenAt != nil {
			taken = t.Stamp(*it.TakenAt)
		}
		if b := it.Backup; b.BackupID != "" {
			data, cluster, writer = words.Size(b.DataBytes), words.Clip(b.ClusterID, 8), words.Clip(b.VolumeID, 8)
		}
		t.Row(ui.Printable(it.Volume), it.Snapshot, taken, data, string(it.State), it.Reason,
			ui.Printable(cluster), writer)
	}
}

// explain prints why a volume does not simply get its newest moment, with one line for each cause. It returns the
// names of the volumes that have failed.
func (p *plan) explain(a *ui.App) (failed []string) {
	var causes []string
	names := map[string][]string{}
	for _, it := range p.rows() {
		cause := it.Error
		if noteLost(a, it.Volume, it.Lost); cause != "" {
			failed = append(failed, it.Volume)
		} else if it.State == openapi.VerdictSkipped || it.Reason == recovery.GroupMoment {
			cause = it.Detail
		}
		if cause != "" && names[cause] == nil {
			causes = append(causes, cause)
		}
		if !slices.Contains(names[cause], it.Volume) { // several series can have one name
			names[cause] = append(names[cause], it.Volume)
		}
	}
	for _, cause := range causes {
		ui.Note(a.Err, "%s", ui.Printable(fmt.Sprintf("%s: %s", strings.Join(names[cause], ", "), cause)))
	}
	return failed
}
