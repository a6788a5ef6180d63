package ui

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
)

func TestPoolRemoveAsks(t *testing.T) {
	t.Parallel()
	r := pmemlog.Region{Replica: format.ID{0xa1}}
	for answer, agreed := range map[string]bool{
		r.Replica.String() + "\n": true, "a1\n": false, "yes\n": false, "\n": false, "": false,
	} {
		var errs bytes.Buffer
		a := &App{Streams: Streams{In: strings.NewReader(answer), Err: &errs}}
		if err := a.Confirm(t.Context(), "replica's ID", r.Replica.String()); (err == nil) != agreed {
			t.Errorf("answer %q: %v", answer, err)
		}
		if !strings.Contains(errs.String(), "Type the replica's ID") {
			t.Errorf("asked %q", errs.String())
		}
	}
	in, typing := io.Pipe()
	defer typing.Close()
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(ErrSignal)
	if err := (&App{Streams: Streams{In: in, Err: io.Discard}}).Confirm(ctx, "replica's ID", r.Replica.String()); !errors.Is(err, ErrSignal) {
		t.Errorf("interrupted: %v", err)
	}
}
