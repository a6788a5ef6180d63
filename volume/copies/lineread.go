package copies

import (
	"context"
	"runtime"
	"slices"
	"sync"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/direct"
)

// lineRead is a range that is being read.
type lineRead struct {
	copy   *volumeCopy
	name   format.Name
	off    int64
	p      []byte
	status *byte
}

// maskedRead is a range of an object of which the client may not see all blocks.
type maskedRead struct {
	lineRead
	mask *format.Mask
}

func (r *lineRead) path() string { return r.copy.dir() + "/" + r.name.String() }

// readAll reads the ranges of a request.
func (s *lineServer) readAll(reads []lineRead, stream bool) {
	d, ctx := s.x.h.disk, context.Background()
	switch {
	case stream:
		ctx = objects.InStream(ctx, func(error) {}) // if the file system refuses, the cache is used
	case !d.noDirect:
		ctx = direct.Mark(ctx)
	}
	switch {
	case len(reads) > convoyReads && (stream || !d.noDirect), len(reads) > 1 && stream: // a scattered window
		reads = d.readScattered(ctx, reads)
	case !stream && !d.noDirect && runtime.GOMAXPROCS(0) == 1:
		// With several processors, the completion would wake another thread for this goroutine, which costs more than
		// it saves.
		var wait func() []lineRead
		if reads, wait = s.queue(reads); wait != nil {
			defer func() { d.readEach(context.Background(), wait()) }()
		}
	}
	d.readEach(ctx, reads)
}

// readScattered does the reads that bypass the page cache, and returns those that are left.
func (d *Disk) readScattered(ctx context.Context, reads []lineRead) []lineRead {
	ranges, size := make([]direct.Range, 0, len(reads)), 0
	for _, r := range reads {
		if file := d.folder.Scattered(ctx, r.path(), r.off, len(r.p)); file != nil {
			done := func() { *r.status = rangeDone }
			ranges, size = append(ranges, direct.Range{File: file, Off: r.off, P: r.p, Done: done}), size+len(r.p)
		}
	}
	defer d.speed.request(int64(size))()
	direct.ReadScattered(ctx, ranges)
	return slices.DeleteFunc(reads, func(r lineRead) bool { return *r.status == rangeDone })
}

// queue begins the reads that bypass the page cache, and returns the others. wait returns the begun reads that have
// failed; it is nil if none has begun.
func (s *lineServer) queue(reads []lineRead) (others []lineRead, wait func() []lineRead) {
	d := s.x.h.disk
	var queued []lineRead
	var running sync.WaitGroup
	others, size := reads[:0], 0
	for _, r := range reads {
		file := d.folder.Direct(r.path(), r.off, len(r.p))
		if file == nil {
			others = append(others, r)
			continue
		}
		queued, size = append(queued, r), size+len(r.p)
		running.Add(1)
		status := r.status
		s.batch.Add(file, r.off, r.p, func(ok bool) {
			if ok {
				*status = rangeDone
			}
			running.Done()
		})
	}
	if len(queued) == 0 {
		return others, nil
	}
	ended := d.speed.request(int64(size))
	s.batch.Submit()
	return others, func() []lineRead {
		running.Wait()
		ended()
		return slices.DeleteFunc(queued, func(r lineRead) bool { return *r.status == rangeDone })
	}
}

// readEach has the disk begin all reads before it waits for the first. ctx is only for a read that is alone.
func (d *Disk) readEach(ctx context.Context, reads []lineRead) {
	if len(reads) > 1 {
		ctx = context.Background()
	}
	finish := func(r lineRead) {
		if d.readIn(ctx, r.copy, r.name, r.off, r.p) == nil {
			*r.status = rangeDone
		}
	}
	if len(reads) == 1 {
		finish(reads[0])
		return
	}
	var others sync.WaitGroup
	begun := reads[:0]
	for _, r := range reads {
		switch d.folder.Fetch(r.path(), r.off, r.p) {
		case objects.Done:
			*r.status = rangeDone
		case objects.Begun:
			begun = append(begun, r)
		case objects.NotBegun:
			if d.lines.waiting.Add(1) > maxWaiting {
				d.lines.waiting.Add(-1)
				begun = append(begun, r)
				continue
			}
			others.Go(func() {
				defer d.lines.waiting.Add(-1)
				finish(r)
			})
		}
	}
	for _, r := range begun {
		finish(r)
	}
	others.Wait()
}
