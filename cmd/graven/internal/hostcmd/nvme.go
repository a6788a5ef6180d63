package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// nvmeChange returns the policy's value for a text of --nvme. It refuses to take the paths from hosts that have disks.
func (a app) nvmeChange(ctx context.Context, h *manager.Host, text string) (manager.Switch, error) {
	switch on, err := settings.ParseBool(text); {
	case err != nil:
		return "", fault.Invalidf("--nvme is %.80q: must be on or off", text)
	case on:
		return manager.On, nil
	}

	api, err := a.api(h)
	if err != nil {
		return "", err
	}
	volumes, err := allVolumes(ctx, api)
	if err != nil {
		return "", err
	}
	var mapped []string
	for i := range volumes {
		if v := &volumes[i]; len(mappedClients(v)) > 0 {
			mapped = append(mapped, v.Name)
		}
	}
	if len(mapped) > 0 {
		return "", fault.WithHint(fmt.Errorf("hosts would lose their paths to %s", words.Clip(words.List(mapped), 200)),
			"first end those mappings with `graven volume unmap`; `graven volume show` names the hosts")
	}
	return manager.Off, nil
}

func mappedClients(v *openapi.Volume) []openapi.VolumeClient {
	if v.Clients == nil {
		return nil
	}
	isPlain := func(c openapi.VolumeClient) bool { return c.Mapping == nil }
	return slices.DeleteFunc(slices.Clone(v.Clients.Items), isPlain)
}

// awaitListeners returns when the agents have followed --nvme, so that the next command finds that done. It names those
// that have not.
func (a app) awaitListeners(ctx context.Context, h *manager.Host, on bool) error {
	const patience = 20 * time.Second
	c, err := h.List(ctx)
	if err != nil {
		return err
	}
	api, err := a.api(h)
	if err != nil {
		return err
	}
	c.Hosts = slices.DeleteFunc(c.Hosts, func(l manager.Listed) bool { return l.State != manager.StateUp })
	problems := map[string]error{}
	isReady := func(l manager.Listed) bool {
		problems[l.Name] = checkListener(ctx, api, l.Daemon, on)
		return problems[l.Name] == nil
	}
	for begun := time.Now(); time.Since(begun) < patience; {
		if c.Hosts = slices.DeleteFunc(c.Hosts, isReady); len(c.Hosts) == 0 {
			return nil
		}
		if err := wait.Sleep(ctx, wait.PollPause(begun)); err != nil {
			return err
		}
	}
	for _, l := range c.Hosts {
		ui.Note(a.Err, "warning: host %s: %v", l.Name, problems[l.Name])
	}
	return nil
}

// checkListener asks the API first, because another NVMe target may have the port, and would answer a dial.
func checkListener(ctx context.Context, api *openapi.ClientWithResponses, daemon string, on bool) error {
	const dialTime = time.Second
	d, err := fetchDaemon(ctx, api, daemon)
	switch {
	case err != nil, !on && d.NvmeAddress == "":
		return err
	case !on:
		return fmt.Errorf("it still accepts NVMe hosts at %s; the chart's value cluster.nvme and the variable %s "+
			"override this command", d.NvmeAddress, machine.NVMeVariable)
	case d.NvmeAddress == "":
		return errors.New("its agent accepts no NVMe hosts; check that it is upgraded and has nbd-listen, and its log")
	}
	conn, err := (&net.Dialer{Timeout: dialTime}).DialContext(ctx, "tcp", d.NvmeAddress)
	if err != nil {
		return fmt.Errorf("it does not answer this host at %s; check that its firewall admits the NVMe hosts",
			d.NvmeAddress)
	}
	return conn.Close()
}
