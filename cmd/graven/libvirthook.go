package main

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/settings"
)

const (
	// bootTime is how long the start of a guest waits for the control plane, which may start at the same time.
	bootTime = 2 * time.Minute
	// hookTime is how long it waits in all.
	hookTime  = 5 * time.Minute
	maxDomain = 10 << 20 // bytes of XML, as in libvirt
)

// libvirtHook does for a guest's volumes what an operator would.
type libvirtHook struct {
	*app
	domain string
	etc    string // the folder with the gateways' settings
	state  hookState
}

func newLibvirtHook(a *app) *cobra.Command {
	var root string
	cmd := &cobra.Command{
		Use:    "libvirt-hook DOMAIN OPERATION",
		Short:  "Start and stop the gateways of a libvirt domain, whose XML is on the standard input",
		Hidden: true,
		Args:   exactly("DOMAIN", "OPERATION"),
	}
	cmd.Flags().StringVar(&root, "root", "/", "`FOLDER` in which etc and run are")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, cancel := context.WithTimeout(cmd.Context(), hookTime)
		defer cancel()
		h := libvirtHook{a, args[0], filepath.Join(root, "etc/graven"), hookState(filepath.Join(root, string(hookFolder)))}
		if args[1] == "release" {
			return h.release(ctx)
		}
		volumes, err := domainVolumes(a.in)
		switch {
		case err != nil || len(volumes) == 0:
			return err
		case args[1] == "migrate": // libvirt may still give up without a release, so the join waits for the next step
			return h.state.expect(volumes[0])
		case args[1] == "prepare":
			return h.prepare(ctx, volumes)
		}
		return nil
	}
	return cmd
}

// domainVolumes returns the volumes that a domain uses at the sockets of their units.
func domainVolumes(in io.Reader) (volumes []string, err error) {
	var domain struct {
		Sources []struct {
			Protocol string `xml:"protocol,attr"`
			Name     string `xml:"name,attr"`
			Host     struct {
				Socket string `xml:"socket,attr"`
			} `xml:"host"`
		} `xml:"devices>disk>source"`
	}
	if err := xml.NewDecoder(io.LimitReader(in, maxDomain)).Decode(&domain); err != nil {
		return nil, fmt.Errorf("read the domain's XML: %w", err)
	}
	for _, s := range domain.Sources {
		name, ok := strings.CutPrefix(filepath.Dir(s.Host.Socket), "/run/graven-")
		if ok && s.Protocol == "nbd" && (s.Name == name || s.Name == "") && s.Host.Socket == unitSocket(name) && !slices.Contains(volumes, name) {
			volumes = append(volumes, name)
		}
	}
	return volumes, nil
}

// prepare brings the volumes to this host. After an error, libvirt has those released that are here by then.
func (h *libvirtHook) prepare(ctx context.Context, volumes []string) error {
	migrates := h.state.expected(volumes[0])
	for _, name := range volumes {
		if used, err := h.state.use(name); err == nil && used.Domain != h.domain {
			return withHint(fmt.Errorf("volume %s is used by domain %s on this host", name, used.Domain), "stop that domain, or give this one a clone")
		}
		entry, err := h.list(ctx, name, migrates)
		if err != nil {
			return err
		}
		if err := h.state.begin(name, volumeUse{h.domain, entry}); err != nil {
			return err
		}
		if err := systemctl(ctx, "start", name); err != nil {
			return withHint(fmt.Errorf("start the gateway of volume %s: %w", name, err), "`journalctl -u graven-volume@%s` says why", name)
		}
	}
	return nil
}

// list returns the ID of the host's entry, or "" if a gateway runs here that has to decide alone.
func (h *libvirtHook) list(ctx context.Context, name string, migrates bool) (entry string, err error) {
	if migrates {
		if entry, err = h.graven(ctx, name, "join"); !isHookProblem(err, openapi.ProblemNotServed) {
			return entry, err
		}
	}
	for begun := time.Now(); ; {
		entry, err = h.graven(ctx, name, "takeover", "--if-free")
		if err == nil || isHookProblem(err, openapi.ProblemOtherHost) {
			return entry, err
		}
		if systemctl(ctx, "is-active", name) == nil {
			note(h.err, "warning: volume %s is not pinned to this host: %v", name, err)
			return "", nil
		}
		away := isHookProblem(err, openapi.ProblemUnavailable) || isHookProblem(err, openapi.ProblemBlank) && strings.Contains(err.Error(), "does not answer")
		if !away || time.Since(begun) > bootTime || sleep(ctx, time.Second) != nil {
			return "", err
		}
	}
}

// release lets the volumes leave that the domain was started with.
func (h *libvirtHook) release(ctx context.Context) (failed error) {
	for name, used := range h.state.uses(h.domain) {
		if used.Entry != "" {
			if systemctl(ctx, "is-enabled", name) != nil { // else the operator wants it to run
				failed = errors.Join(failed, systemctl(ctx, "stop", name))
			}
			_, err := h.graven(ctx, name, "release", "--entry", used.Entry)
			failed = errors.Join(failed, err)
		}
		failed = errors.Join(failed, h.state.end(name))
	}
	return failed
}

func systemctl(ctx context.Context, verb, volume string) error {
	out, err := exec.CommandContext(ctx, "systemctl", verb, "graven-volume@"+volume+".service").CombinedOutput()
	if err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", verb, err, strings.Join(strings.Fields(string(out)), " "))
	}
	return nil
}

// hookProblem is the error of a command that the hook has run.
type hookProblem struct{ ownProblem }

func (p *hookProblem) Error() string { return p.Detail }

func isHookProblem(err error, kind openapi.ProblemType) bool {
	p, ok := errors.AsType[*hookProblem](err)
	return ok && p.Type == kind
}

// graven runs a command for a volume with the settings of its unit, and returns the ID of the entry that it prints.
func (h *libvirtHook) graven(ctx context.Context, volume string, args ...string) (entry string, err error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, self, slices.Concat([]string{"volume"}, args, []string{"-o", "json", "--", volume})...)
	cmd.Args[0], cmd.Env = "graven", os.Environ()
	for _, file := range []string{"volume.env", "volume-" + volume + ".env"} {
		b, err := os.ReadFile(filepath.Join(h.etc, file))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		cmd.Env = append(cmd.Env, settings.EnvironmentFile(b)...)
	}
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err == nil {
		var r hostsResult
		err = json.Unmarshal(out, &r)
		return r.EntryID, err
	}
	var p hookProblem
	lines := bytes.Split(bytes.TrimSpace(said.Bytes()), []byte("\n"))
	if json.Unmarshal(lines[len(lines)-1], &p) != nil {
		return "", fmt.Errorf("graven volume %s %s: %w: %s", args[0], volume, err, said.String())
	}
	return "", withHint(&p, "%s", p.Hint)
}
