package etcd

import (
	"log/slog"
	"sync"
	"testing"
	"time"
)

// A client that follows the members can ask one of them while its endpoints are replaced. Only the
// race detector sees the conflict.
func TestAskAMemberWhileFollowing(t *testing.T) {
	t.Parallel()
	quiet := slog.New(slog.DiscardHandler)
	e, err := StartEmbedded(t.Context(), t.TempDir(), EmbeddedOptions{Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	url := e.Endpoint()
	x, err := Dial(t.Context(), []string{url}, "probe", DialOptions{Timeout: time.Minute, FollowEvery: time.Hour, Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	defer x.Close()

	for name, ask := range map[string]func() error{
		"Status":     func() error { _, err := x.Client.Status(t.Context(), url); return err },
		"HashKV":     func() error { _, err := x.Client.HashKV(t.Context(), url, 0); return err },
		"Defragment": func() error { _, err := x.Client.Defragment(t.Context(), url); return err },
	} {
		var wg sync.WaitGroup
		wg.Go(func() { x.Client.SetEndpoints(url) }) // as following does
		if err := ask(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		wg.Wait()
	}
}
