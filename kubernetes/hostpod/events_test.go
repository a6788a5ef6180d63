package hostpod

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/gravenio/graven/kubernetes/internal/kubetest"
	"github.com/gravenio/graven/kubernetes/kube"
)

func TestEventGoesWithItsProblem(t *testing.T) {
	t.Parallel()
	k, ctx := kubetest.New(t), t.Context()
	pod := &kube.Pod{Metadata: kube.Meta{Name: "n1"}}
	start := func() *events { return newEvents(k.Client, slog.New(slog.DiscardHandler)) }
	want := func(message any) {
		t.Helper()
		if got := k.Field("events/n1.noguard", "message"); got != message {
			t.Fatalf("the event is %v, want %v", got, message)
		}
	}
	raise := func(e *events) {
		t.Helper()
		e.note(ctx, pod, "NoGuard", errors.New("refused"))
		want(nil)
		e.open["NoGuard"].since = e.open["NoGuard"].since.Add(-lasting)
		e.note(ctx, pod, "NoGuard", errors.New("refused"))
		want("refused")
	}

	e := start()
	raise(e)
	e.note(ctx, pod, "NoGuard", nil)
	want(nil)

	raise(e)
	e = start() // the container has restarted
	e.note(ctx, pod, "NoGuard", nil)
	want(nil)

	raise(e)
	e.end(ctx, pod)
	want(nil)
}
