package manage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/internal/image"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

// ExportOptions configure [Manager.Export].
type ExportOptions struct {
	// From names an older snapshot of the same volume. The export then has only the changes since.
	From string
	// Raw writes a disk image, and not the format of `rbd export-diff`. It excludes From.
	Raw bool
	// An export ends with a checksum and the identity of its snapshots, which an import checks. Unchecked leaves these
	// out. Checked insists on them, and so excludes Raw and Unchecked.
	Checked, Unchecked bool
	// Socket is the socket of the volume's gateway on this host, if that is not the usual socket.
	Socket string
}

// ExportResult is the result of [Manager.Export].
type ExportResult struct {
	Result
	Snapshot, From string // the names
	DataBytes      int64
}

// Export writes a snapshot, or its changes since an older snapshot. It reads from the volume's gateway
// if that runs on this host, and otherwise from the store.
func (m *Manager) Export(ctx context.Context, name SnapshotName, out io.Writer, o ExportOptions) (_ *ExportResult, err error) {
	defer classify(ctx, &err)
	if o.Raw && (o.From != "" || o.Checked) {
		return nil, fault.Invalidf("a raw image has the whole disk, and no checksum")
	}
	if o.Checked && o.Unchecked {
		return nil, fault.Invalidf("an export can't be both checked and unchecked")
	}
	isChecked := !o.Raw && !o.Unchecked
	e := &exporter{from: o.From, to: name.Snapshot, socket: o.Socket}
	if e.target, err = findTarget(ctx, m.begin(), name.Volume); err != nil {
		return nil, err
	}
	if e.ids, err = e.lookUp(ctx); err != nil {
		return nil, err
	}
	var copied atomic.Uint64
	err = e.read(ctx, m, func(ctx context.Context, s image.Snapshot) error {
		defer e.Feedback.Track(feedback.Export, func() feedback.Progress {
			done := copied.Load()
			return feedback.Progress{Text: words.Size(done) + " exported", Done: int64(done)}
		})()
		t := image.Target{Format: image.FormatDiff, From: e.from, To: e.to, BlockSize: e.volume.BlockSizeBytes}
		if o.Raw {
			t.Format = image.FormatRaw
		}
		if isChecked {
			t.Check = &e.ids
		}
		return image.Export(ctx, s, t, out, &copied)
	})
	if err != nil {
		return nil, err
	}
	if !isChecked && o.From == "" && e.volume.BlockSizeBytes == BlockSize {
		e.Feedback.Notef("volume %s has blocks of %d bytes, which only a checked export records: restore this file with --block-size %[2]d", e.volume.Name, BlockSize)
	}
	return &ExportResult{e.result(), e.to, e.from, int64(copied.Load())}, nil
}

// exporter finds the source from which a snapshot is read.
type exporter struct {
	*target
	from, to string        // the names of the snapshots; from is "" for a full export
	ids      rbddiff.Check // of the snapshots
	socket   string
}

// lookUp returns the IDs of the snapshots. It replaces an ID in from or to by the name.
func (e *exporter) lookUp(ctx context.Context) (ids rbddiff.Check, err error) {
	find := func(name *string) (format.ID, error) {
		s, err := e.findSnapshot(ctx, *name)
		if err != nil {
			return format.ID{}, err
		}
		*name = s.Name
		id, _ := format.ParseID(s.SnapshotID)
		return id, nil
	}
	if ids.To, err = find(&e.to); err == nil && e.from != "" {
		ids.From, err = find(&e.from)
	}
	return ids, err
}

// read calls f with the snapshot: from the volume's gateway on this host, or from the store.
func (e *exporter) read(ctx context.Context, m *Manager, f func(ctx context.Context, s image.Snapshot) error) error {
	if e.volume.State == openapi.VolumeServed && e.volume.Publication == nil {
		c, err := e.connect(ctx)
		if err == nil {
			return e.readServed(ctx, c, f)
		}
		if !errors.Is(err, errNoGateway) {
			return err
		}
	}
	return e.readStored(ctx, m, f)
}

// readStored calls f with the snapshot as the store has it.
func (e *exporter) readStored(ctx context.Context, m *Manager, f func(ctx context.Context, s image.Snapshot) error) error {
	s, err := m.OpenSnapshot(ctx, SnapshotName{e.volume.VolumeID, format.ID(e.ids.To).String()})
	if err != nil {
		return e.pointToGateway(err)
	}
	defer func() { _ = s.Close() }() // it never fails
	if s.base = e.from; e.from != "" && !slices.Contains(s.older, e.from) {
		return e.notOlder()
	}
	return f(ctx, s.reader)
}

// readServed calls f with a snapshot that a gateway serves, which knows snapshots by their names.
func (e *exporter) readServed(ctx context.Context, c *nbd.Client, f func(ctx context.Context, s image.Snapshot) error) error {
	s := image.NewReopening(&image.Reader{Snapshot: c, Close: c.Close}, e.reopen, exportCutOff)
	defer s.Close()
	ids, err := e.lookUp(ctx)
	if err != nil {
		return err
	}
	if ids != e.ids {
		return fault.WithHint(fmt.Errorf("a snapshot of volume %s was deleted and taken again while the export began", e.volume.Name), "repeat the command")
	}
	return f(ctx, s)
}

// reopen reads the snapshot from the volume's store, wherever the volume is served.
func (e *exporter) reopen(ctx context.Context) (*image.Reader, error) {
	r, older, err := openStored(ctx, e.Cluster, e.volume.VolumeID, e.ids.To)
	if err == nil && e.from != "" && !slices.Contains(older, e.from) { // a snapshot that has got the name since is not older
		r.Close()
		return nil, fmt.Errorf("snapshot %s was deleted", e.from)
	}
	return r, err
}

func exportCutOff(request, open error) error {
	return fault.WithHint(fmt.Errorf("the snapshot can't be read to its end: its gateway has ended, or the volume was migrated (%w), and the store can't be used instead: %w", request, open),
		"the export is incomplete: repeat the command on the host that `graven volume show` names")
}

// notOlder explains why there are no changes since the other snapshot.
func (e *exporter) notOlder() error {
	return fault.WithHint(fault.Infer(fmt.Errorf("snapshot %s of volume %s is not older than %s", e.from, e.volume.Name, e.to), ErrInvalid),
		"`graven volume snapshot ls %s` lists them, the oldest first", e.volume.Name)
}

// pointToGateway adds the other way to the error of a store that this host can't read.
func (e *exporter) pointToGateway(err error) error {
	if openapi.IsProblem(err, openapi.ProblemForeignLog) || openapi.IsProblem(err, openapi.ProblemKeyUnusable) {
		return err // another host would not help
	}
	if w := e.volume.Log.Writer; w != nil && e.volume.State == openapi.VolumeServed {
		return fault.WithHint(err, "run the command on a host that reaches the store, such as %s", w.Host)
	}
	return err
}
