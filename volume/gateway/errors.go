package gateway

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/gateway/control"
	"github.com/gravenio/graven/volume/internal/move"
	"github.com/gravenio/graven/volume/objects"
)

// Kinds of errors; test with errors.Is.
var (
	// ErrInUse: a gateway, a command, a guest or an attached disk has the volume.
	ErrInUse = errors.New("the volume is in use")
	// ErrDeleting: the deletion of the volume has begun.
	ErrDeleting = errors.New("the volume is being deleted")
	// ErrUnfinished: the disk has only a part of an import.
	ErrUnfinished = errors.New("the volume has an unfinished import")
)

// InUsef returns an error of the kind [ErrInUse].
func InUsef(layout string, args ...any) error {
	return fault.Mark(fmt.Errorf(layout, args...), ErrInUse)
}

// InCommand returns the error for a volume that another command has open.
func InCommand(v *openapi.Volume) error {
	w := v.Log.Writer
	return fault.WithHint(InUsef("volume %s is in use by another command, process %d on %s, since %s", v.Name, w.PID, w.Host, words.Time(w.Since)), apicall.AwaitCommand)
}

// inUse names the writer that has the volume.
func (g *Gateway) inUse(ctx context.Context, err error) error {
	hint := "stop that gateway; if it has crashed, wait until its lease expires"
	if v, ferr := g.Find(ctx, g.Record.VolumeID); ferr == nil && v.Log.Writer != nil {
		switch w := v.Log.Writer; {
		case w.Name != apicall.CommandWriter:
			err = InUsef("volume %s is served by %s since %s", v.Name, apicall.WriterName(w), words.Time(w.Since))
		case g.o.Mode != serve:
			return InCommand(&v)
		default:
			err = InUsef("volume %s is in use by a command, process %d on %s, since %s", v.Name, w.PID, w.Host, words.Time(w.Since))
			hint = "wait until that command has ended; if it has crashed, wait until its lease expires"
		}
	} else if p, ok := errors.AsType[*openapi.ProblemError](err); ok && ferr == nil && p.Problem.Writer != nil && p.Problem.Writer.Name == control.GatewayName {
		// The gateway serves without a lease, which the server explains, or its lease has ended since the refusal.
		err, hint = InUsef("%s: %w", v.Name, p), "stop that gateway; if it has crashed or stopped, repeat the command"
	}
	if g.o.Mode == serve {
		hint += "; if its host is gone, add --takeover"
	}
	return fault.WithHint(err, "%s", hint)
}

// notOpened tells the control plane and the user about an object without which the volume can't be opened.
func (g *Gateway) notOpened(ctx context.Context, damage *volume.DamagedError) error {
	last := g.Record.Report
	if v, err := g.Find(ctx, g.Record.VolumeID); err == nil { // the previous gateway may have reported since
		last = v.Report
	}
	if err := control.NotOpened(ctx, g.API, g.who, last, damage); err != nil {
		g.Logger.Warn("the control plane did not take the report on the damage: `graven status` does not show it", "err", err)
	}
	err := fmt.Errorf("open volume %s: can't use object %s in its store: %w", g.Record.Name, damage.Object, damage.Why)
	if n, _ := format.ParseName(damage.Object); n.Kind == format.KindStage {
		return fault.WithHint(err, "%s", StageRemedy(g.Record.Name))
	}
	if apicall.InCluster(&g.Record) {
		return fault.WithHint(err, "start the daemons that have copies of the volume (see `graven volume show %s`), then serve it again. If they are lost, `graven volume recover %s` opens the disk as it was before",
			g.Record.Name, g.Record.Name)
	}
	if errors.Is(err, objects.ErrRefused) {
		return fault.WithHint(err, "nothing is lost: make %s a file that the gateway's user can read, then serve the volume again", ObjectPlace(g.Record.Stores[0].URL, damage.Object))
	}
	return fault.WithHint(err,
		"put %s back from the store's backup, then serve the volume again: nothing is lost by waiting. Without a backup, `graven volume recover %s` opens the disk as it was before",
		ObjectPlace(g.Record.Stores[0].URL, damage.Object), g.Record.Name)
}

// ObjectPlace returns where an object of a store is, as other programs write it: a path, or a URL in S3.
func ObjectPlace(store, name string) string {
	where, err := objects.ParseLocation(store)
	switch {
	case err != nil: // not for a store that was opened
		return name
	case where.Dir != "":
		return filepath.Join(where.Dir, name)
	}
	return "s3://" + path.Join(where.Bucket, where.Prefix, name)
}

// IsUnreachable reports whether a request has failed because the control plane, or its key service, is unavailable.
func IsUnreachable(err error) bool {
	_, silent := errors.AsType[*apiclient.NoAnswerError](err)
	return silent || openapi.IsProblem(err, openapi.ProblemUnavailable) ||
		openapi.IsProblem(err, openapi.ProblemKeyUnavailable)
}

// explainOpen adds what to do to the error with which the volume has refused to open.
func (g *Gateway) explainOpen(ctx context.Context, err error) error {
	name := g.Record.Name
	if damage, ok := errors.AsType[*volume.DamagedError](err); ok {
		return fault.Mark(g.notOpened(ctx, damage), volume.ErrDamaged)
	}
	switch {
	case errors.Is(err, volume.ErrLogBehind) && g.Record.Adopting:
		return fault.WithHint(fmt.Errorf("the adoption of volume %s is not finished", name), "repeat `graven volume adopt %s`", name)
	case errors.Is(err, volume.ErrLogBehind):
		return fault.WithHint(fmt.Errorf("open volume %s: %w", name, err), "`graven volume recover %s` opens the disk as the store has it", name)
	case errors.Is(err, move.ErrElsewhere):
		return fault.WithHint(fmt.Errorf("open volume %s: etcd was restored to a state from before a move: %w", name, err),
			"nothing is lost: `graven volume set %s --store` records where it is now", name)
	}
	return fmt.Errorf("open volume %s: %w", name, err)
}

// NBDCode returns what an NBD client gets for an error. With hangUp the client gets no answer, and
// repeats the request at the next gateway.
func NBDCode(err error) (code nbd.Code, hangUp bool) {
	switch {
	case errors.Is(err, volume.ErrFull):
		return nbd.ErrNoSpace, false
	case errors.Is(err, volume.ErrDamaged):
		return nbd.ErrIO, false
	case errors.Is(err, volume.ErrRange):
		return nbd.ErrInvalid, false
	case errors.Is(err, volume.ErrClosed), errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded),
		errors.Is(err, replog.ErrNoQuorum), errors.Is(err, rdmaio.ErrLane): // the log refuses appends: too few replicas work
		return nbd.OK, true
	}
	return nbd.ErrIO, false
}
