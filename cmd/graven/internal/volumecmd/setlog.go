package volumecmd

import (
	"context"
	"slices"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// logFlags are the flags of `volume set` that change the volume's log.
type logFlags struct {
	set           *pflag.FlagSet
	replicas, ack int32
	capacity      ui.Size
	rules         ui.PlacementFlags
}

func newLogFlags(f *pflag.FlagSet) *logFlags {
	l := &logFlags{set: f}
	f.Int32Var(&l.replicas, "replicas", 0, "number of the log's replicas, 1 to 7")
	f.Int32Var(&l.ack, "ack", 0, "ack quorum, from a majority (the default with --replicas) to all replicas")
	f.Var(&l.capacity, "capacity", "size of the log's ring, 64MiB or more; the gateway needs as much memory")
	f.Lookup("capacity").DefValue = ""
	l.rules.Register(f)
	f.Lookup("failure-domain").Usage = "`DOMAIN` that no two replicas or copies share: host, rack, zone or daemon"
	f.Lookup("media").Usage = "`MEDIUM` of the pools: pmem, file or volatile"
	return l
}

// change checks the flags. Its placement has only the rules that they name.
func (l *logFlags) change() (to manage.LogChange, _ error) {
	switch given := l.set.Changed; {
	case given("replicas") && (l.replicas < 1 || l.replicas > 7):
		return to, fault.Invalidf("--replicas is %d: must be 1 to 7", l.replicas)
	case given("ack") && l.ack < 1:
		return to, fault.Invalidf("--ack is %d: must be at least a majority of the replicas", l.ack)
	case given("capacity") && l.capacity < limits.MinLogCapacity:
		return to, fault.Invalidf("--capacity is %s: must be 64MiB or more", words.Size(int64(l.capacity)))
	}
	l.rules.Labels = slices.DeleteFunc(l.rules.Labels, func(label string) bool { return label == "" })
	if err := l.rules.Check(); err != nil {
		return to, err
	}

	to = manage.LogChange{Replicas: l.replicas, AckQuorum: l.ack, Capacity: int64(l.capacity)}
	if slices.ContainsFunc([]string{"failure-domain", "media", "transport", ui.LabelName, "exclude"}, l.set.Changed) {
		to.Placement = new(l.rules.Placement())
	}
	return to, nil
}

// keepOtherRules completes a placement with the volume's present rules.
func (l *logFlags) keepOtherRules(
	ctx context.Context, m *manage.Manager, name string, to *openapi.PlacementRules,
) error {
	if to == nil {
		return nil
	}
	v, err := m.Find(ctx, name)
	if err != nil {
		return err
	}
	*to = l.withOtherRules(*to, v.Log.Placement)
	return nil
}

// withOtherRules returns a placement with the rules of has that no flag names.
func (l *logFlags) withOtherRules(to, has openapi.PlacementRules) openapi.PlacementRules {
	if !l.set.Changed("failure-domain") {
		to.FailureDomain = has.FailureDomain
	}
	if !l.set.Changed("media") {
		to.Media = has.Media
	}
	if !l.set.Changed("transport") {
		to.Transport = has.Transport
	}
	if !l.set.Changed(ui.LabelName) {
		to.Labels = has.Labels
	}
	return to
}
