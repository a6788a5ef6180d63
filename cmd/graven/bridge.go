package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/cmd/graven/internal/hypervisor"
	"github.com/gravenio/graven/cmd/graven/internal/servicecmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/csi"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/replog/core"
)

// This file lets the volume commands use package ui by the names that they had in package main.
// It goes away when they move to a package of their own.

type app struct {
	*ui.App
	streams
	output    string
	given     map[string]settings.Value
	tightOnce sync.Once // for the warning that a gateway has little memory
}

type streams struct {
	in       io.Reader
	out, err io.Writer
}

func bridge(a *ui.App) *app {
	b := &app{App: a, streams: streams{a.In, a.Out, a.Err}}
	b.copyFlags()
	return b
}

// copyFlags is called after the flags have been parsed.
func (a *app) copyFlags() { a.output, a.given = a.Output, a.Given }

// follow copies the flags before each command.
func (a *app) follow(root *cobra.Command) {
	prepare := root.PersistentPreRunE
	root.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
		defer a.copyFlags()
		return prepare(cmd, args)
	}
}

func newRoot(a *app) *cobra.Command {
	return newRootCommand(&ui.App{Streams: ui.Streams{In: a.in, Out: a.out, Err: a.err}})
}

const (
	exitUsage           = ui.ExitUsage
	outputJSON          = ui.OutputJSON
	settingKey          = ui.SettingKey
	defaultReplaceAfter = ui.DefaultReplaceAfter
)

type (
	size      = ui.Size
	hintError = ui.HintError
)

// Read-only.
var (
	errSignal           = ui.ErrSignal
	asSettings          = ui.AsSettings
	becomeFlusher       = ui.BecomeFlusher
	checkMetricsAddress = ui.CheckMetricsAddress
	count               = ui.Count
	durationVar         = ui.DurationVar
	exactSize           = ui.ExactSize
	exactly             = ui.Exactly
	exitStatus          = ui.ExitStatus
	fetchAll            = ui.FetchAll
	formerFlag          = ui.FormerFlag
	group               = ui.Group
	hintFor             = ui.HintFor
	isAway              = ui.IsUnavailable
	isService           = ui.IsService
	isTerminal          = ui.IsTerminal
	lacksReplicas       = ui.LacksReplicas
	listed              = ui.Listed
	members             = ui.Members
	newLogger           = ui.NewLogger
	newWriterMetrics    = ui.NewWriterMetrics
	note                = ui.Note
	notifyReady         = ui.NotifyReady
	ownerText           = ui.OwnerText
	parseSize           = ui.ParseSize
	runSystemctl        = ui.RunSystemctl
	serverTime          = ui.ServerTime
	setOwner            = ui.SetOwner
	settle              = ui.Settle
	shellWord           = ui.ShellWord
	stamp               = ui.Stamp
	stampIn             = ui.StampIn
	systemctl           = ui.Systemctl
	usagef              = ui.Usagef
	wantNoFile          = ui.WantNoFile
	withHint            = ui.WithHint
	writeWhole          = ui.WriteWhole
	writerText          = ui.WriterText
)

func checked[R openapi.Response](rsp R, err error) (R, error) { return ui.Checked(rsp, err) }
func decoded[T any](body []byte) (T, error)                   { return ui.Decoded[T](body) }
func humanSize[T ~int64 | ~uint64 | ~int](n T) string         { return ui.HumanSize(n) }
func oneOf[T ~string](flag, value string, known ...T) error   { return ui.OneOf(flag, value, known...) }

func (a *app) client() (*openapi.ClientWithResponses, error) { return a.Client() }
func (a *app) logTo() io.Writer                              { return a.LogTo() }
func (a *app) zone() *time.Location                          { return a.Zone() }
func (a *app) showRemoved(kind, name string) error           { return a.ShowRemoved(kind, name) }
func (a *app) showWhile(text func() string) (stop func())    { return a.ShowWhile(text) }
func (a *app) show(body []byte, fill func(*table)) error     { return a.Show(body, filling(fill)) }
func (a *app) showValue(v any, fill func(*table)) error      { return a.ShowValue(v, filling(fill)) }

func (a *app) confirm(ctx context.Context, what, want string) error {
	return a.Confirm(ctx, what, want)
}

func (a *app) confirmTo(ctx context.Context, do, done, what, want string) error {
	return a.ConfirmTo(ctx, do, done, what, want)
}

func (a *app) warnVolatile(ctx context.Context, api *openapi.ClientWithResponses, asked string, replicas []openapi.Replica) {
	a.WarnVolatile(ctx, api, asked, replicas)
}

func (a *app) serveMetrics(address string, metrics ...prometheus.Collector) (stop func(), err error) {
	return a.ServeMetrics(address, metrics...)
}

func (a *app) serveCSI(ctx context.Context, fl csiFlags, o csi.Options) error {
	fl.flags.Cluster = fl.cluster
	return servicecmd.ServeCSI(ctx, a.App, fl.flags, o)
}

type table struct{ w *ui.Table }

func filling(fill func(*table)) func(*ui.Table) { return func(t *ui.Table) { fill(&table{t}) } }
func (t *table) row(cells ...any)               { t.w.Row(cells...) }
func (t *table) stamp(at time.Time) string      { return t.w.Stamp(at) }
func replicaRows(t *table, l *openapi.Log)      { ui.ReplicaRows(t.w, l) }

// way is ui.TransportFlags. A literal sets via.
type way struct {
	via   string
	flags ui.TransportFlags
}

func (w *way) register(f *pflag.FlagSet, usual verbs.Mode) { w.flags.Register(f, usual) }

func (a *app) reach(w way) (*sdk.Daemons, error) {
	w.flags.Via = cmp.Or(w.via, w.flags.Via)
	return a.Daemons(w.flags)
}

// rules is ui.PlacementFlags. check sets media.
type rules struct {
	media string
	flags ui.PlacementFlags
}

func (r *rules) register(f *pflag.FlagSet)         { r.flags.Register(f) }
func (r *rules) check() error                      { r.media = r.flags.Media; return r.flags.Check() }
func (r *rules) placement() openapi.PlacementRules { return r.flags.Placement() }
func (r *rules) explain(err error) error           { return r.flags.Explain(err) }

type ownerFlags struct{ ui.OwnerFlags }

func (fl *ownerFlags) register(f *pflag.FlagSet) { fl.Register(f) }
func (fl *ownerFlags) request(f *pflag.FlagSet) (*openapi.SetLogOwnerRequest, error) {
	return fl.Request(f)
}

// logOpen is ui.LogOpen.
type logOpen struct {
	open       ui.LogOpen
	control    replog.Control
	acceptLoss func(quiet func(), refuse context.CancelCauseFunc) func(context.Context, core.Loss) bool
}

func logOpenOf(api *openapi.ClientWithResponses, daemons *sdk.Daemons, command string, r replog.OpenRequest, o replog.Options) logOpen {
	open := ui.LogOpenOf(api, daemons, command, r, o)
	return logOpen{open: open, control: open.Control}
}

func (a *app) openLog(ctx context.Context, o logOpen) (*replog.Writer, error) {
	o.open.Control = o.control
	if o.acceptLoss != nil {
		o.open.AcceptLoss = func(quiet func(), refuse context.CancelCauseFunc) func(context.Context, core.Loss) bool {
			return o.acceptLoss(quiet, func(cause error) {
				if refused, ok := errors.AsType[*refusedLoss](cause); ok {
					cause = &ui.RefusedLoss{Text: refused.text}
				}
				refuse(cause)
			})
		}
	}
	return a.OpenLog(ctx, o.open)
}

// refusedLoss is ui.RefusedLoss.
type refusedLoss struct{ text string }

func (e *refusedLoss) Error() string { return e.text }

type question struct {
	in  io.Reader
	out io.Writer
	q   ui.Question
}

func (q *question) confirm(ctx context.Context, do, done, what, want string) error {
	q.q.In, q.q.Out = q.in, q.out
	return q.q.Confirm(ctx, do, done, what, want)
}

type waitLine struct {
	app  *app
	line ui.WaitLine
}

func (w *waitLine) progress(text string)  { w.line.App = w.app.App; w.line.Progress(text) }
func (w *waitLine) ended(err error) error { return w.line.Ended(err) }

// unitSocket returns where graven-volume@.service serves a volume.
func unitSocket(volume string) string {
	path, _ := socketOf("/run/graven-"+volume+"/"+volume+".sock", volume) // only a relative path can fail
	return path
}

const minVolumeRing = 64 << 20

type domainDisks struct{ impatient map[string]bool }

func readDisks(in io.Reader) (domainDisks, error) {
	d, err := hypervisor.ReadDisks(in, unitSocket)
	return domainDisks{d.Impatient}, err
}

type hookState struct{}

var hookFolder hookState // read-only

func (hookState) use(volume string) (hypervisor.VolumeUse, error) {
	return hypervisor.HookFolder.Use(volume)
}

func virsh(ctx context.Context, command, domain string, args ...string) ([]byte, error) {
	return hypervisor.Virsh(ctx, command, domain, args...)
}

// monitor is hypervisor.Monitor.
type monitor struct {
	call     func(ctx context.Context, command string, arguments map[string]any, result any) error
	exchange func(ctx context.Context, request []byte) (*hypervisor.Reply, error)
	close    func()
}

func dialMonitor(ctx context.Context, path string) (*monitor, error) {
	m, err := hypervisor.DialMonitor(ctx, path)
	if err != nil {
		return nil, err
	}
	return &monitor{m.Call, m.Exchange, m.Close}, nil
}

func domainMonitor(domain string) *monitor {
	m := hypervisor.DomainMonitor(domain)
	return &monitor{m.Call, m.Exchange, m.Close}
}

// csiFlags is servicecmd.CSIFlags. register points cluster at the flag.
type csiFlags struct {
	flags   servicecmd.CSIFlags
	cluster string
}

func (fl *csiFlags) register(f *pflag.FlagSet) {
	fl.flags.Register(f)
	fl.cluster = fl.flags.Cluster
	into := pflag.NewFlagSet("", pflag.ContinueOnError)
	into.StringVar(&fl.cluster, "cluster", fl.cluster, "")
	f.Lookup("cluster").Value = into.Lookup("cluster").Value
}
