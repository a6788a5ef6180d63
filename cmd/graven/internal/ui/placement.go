package ui

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/openapi"
)

// PlacementFlags are the flags for the placement of a log.
type PlacementFlags struct {
	Domain    string
	Media     string
	Transport string
	Labels    []string
	Exclude   []string
	// Removed has the flags whose value was none, after Check.
	Removed []string
}

// Register adds the flags.
func (r *PlacementFlags) Register(f *pflag.FlagSet) {
	f.StringVar(&r.Domain, "failure-domain", "", "place no two replicas in the same `DOMAIN`: host, rack, zone, or daemon (allows several on one machine, for tests) (default host)")
	f.StringVar(&r.Media, "media", "", "`MEDIUM` of the pools: pmem, file or volatile (default any but volatile)")
	f.StringVar(&r.Transport, "transport", "", "only daemons with this `TRANSPORT`: tcp or verbs")
	f.StringArrayVar(&r.Labels, LabelName, nil, "only daemons with this label, `KEY=VALUE`; repeatable, all must match")
	f.StringSliceVar(&r.Exclude, "exclude", nil, "do not use these `DAEMONS`, separated by commas")
}

// Check returns a usage error for an invalid flag. It reads none as no rule.
func (r *PlacementFlags) Check() error {
	rules := map[string]*string{"failure-domain": &r.Domain, "media": &r.Media, "transport": &r.Transport}
	for flag, rule := range rules {
		if limits.IsNone(*rule) {
			r.Removed = append(r.Removed, flag)
		}
		*rule = limits.UnlessNone(*rule)
	}
	if slices.ContainsFunc(r.Labels, limits.IsNone) {
		r.Removed = append(r.Removed, LabelName)
	}
	r.Labels = slices.DeleteFunc(r.Labels, limits.IsNone)

	if err := OneOf("failure-domain", r.Domain, openapi.DomainHost, openapi.DomainRack, openapi.DomainZone, openapi.DomainDaemon); err != nil {
		return err
	}
	if err := CheckMedia(r.Media); err != nil {
		return err
	}
	if err := CheckTransport(r.Transport); err != nil {
		return err
	}
	_, err := labels.Parse(r.Labels)
	return err
}

// CheckExcluded refuses a value of --exclude that is no daemon, because the intended daemon would be used.
func (a *App) CheckExcluded(ctx context.Context, daemons []string) error {
	if len(daemons) == 0 {
		return nil
	}
	api, err := a.Client()
	if err != nil {
		return err
	}
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{Limit: limit, Continue: from})
	})
	if err != nil {
		return err
	}
	list, err := apicall.Decoded[openapi.DaemonList](body)
	if err != nil {
		return err
	}
	for _, id := range daemons {
		if !slices.ContainsFunc(list.Items, func(d openapi.Daemon) bool { return d.DaemonID == id }) {
			return fault.WithHint(fmt.Errorf("--exclude has %.80q, and the cluster has no such daemon", id),
				"`graven daemon ls` lists the daemons")
		}
	}
	return nil
}

// CheckMedia checks the value of --media.
func CheckMedia(m string) error {
	return OneOf("media", m, openapi.MediaPmem, openapi.MediaFile, openapi.MediaVolatile)
}

// CheckTransport checks the value of --transport.
func CheckTransport(t string) error {
	return OneOf("transport", t, openapi.TransportTCP, openapi.TransportVerbs)
}

// OneOf refuses a value that is neither empty nor known.
func OneOf[T ~string](flag, value string, known ...T) error {
	if value == "" || slices.Contains(known, T(value)) {
		return nil
	}
	var names []string
	for _, k := range known {
		names = append(names, string(k))
	}
	return fault.Invalidf("--%s is %q: must be one of %s", flag, value, strings.Join(names, ", "))
}

// Placement returns the rules for the API. Check must have succeeded.
func (r *PlacementFlags) Placement() openapi.PlacementRules {
	labels, _ := labels.Parse(r.Labels)
	return openapi.PlacementRules{
		FailureDomain: openapi.FailureDomain(r.Domain),
		Media:         openapi.Media(r.Media),
		Transport:     openapi.Transport(r.Transport),
		Labels:        labels,
		Exclude:       r.Exclude,
	}
}

// Explain adds a hint to the error of a failed placement if another --media would help.
func (r *PlacementFlags) Explain(err error) error {
	var p *openapi.ProblemError
	if r.Media == "" && errors.As(err, &p) && p.Problem.Placement != nil && p.Problem.Placement.Removed["media"] > 0 {
		return fault.WithHint(err, "without --media, volatile pools are not used, because they lose their data when the agent or the machine restarts; "+
			"for a test, use --media volatile")
	}
	return err
}
