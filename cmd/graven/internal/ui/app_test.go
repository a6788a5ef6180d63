package ui

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

// A test may run thousands of commands in one process.
func TestExecuteClosesConnections(t *testing.T) {
	t.Parallel()
	closed := make(chan struct{})
	web := httptest.NewUnstartedServer(http.NotFoundHandler())
	web.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateClosed {
			close(closed)
		}
	}
	web.Start()
	defer web.Close()
	a, root := &App{Streams: Streams{Out: t.Output(), Err: t.Output()}}, &cobra.Command{Use: "graven"}
	a.InitRoot(root)
	root.RunE = func(cmd *cobra.Command, _ []string) error {
		api, err := a.Client()
		if err == nil {
			_, err = api.GetStatusWithResponse(cmd.Context())
		}
		return err
	}
	if status := a.Execute(t.Context(), root, []string{"--api", web.URL}); status != ExitOK {
		t.Fatalf("exit status %d", status)
	}
	select {
	case <-closed:
	case <-time.After(25 * time.Second): // the client closes an idle connection itself after 30 s
		t.Error("the connection is still open")
	}
}
