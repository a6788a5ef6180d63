package csi

import (
	"cmp"
	"context"
	"fmt"
	"maps"

	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// The controller chooses the failure domain that a StorageClass does not name. The chart can't choose it: the zones
// appear only when the hosts have joined, and Kubernetes never changes a class's parameters.

const (
	domainKey = "failure-domain"
	notSpread = "the volume may not survive the loss of a zone, since "
)

// createAcrossZones creates a volume with the failure domain zone if it can, and returns the warnings.
func (c *Controller) createAcrossZones(
	ctx context.Context, name string, size int64, from manage.SnapshotName, class map[string]string,
) ([]string, error) {
	o, err := optionsOf(class)
	if err != nil || class[domainKey] != "" { // create reports a wrong class
		return c.jobs().create(ctx, name, size, from, class)
	}
	agents, err := c.agents(ctx)
	if err != nil {
		return nil, err
	}

	spreads, whyNot := canSpread(agents, &o)
	if spreads {
		zoned := maps.Clone(class)
		zoned[domainKey] = string(openapi.DomainZone)
		warnings, err := c.jobs().create(ctx, name, size, from, zoned)
		if !openapi.IsProblem(err, openapi.ProblemNoPlacement) {
			return warnings, err
		}
		whyNot = "too few zones have room for it"
	}

	warnings, err := c.jobs().create(ctx, name, size, from, class)
	if err == nil && whyNot != "" {
		c.jobs().warn(name, notSpread+whyNot)
		warnings = append(warnings, notSpread+whyNot)
	}
	return warnings, err
}

// canSpread reports whether the agents have a zone for each replica of a volume's log. An agent without a zone could
// hold nothing of such a volume, so all must have one. The reason is "" where there are no two zones to spread over.
func canSpread(agents []openapi.Daemon, o *manage.CreateOptions) (spreads bool, whyNot string) {
	zones := map[string]bool{}
	var unzoned string
	for _, a := range agents {
		switch zone := a.Labels["zone"]; {
		case a.State == openapi.DaemonDraining, !hasLabels(&a, o.Spec.Placement.Labels):
		case zone == "":
			unzoned = a.DaemonID
		default:
			zones[zone] = true
		}
	}

	switch replicas := int(cmp.Or(o.Spec.Replicas, limits.DefaultReplicas)); {
	case len(zones) < 2:
		return false, ""
	case unzoned != "":
		return false, "agent " + unzoned + " has no label zone"
	case len(zones) < replicas:
		return false, fmt.Sprintf("its log has %d replicas, and the agents are in %d zones", replicas, len(zones))
	}
	return true, ""
}

func hasLabels(agent *openapi.Daemon, wanted map[string]string) bool {
	for key, value := range wanted {
		if agent.Labels[key] != value {
			return false
		}
	}
	return true
}
