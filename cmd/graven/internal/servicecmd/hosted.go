package servicecmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/subprocess"
	"github.com/gravenio/graven/volume/manage"
)

// hostedStopTime is how long a hosted gateway may take to exit after SIGTERM. The log has all that it has acknowledged.
const hostedStopTime = 2 * time.Second

// hostedOrder is what an agent sends to the standard input of a gateway. Both are the same program, also after an upgrade of its file.
type hostedOrder struct {
	Options manage.HostOptions
	Level   string
	Via     string
	Spin    ui.SpinFlags

	NoDeferral bool
}

// runHosted runs a gateway in a process of its own, so that it can't take the agent's pool down.
func runHosted(ctx context.Context, a *ui.App, order hostedOrder) error {
	text, err := json.Marshal(order)
	if err != nil {
		return err
	}
	args, env := a.ForChild()
	cmd := exec.Command("/proc/self/exe", append([]string{ui.HostedGateway, order.Options.VolumeID}, args...)...)
	var failure strings.Builder
	cmd.Args[0], cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Args[0], env, bytes.NewReader(text), &failure, a.Err
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C stops the agent, which stops the gateway
	p, err := subprocess.Start(cmd, syscall.SIGKILL)
	if err != nil {
		return err
	}
	select {
	case <-p.Done():
	case <-ctx.Done():
		subprocess.Stop(hostedStopTime, p)
	}
	if err := p.Err(); err == nil || failure.Len() == 0 {
		return err
	}
	return errors.New(failure.String())
}

// NewHostedGateway returns the hidden command with which an agent runs the gateway of a published volume.
func NewHostedGateway(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:    ui.HostedGateway + " VOLUME",
		Short:  "Run the gateway of a published volume, for an agent",
		Hidden: true,
		Args:   ui.Exactly("VOLUME"),
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := host(cmd.Context(), a)
			if err != nil {
				_, _ = io.WriteString(a.Out, strings.ReplaceAll(err.Error(), "\n", "; ")) // for the agent, which otherwise has the exit status
			}
			return err
		},
	}
}

func host(ctx context.Context, a *ui.App) error {
	var order hostedOrder
	if err := json.NewDecoder(io.LimitReader(a.In, smallfile.MaxText)).Decode(&order); err != nil {
		return fault.Invalidf("only agents run this command; `graven volume publish` has them do so")
	}
	_ = os.WriteFile("/proc/self/comm", []byte("graven-gateway"), 0) // for top, which would show "exe"
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("500"), 0)   // if memory is short, the agent matters more
	o, err := a.VolumeOptions(ui.TransportFlags{Via: order.Via, Spin: order.Spin})
	if err != nil {
		return err
	}
	if o.Logger, err = ui.NewLogger(a.LogTo(), order.Level); err != nil {
		return err
	}
	a.ScaleProcessors(ctx, order.Spin)
	o.NoDeferral, order.Options.Revocations = order.NoDeferral, a.Loaded
	m, err := manage.New(o)
	if err != nil {
		return err
	}
	return m.WithFeedback(func(n manage.Notice) { o.Logger.Info(n.Text) }, nil).Host(ctx, order.Options)
}
