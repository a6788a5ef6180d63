package manage

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/image"
	"github.com/gravenio/graven/volume/manage/internal/owner"
	"github.com/gravenio/graven/volume/manage/internal/rbddiff"
)

// gatewayDownloads is how many downloads a gateway sends at a time. Each takes about 40 MiB.
const gatewayDownloads = 2

// sendDownloads sends snapshots to API servers until ctx ends.
func (m *Manager) sendDownloads(ctx context.Context, as *gateway.Owner, who openapi.ClaimTransferRequest, slots int) {
	reader := m.WithFeedback(nil, nil)
	reader.cluster.Owner = as
	taker := &owner.Taker{API: m.cluster.API, Request: who, Listen: as.Listen}
	taker.Serve(ctx, slots, m.cluster.Logger, func(ctx context.Context, r transfer.Request, to *transfer.Stream) {
		out := bufio.NewWriterSize(to, transfer.BufferSize)
		one := *reader
		one.cluster.DataKeys = &gateway.DataKeys{}
		one.cluster.DataKeys.Keep(r.DataKeys)
		err := one.download(ctx, r, out)
		if err == nil {
			err = out.Flush()
		}
		if classify(ctx, &err); err == nil {
			_ = to.End() // the server sees a failure
		} else if ctx.Err() == nil && !errors.Is(err, transfer.ErrBroken) {
			m.cluster.Logger.Warn("a download has failed", "volume", r.VolumeID, "snapshot", r.SnapshotID, "err", err)
			_ = to.Fail(transfer.Failure{Type: string(problemOf(err)), Detail: err.Error()})
		}
	})
}

// download reads a snapshot from the store, so it needs neither the volume's log nor its gateway.
func (m *Manager) download(ctx context.Context, r transfer.Request, out io.Writer) error {
	if r.Kind == transfer.Backups {
		return m.sendBackups(ctx, r, out)
	}
	t := image.Target{Format: image.FormatDiff}
	if r.SinceID != "" {
		volume, err := findTarget(ctx, m.begin(), r.VolumeID)
		if err != nil {
			return err
		}
		since, err := volume.findSnapshot(ctx, r.SinceID)
		if err != nil {
			return err
		}
		t.From = since.Name
	}
	s, err := m.OpenSnapshot(ctx, SnapshotName{r.VolumeID, r.SnapshotID})
	if err != nil {
		return err
	}
	defer func() { _ = s.Close() }() // it never fails
	if t.To, s.base = s.name.Snapshot, t.From; t.From != "" && !slices.Contains(s.older, t.From) {
		return fault.Mark(fmt.Errorf("snapshot %s was deleted", t.From), ErrNotFound)
	}
	if err := checkRange(r.Offset, r.Length, 1, s.Size()); err != nil {
		return err
	}
	switch r.Kind {
	case transfer.Raw:
		return image.ExportRange(ctx, s.reader, uint64(r.Offset), uint64(r.Length), out)
	case transfer.Changes:
		return listChanges(ctx, s.reader, t.From, r, out)
	case transfer.Diff:
		if r.Checked {
			from, _ := format.ParseID(r.SinceID)
			to, _ := format.ParseID(r.SnapshotID)
			t.Check, t.BlockSize = &rbddiff.Check{From: from, To: to}, s.of.volume.BlockSizeBytes
		}
		return image.Export(ctx, s.reader, t, out, new(atomic.Uint64))
	}
	return fmt.Errorf("this release has no downloads of the kind %q", r.Kind)
}

// listChanges writes one page of extents, and the first extent of the next page.
func listChanges(ctx context.Context, s image.Snapshot, older string, r transfer.Request, out io.Writer) error {
	all, full := []openapi.Extent{}, errors.New("the page is full")
	err := image.EachPartFrom(ctx, s, older, uint64(r.Offset), func(off, n uint64, zero bool) error {
		if last := len(all) - 1; last >= 0 && all[last].Zero == zero && all[last].OffsetBytes+all[last].LengthBytes == int64(off) {
			all[last].LengthBytes += int64(n)
		} else if all = append(all, openapi.Extent{OffsetBytes: int64(off), LengthBytes: int64(n), Zero: zero}); len(all) > r.Limit {
			return full
		}
		return nil
	})
	if err != nil && !errors.Is(err, full) {
		return err
	}
	return json.NewEncoder(out).Encode(openapi.ExtentList{SizeBytes: int64(s.Size()), Items: all})
}
