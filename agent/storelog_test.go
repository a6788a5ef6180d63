package agent

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/copies"
)

// partOf is the part of the log that a writer has written.
func partOf(w *replog.Writer, log *openapi.Log) copies.LogPart {
	g := w.Grant()
	return copies.LogPart{Log: log.LogID, Epoch: g.Term.Epoch, Nonce: g.Term.Nonce, End: w.Tail()}
}

// The store disk gets records from the daemon's replica: of one log, of its present writer, and not before they are there.
func TestLogForTheStoreDisk(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	a, ctx := f.run(f.options("d1")), t.Context()
	log := f.createLog("v", 1)
	other := f.createLog("other", 1)
	w := f.client(log, replog.Options{})
	payload := slices.Concat(bytes.Repeat([]byte{1}, 4096), bytes.Repeat([]byte{2}, 4096))
	add := func() uint64 {
		t.Helper()
		lsn, err := w.Append(ctx, format.Record{Payload: payload})
		if err != nil {
			t.Fatal(err)
		}
		return lsn
	}
	add()
	first := add()
	part := partOf(w, log)
	read, err := a.logPart(ctx, part)
	if err != nil {
		t.Fatal(err)
	}
	got := make([]byte, 4096)
	if err := read(got, first, 4096); err != nil || !bytes.Equal(got, payload[4096:]) {
		t.Errorf("a block begins with %d, %v", got[0], err)
	}

	for what, change := range map[string]func(*copies.LogPart){
		"another log":                func(p *copies.LogPart) { p.Log = other.LogID },
		"no log":                     func(p *copies.LogPart) { p.Log = "" },
		"another epoch":              func(p *copies.LogPart) { p.Epoch++ },
		"another writer of an epoch": func(p *copies.LogPart) { p.Nonce++ },
		"a replica that is behind":   func(p *copies.LogPart) { p.End += 64 },
	} {
		wrong := part
		change(&wrong)
		if _, err := a.logPart(ctx, wrong); err == nil {
			t.Errorf("%s: the agent has it", what)
		}
	}

	appending, stop := context.WithCancel(ctx)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for appending.Err() == nil {
			if _, err := w.Append(appending, format.Record{Payload: payload}); err == nil {
				_ = w.Trim(w.Commit())
			}
		}
	}()
	await.Until(t, "the agent waits for a replica that is catching up", func() bool {
		part := partOf(w, log)
		part.End += 20 << 10
		_, err := a.logPart(ctx, part)
		return err == nil
	})
	await.Until(t, "the record is gone", func() bool { return read(got, first, 0) != nil })
	stop()
	<-ended

	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	next := f.client(log, replog.Options{})
	if _, err := a.logPart(ctx, part); err == nil {
		t.Error("a fenced writer can still use the replica")
	}
	if _, err := a.logPart(ctx, partOf(next, log)); err != nil {
		t.Errorf("its successor: %v", err)
	}
}
