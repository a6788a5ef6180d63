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

// A recovery asks about the log and then about the disk. What is typed ahead is the second answer.
func TestTwoConfirmations(t *testing.T) {
	t.Parallel()
	q := Question{In: strings.NewReader("v1\nv2\n"), Out: io.Discard}
	if err := q.Confirm(t.Context(), "replace its log", "changed", "volume's name", "v1"); err != nil {
		t.Error(err)
	}
	if err := q.Confirm(t.Context(), "recover it", "recovered", "volume's name", "v1"); err == nil || !strings.Contains(err.Error(), "nothing was recovered") {
		t.Errorf("another name: %v", err)
	}
}
