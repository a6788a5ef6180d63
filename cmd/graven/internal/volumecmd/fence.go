package volumecmd

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// fenceMetadata describes the fence agent to Pacemaker.
//
//go:embed fence.xml
var fenceMetadata string

const (
	maxFenceInput = 64 << 10

	// The agent gives up before Pacemaker's default time limits, so that it can say why: these are
	// 60 s for off and on, and 20 s for the start of the device, which runs monitor.
	fencePatience   = 50 * time.Second
	monitorPatience = 15 * time.Second
	fencePause      = 250 * time.Millisecond
)

// NewFence returns the hidden command behind fence_graven, the fence agent for Pacemaker.
func NewFence(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:    "fence-agent",
		Short:  "Evict or admit a node, as Pacemaker asks on the standard input",
		Hidden: true,
		Args:   ui.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			text, err := io.ReadAll(io.LimitReader(a.In, maxFenceInput))
			if err != nil {
				return err
			}
			return parseFence(string(text)).run(cmd.Context(), a)
		},
	}
}

type fenceRequest struct {
	action, node string
	volumes      []string
	nodes        []string // the names of all machines that may use the volumes; nil if they are not known
	loginTimeout string   // in seconds; "" for the default
}

// parseFence reads lines of NAME=VALUE. Pacemaker sends further names.
func parseFence(text string) fenceRequest {
	given := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(line, "=")
		given[strings.TrimSpace(name)] = strings.Trim(strings.TrimSpace(value), `"`)
	}
	list := func(name string) []string {
		return strings.FieldsFunc(given[name], func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
	}
	return fenceRequest{
		action: strings.ToLower(given["action"]), node: cmp.Or(given["plug"], given["port"], given["nodename"]),
		volumes: list("volumes"), nodes: list("nodes"), loginTimeout: given["login_timeout"],
	}
}

// patience returns for how long the agent retries while the API is unavailable.
func (r fenceRequest) patience() (time.Duration, error) {
	switch seconds, err := strconv.ParseUint(strings.TrimSuffix(r.loginTimeout, "s"), 10, 16); {
	case err == nil:
		return time.Duration(seconds) * time.Second, nil
	case r.loginTimeout != "":
		return 0, fault.Invalidf("login_timeout is %q: must be a number of seconds, up to 65535", r.loginTimeout)
	case r.action == "off" || r.action == "on":
		return fencePatience, nil
	}
	return monitorPatience, nil
}

// apiIsUnavailable reports whether no API server, or only a proxy before it, has answered, or a
// server that is not ready.
func apiIsUnavailable(err error) bool {
	if p, ok := errors.AsType[*openapi.ProblemError](err); ok {
		return p.Problem.Status >= http.StatusInternalServerError || p.Problem.Status == http.StatusTooManyRequests
	}
	return errors.Is(err, manage.ErrUnavailable)
}

// run prints "Status: OFF" for an evicted node, which fence_graven turns into the exit status 2.
func (r fenceRequest) run(ctx context.Context, a *ui.App) error {
	onNode := slices.Contains([]string{"off", "on", "status"}, r.action)
	patience, err := r.patience()
	switch {
	case r.action == "metadata":
		_, err := io.WriteString(a.Out, fenceMetadata)
		return err
	case err != nil:
		return err
	case !onNode && r.action != "monitor" && r.action != "validate-all":
		return fault.Invalidf("action is %q: must be off, on, status, monitor, validate-all or metadata", r.action)
	case len(r.volumes) == 0:
		return fault.Invalidf("volumes is missing: name the shared volumes, such as volumes=v1,v2")
	case onNode && r.node == "":
		return fault.Invalidf("plug is missing: name the node as `graven volume clients` does")
	case r.action == "validate-all":
		return nil
	}
	m, err := a.Volumes(ui.TransportFlags{})
	if err != nil {
		return err
	}
	status, end := "OFF", time.Now().Add(patience)
	var failed error
	for _, name := range r.volumes {
		evicted, err := r.runOn(ctx, m, name)
		for apiIsUnavailable(err) && time.Now().Before(end) && wait.Sleep(ctx, fencePause) == nil {
			evicted, err = r.runOn(ctx, m, name) // after a boot, Pacemaker may be up before the API
		}
		failed = errors.Join(failed, err) // the other volumes are fenced all the same
		if !evicted {
			status = "ON"
		}
	}
	if r.action == "status" && failed == nil {
		_, failed = fmt.Fprintln(a.Out, "Status:", status)
	}
	return failed
}

func (r fenceRequest) runOn(ctx context.Context, m *manage.Manager, name string) (evicted bool, _ error) {
	v, err := m.Find(ctx, name)
	switch {
	case err != nil:
		return false, err
	case v.Publication == nil || v.Clients == nil:
		return false, fault.WithHint(fmt.Errorf("volume %s is not published, so no node can be fenced from it", name), "run `graven volume publish %s --shared`", name)
	}
	evicted = slices.ContainsFunc(v.Clients.Items, func(c openapi.VolumeClient) bool { return c.Name == r.node && c.State == openapi.ClientEvicted })
	switch {
	case r.action == "off", r.action == "status" && evicted: // the record is no proof until the gateway has confirmed it
		err = r.evict(ctx, m, v)
	case r.action == "on":
		_, err = m.ChangeClient(ctx, v.VolumeID, openapi.ClientAdmit, r.node)
	}
	return evicted, err
}

// evict fails if the node may still use the volume under another name. It records no name that matches nothing, since
// Pacemaker's next attempt would match that record.
func (r fenceRequest) evict(ctx context.Context, m *manage.Manager, v *openapi.Volume) error {
	const hint = "map the node to its name as a client in pcmk_host_map, and list the clients' names of all nodes " +
		"in the parameter nodes"
	others := slices.Clone(v.Clients.Dormant) // they may use the volume
	for _, c := range v.Clients.Items {
		if mayUse(c) {
			others = append(others, c.Name)
		}
	}
	others = slices.DeleteFunc(others, func(name string) bool { return name == r.node })
	var doubt error
	if i := slices.IndexFunc(others, r.mayBeNode); i >= 0 {
		doubt = fmt.Errorf("client %q still has volume %s, and may be node %s", others[i], v.Name, r.node)
		doubt = fault.WithHint(doubt, hint)
	}
	if !hasClient(v.Clients, r.node) && (doubt != nil || !slices.Contains(r.nodes, r.node)) {
		return fault.WithHint(noClientError(v, r.node), hint)
	}
	_, err := m.ChangeClient(ctx, v.VolumeID, openapi.ClientEvict, r.node)
	return cmp.Or(err, doubt)
}

// mayBeNode reports whether another client may be the machine that is to be fenced: its name differs only by a domain,
// or it is none of the known nodes.
func (r fenceRequest) mayBeNode(client string) bool {
	one, other := strings.ToLower(client)+".", strings.ToLower(r.node)+"."
	isStranger := len(r.nodes) > 0 && !slices.Contains(r.nodes, client)
	return isStranger || strings.HasPrefix(one, other) || strings.HasPrefix(other, one)
}
