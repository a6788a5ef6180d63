package main

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/openapi"
)

// rules are the flags for the placement of a log.
type rules struct {
	domain    string
	media     string
	transport string
	labels    []string
	exclude   []string
}

func (r *rules) register(f *pflag.FlagSet) {
	f.StringVar(&r.domain, "failure-domain", "", "place no two replicas in the same `DOMAIN`: host, rack, zone, or daemon (allows several on one machine, for tests) (default host)")
	f.StringVar(&r.media, "media", "", "`MEDIUM` of the pools: pmem, file or volatile (default any but volatile)")
	f.StringVar(&r.transport, "transport", "", "only daemons with this `TRANSPORT`: tcp or verbs")
	f.StringArrayVar(&r.labels, labelName, nil, "only daemons with this label, `KEY=VALUE`; repeatable, all must match")
	f.StringSliceVar(&r.exclude, "exclude", nil, "do not use these `DAEMONS`, separated by commas")
}

func (r *rules) check() error {
	if err := oneOf("failure-domain", r.domain, openapi.DomainHost, openapi.DomainRack, openapi.DomainZone, openapi.DomainDaemon); err != nil {
		return err
	}
	if err := checkMedia(r.media); err != nil {
		return err
	}
	if err := checkTransport(r.transport); err != nil {
		return err
	}
	_, err := parseLabels(r.labels)
	return err
}

func checkMedia(m string) error {
	return oneOf("media", m, openapi.MediaPmem, openapi.MediaFile, openapi.MediaVolatile)
}

func checkTransport(t string) error {
	return oneOf("transport", t, openapi.TransportTCP, openapi.TransportVerbs)
}

// oneOf refuses a value that is neither empty nor known.
func oneOf[T ~string](flag, value string, known ...T) error {
	if value == "" || slices.Contains(known, T(value)) {
		return nil
	}
	var names []string
	for _, k := range known {
		names = append(names, string(k))
	}
	return usagef("--%s is %q: must be one of %s", flag, value, strings.Join(names, ", "))
}

func (r *rules) placement() openapi.PlacementRules {
	labels, _ := parseLabels(r.labels)
	return openapi.PlacementRules{
		FailureDomain: openapi.FailureDomain(r.domain),
		Media:         openapi.Media(r.media),
		Transport:     openapi.Transport(r.transport),
		Labels:        labels,
		Exclude:       r.exclude,
	}
}

// explain adds a hint to the error of a failed placement if another --media would help.
func (r *rules) explain(err error) error {
	var p *openapi.ProblemError
	if r.media == "" && errors.As(err, &p) && p.Problem.Placement != nil && p.Problem.Placement.Removed["media"] > 0 {
		return withHint(err, "without --media, volatile pools are not used, because they lose their data when the agent or the machine restarts; "+
			"for a test, use --media volatile")
	}
	return err
}
