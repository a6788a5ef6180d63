package gateway

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/gravenio/graven/rdmaio"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/nbd"
)

// A guest hears only of errors that waiting doesn't cure. For all others the connection ends, and the client repeats its
// requests.
func TestNBDCode(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		err    error
		code   nbd.Code
		hangUp bool
	}{
		{volume.ErrFull, nbd.ErrNoSpace, false},
		{volume.ErrDamaged, nbd.ErrIO, false},
		{volume.ErrRange, nbd.ErrInvalid, false},
		{errors.New("unknown"), nbd.ErrIO, false},
		{volume.ErrClosed, nbd.OK, true},
		{context.Canceled, nbd.OK, true},
		{&replog.NoQuorumError{}, nbd.OK, true},
		{rdmaio.ErrLane, nbd.OK, true}, // a log that must use RDMA, and whose daemons have lost it
	} {
		if code, hangUp := NBDCode(fmt.Errorf("replica r1: %w", c.err)); code != c.code || hangUp != c.hangUp {
			t.Errorf("%v: %v, %v", c.err, code, hangUp)
		}
	}
}

// The hint names an object's file, or its key in S3, as other programs want it.
func TestObjectPlace(t *testing.T) {
	t.Parallel()
	for store, want := range map[string]string{
		"file:///srv/my%20volumes":                                  "/srv/my volumes/id/c/1",
		"s3://volumes/a%20b/c?endpoint=https://s3.example&region=r": "s3://volumes/a b/c/id/c/1",
		"s3://volumes": "s3://volumes/id/c/1",
	} {
		if got := ObjectPlace(store, "id/c/1"); got != want {
			t.Errorf("%s: %s, want %s", store, got, want)
		}
	}
}
