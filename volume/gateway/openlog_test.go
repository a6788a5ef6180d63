package gateway

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/volume/gateway/socket"
)

// slowOpen grants the log, and answers when it is told to.
type slowOpen struct {
	replog.Control
	granted func()
}

func (c slowOpen) Open(ctx context.Context, _ replog.OpenRequest) (replog.Grant, error) {
	c.granted()
	return replog.Grant{Writer: "w"}, ctx.Err()
}

// The next gateway on the socket must not wait for a lease that the last one got while it was being stopped.
func TestOpenIsRecordedAfterASignal(t *testing.T) {
	t.Parallel()
	l, err := socket.Acquire(filepath.Join(t.TempDir(), "s"), false)
	if err != nil {
		t.Fatal(err)
	}
	ctx, signal := context.WithCancel(t.Context())
	_, _ = recordedOpen{slowOpen{granted: signal}, &Gateway{lock: l}}.Open(ctx, replog.OpenRequest{})
	if err := l.Release(); err != nil || l.Last("").WriterID != "w" {
		t.Errorf("the lock file has %+v, %v", l.Last(""), err)
	}
}
