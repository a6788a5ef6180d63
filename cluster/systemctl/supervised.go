package systemctl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
)

// SupervisorDir exists in the containers whose units a supervisor runs, also while none is running.
const SupervisorDir = "/run/graven_supervisor"

// IsSupervised reports whether a supervisor takes the place of systemd.
func IsSupervised() bool {
	_, err := os.Stat(SupervisorDir)
	return err == nil
}

// Request is a command line of systemctl, for a supervisor.
type Request struct {
	Verb  string   `json:"verb"`
	Unit  string   `json:"unit"`
	Flags []string `json:"flags"`
}

// SocketIn returns the socket in a supervisor's folder.
func SocketIn(dir string) string { return filepath.Join(dir, "socket") }

// Send has the supervisor in a folder do the request.
func (r Request) Send(ctx context.Context, dir string) error {
	var failure string
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", SocketIn(dir))
	if err == nil {
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
		if err = json.NewEncoder(conn).Encode(r); err == nil {
			err = json.NewDecoder(conn).Decode(&failure)
		}
	}
	if err != nil {
		err = fmt.Errorf("the pod that runs %s on this node does not answer: %w", r.Unit, err)
		return cmp.Or(context.Cause(ctx), err)
	}
	if failure != "" {
		return errors.New(failure)
	}
	return nil
}
