package hostcmd

import (
	"context"
	"fmt"
	"slices"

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
// Without multipath, each path is a device of its own, which no other path can replace.
func pathsThrough(ctx context.Context, api *openapi.ClientWithResponses, daemon string) (all, last []string, _ error) {
	volumes, err := allVolumes(ctx, api)
	for i := range volumes {
		for _, c := range mappedClients(&volumes[i]) {
			paths := slices.DeleteFunc(c.Mapping.Paths, func(p openapi.MappingPath) bool { return !isConnected(p) })
			own := slices.IndexFunc(paths, func(p openapi.MappingPath) bool { return p.DaemonID == daemon })
			if own < 0 {
				continue
			}
			name := fmt.Sprintf("%s (volume %s)", c.Name, volumes[i].Name)
			if all = append(all, name); len(paths) == 1 || paths[own].State == "single" {
				last = append(last, name)
			}
		}
	}
	return all, last, err
}

func someOf(names []string) string { return ui.Printable(words.Clip(words.List(names), 200)) }

// checkPaths refuses to remove an agent without which an NVMe host's I/O would wait permanently.
func (r *removal) checkPaths(ctx context.Context) error {
	switch all, last, err := pathsThrough(ctx, r.client, r.target.Daemon); {
	case err != nil:
		return err
	case len(last) > 0:
		return fault.WithHint(fmt.Errorf("%s has the only NVMe path of %s", r.target.Name, someOf(last)),
			"first %s", morePaths)
	case len(all) > 0:
		ui.Note(r.Err, "warning: %s has an NVMe path of %s; afterwards, %s", r.target.Name, someOf(all), morePaths)
	}
	return nil
}

// lastPaths returns why the NVMe hosts can't do without the host, or "".
func (m *maintenance) lastPaths(ctx context.Context) (string, error) {
	_, last, err := pathsThrough(ctx, m.client, m.target.Daemon)
	if len(last) == 0 {
		return "", err
	}
	return fmt.Sprintf("it has the only NVMe path of %s: %s", someOf(last), morePaths), nil
}
