package hostcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/gravenio/graven/cmd/graven/internal/clustercmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// An NVMe host never looks for new paths by itself. It has fewer than three after each removal of one of its agents.

const morePaths = "repeat `graven volume map`, and run its `nvme connect-all` on that host; without multipath, " +
	"unmount the disk there, and connect it through another agent"

func isConnected(p openapi.MappingPath) bool { return p.State != "disconnected" }

// pathsThrough names the NVMe hosts that are connected to an agent, and those among them that have no other path.
// Without multipath, each path is a device of its own, which no other path can replace. Nor can the path of an agent
// that is leaving.
func pathsThrough(
	ctx context.Context, api *openapi.ClientWithResponses, daemon string, leaving ...openapi.Daemon,
) (all, last []string, _ error) {
	stays := func(p openapi.MappingPath) bool {
		isItsAgent := func(d openapi.Daemon) bool { return d.DaemonID == p.DaemonID }
		return p.DaemonID != daemon && !slices.ContainsFunc(leaving, isItsAgent)
	}
	volumes, err := allVolumes(ctx, api)
	for i := range volumes {
		for _, c := range mappedClients(&volumes[i]) {
			paths := slices.DeleteFunc(c.Mapping.Paths, func(p openapi.MappingPath) bool { return !isConnected(p) })
			own := slices.IndexFunc(paths, func(p openapi.MappingPath) bool { return p.DaemonID == daemon })
			if own < 0 {
				continue
			}
			name := fmt.Sprintf("%s (volume %s)", c.Name, volumes[i].Name)
			if all = append(all, name); !slices.ContainsFunc(paths, stays) || paths[own].State == "single" {
				last = append(last, name)
			}
		}
	}
	return all, last, err
}

func someOf(names []string) string { return ui.Printable(words.Clip(words.List(names), 200)) }

// checkPaths refuses to remove an agent without which an NVMe host's I/O would wait permanently. It returns the NVMe
// hosts that lose a path.
func (r *removal) checkPaths(ctx context.Context) ([]string, error) {
	leaving, err := ui.AllItems[openapi.DaemonList](func(from *string, limit *int32) (openapi.Response, error) {
		only := openapi.ListDaemonsParams{State: new(openapi.DaemonDraining), Continue: from, Limit: limit}
		return r.client.ListDaemonsWithResponse(ctx, &only)
	})
	if err != nil {
		return nil, err
	}
	all, last, err := pathsThrough(ctx, r.client, r.target.Daemon, leaving.Items...)
	if err == nil && len(last) > 0 {
		err = fmt.Errorf("%s has the only NVMe path of %s, apart from hosts that are draining", r.target.Name,
			someOf(last))
		return nil, fault.WithHint(err, "first %s", morePaths)
	}
	return all, err
}

// announcePaths is checkPaths with a warning.
func (r *removal) announcePaths(ctx context.Context) error {
	all, err := r.checkPaths(ctx)
	if err == nil && len(all) > 0 {
		ui.Note(r.Err, "warning: %s has an NVMe path of %s; afterwards, %s", r.target.Name, someOf(all), morePaths)
	}
	return err
}

// drainAgent checks the paths again, because a drain can take hours. Removals that run at the same time also see each
// other only then.
func (r *removal) drainAgent(ctx context.Context) error {
	err := clustercmd.Drain(ctx, r.App, r.client, r.target.Daemon)
	if err != nil && !openapi.IsProblem(err, openapi.ProblemNotFound) {
		return err
	}
	_, err = r.checkPaths(ctx)
	return err
}

// lastPaths returns why the NVMe hosts can't do without the host, or "".
func (m *maintenance) lastPaths(ctx context.Context) (string, error) {
	_, last, err := pathsThrough(ctx, m.client, m.target.Daemon)
	if len(last) == 0 {
		return "", err
	}
	return fmt.Sprintf("it has the only NVMe path of %s: %s", someOf(last), morePaths), nil
}
