package stranger

import (
	"errors"
	"net"
	"net/http"
	"os"
	"syscall"
	"testing"
)

// UID is a user who has no name, no group and no process.
const UID = 54321

// Refusal is how the text begins that a guarded listener sends to that user.
const Refusal = "the user 54321 is refused"

// Dialer connects as that user. It skips the test unless that runs as root.
func Dialer(t testing.TB) *net.Dialer {
	t.Helper()
	if os.Geteuid() != 0 || os.Chown(t.TempDir(), UID, UID) != nil {
		t.Skip("only root can give a socket to another user")
	}
	return &net.Dialer{Control: func(_, _ string, c syscall.RawConn) (err error) {
		cerr := c.Control(func(fd uintptr) { err = syscall.Fchown(int(fd), UID, UID) })
		return errors.Join(cerr, err)
	}}
}

// Client sends requests as that user.
func Client(t testing.TB) *http.Client {
	t.Helper()
	return &http.Client{Transport: &http.Transport{DialContext: Dialer(t).DialContext, DisableKeepAlives: true}}
}
