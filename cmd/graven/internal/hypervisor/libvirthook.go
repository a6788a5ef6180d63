package hypervisor

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway/socket"
)

const (
	// bootTime is how long the start of a guest waits for the control plane, which may start at the
	// same time.
	bootTime = 2 * time.Minute
	// hookTime bounds a whole run of the hook.
	hookTime  = 5 * time.Minute
	maxDomain = 10 << 20 // bytes of XML, as in libvirt
)

// libvirtHook starts and stops the gateways of a domain's volumes, and updates their host lists.
type libvirtHook struct {
	*ui.App
	domain string
	root   string // the folder with etc and run
	state  HookState
}

// NewLibvirtHook returns the hidden command `graven libvirt-hook`.
func NewLibvirtHook(a *ui.App) *cobra.Command {
	var root string
	cmd := &cobra.Command{
		Use:    "libvirt-hook DOMAIN OPERATION",
		Short:  "Start and stop the gateways of the libvirt domain on the standard input",
		Hidden: true,
		Args:   ui.Exactly("DOMAIN", "OPERATION"),
	}
	cmd.Flags().StringVar(&root, "root", "/", "`FOLDER` in which etc and run are")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, cancel := context.WithTimeout(cmd.Context(), hookTime)
		defer cancel()
		h := libvirtHook{a, args[0], root, HookState(filepath.Join(root, string(HookFolder)))}
		if args[1] == "release" {
			return h.release(ctx)
		}
		disks, err := ReadDisks(a.In)
		switch {
		case err != nil || len(disks.Volumes) == 0:
			return err
		case args[1] == "migrate": // libvirt may still give up without a release, so the join waits for the next step
			return h.state.expect(disks.Volumes[0])
		case args[1] == "prepare":
			return h.prepare(ctx, disks.Volumes)
		}
		return nil
	}
	return cmd
}

// prepare starts the volumes' gateways on this host. After an error, libvirt calls release, which
// undoes the starts that have succeeded.
func (h *libvirtHook) prepare(ctx context.Context, volumes []string) error {
	migrates := h.state.expected(volumes[0], filepath.Join(h.root, "etc/libvirt/qemu", h.domain+".xml"))
	for _, name := range volumes {
		if used, err := h.state.Use(name); err == nil && used.Domain != h.domain {
			return fault.WithHint(fmt.Errorf("volume %s is used by domain %s on this host", name, used.Domain), "stop that domain, or give this one a clone")
		}
		entry, err := h.list(ctx, name, migrates)
		if err != nil {
			return err
		}
		if err := h.state.begin(name, VolumeUse{h.domain, entry}); err != nil {
			return err
		}
		if err := ui.Systemctl(ctx, "start", name); err != nil {
			return fault.WithHint(fmt.Errorf("start the gateway of volume %s: %w", name, err), "`journalctl -u graven-volume@%s` says why", name)
		}
		if path := filepath.Join(h.root, socket.OfUnit(name)); socket.IsPrivate(path) { // its gateway was started by hand
			if err := socket.Share(path, qemuUser()); err != nil {
				ui.Note(h.Err, "warning: %v", err)
			}
		}
	}
	return nil
}

// list returns the ID of the host's entry, or "" if a gateway runs here that has to decide alone.
func (h *libvirtHook) list(ctx context.Context, name string, migrates bool) (entry string, err error) {
	if migrates {
		if entry, err = h.graven(ctx, name, "join"); !ui.IsChildProblem(err, openapi.ProblemNotServed) {
			return entry, err
		}
	}
	for begun := time.Now(); ; {
		entry, err = h.graven(ctx, name, "takeover", "--if-free")
		if err == nil || ui.IsChildProblem(err, openapi.ProblemOtherHost) {
			return entry, err
		}
		if ui.Systemctl(ctx, "is-active", name) == nil {
			ui.Note(h.Err, "warning: volume %s is not pinned to this host: %v", name, err)
			return "", nil
		}
		if !ui.IsChildWithoutAPI(err) || time.Since(begun) > bootTime || wait.Sleep(ctx, time.Second) != nil {
			return "", err
		}
	}
}

// release stops the gateways that prepare has started for the domain, and removes this host from
// the volumes' host lists.
func (h *libvirtHook) release(ctx context.Context) (failed error) {
	for name, used := range h.state.uses(h.domain) {
		if used.Entry != "" {
			if ui.Systemctl(ctx, "is-enabled", name) != nil { // else the operator wants it to run
				// While the host shuts down, the unit's stop waits for libvirt-guests, which waits
				// for this hook.
				failed = errors.Join(failed, ui.Systemctl(ctx, "stop", name, "--job-mode=ignore-dependencies"))
			}
			_, err := h.graven(ctx, name, "release", "--entry", used.Entry)
			failed = errors.Join(failed, err)
		}
		failed = errors.Join(failed, h.state.end(name))
	}
	return failed
}

// graven runs a command for a volume with the settings of its unit, and returns the ID of the entry
// that it prints.
func (h *libvirtHook) graven(ctx context.Context, volume string, args ...string) (entry string, err error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, self, slices.Concat([]string{"volume"}, args, []string{"-o", "json", "--", volume})...)
	cmd.Args[0], cmd.Env = "graven", append([]string{settings.DirectFirst + "=yes"}, os.Environ()...)
	for _, file := range []string{"volume.env", "volume-" + volume + ".env"} {
		more, err := settings.ReadEnvironmentFile(filepath.Join(h.root, "etc/graven", file))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		cmd.Env = append(cmd.Env, more...)
	}
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err == nil {
		var r struct {
			EntryID string `json:"entry_id"`
		}
		err = json.Unmarshal(out, &r)
		return r.EntryID, err
	}
	p, ok := ui.LastProblem(said.Bytes())
	if !ok {
		return "", fmt.Errorf("graven volume %s %s: %w: %s", args[0], volume, cmp.Or(context.Cause(ctx), err), said.String())
	}
	return "", fault.WithHint(&p, "%s", p.Hint)
}
