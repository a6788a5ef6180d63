package server_test

import (
	"errors"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/controlplane"
)

// A server that can't read its tokens can't know which are revoked. They then only show the alarm.
func TestUnreadableTokens(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for several readings of the file")
	}
	t.Parallel()
	path := filepath.Join(t.TempDir(), "tokens")
	root := identity.Principal{Name: "root", Roles: []identity.Role{identity.RoleAdmin}}
	token, entry, err := identity.NewToken(root, time.Time{})
	if err = errors.Join(err, identity.AddToken(path, entry)); err != nil {
		t.Fatal(err)
	}
	tokens, err := identity.LoadTokens(path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	p := newPassport(t)
	secured := p.secured()
	other := secured.as(p, "viewer", identity.RoleViewer)
	c := secured.beside(controlplane.Options{
		Store: store.Options{ServerName: "api2"}, Server: server.Options{Identities: &identity.Authenticator{Tokens: tokens}},
	})
	want := func(status int, token, path string) string {
		t.Helper()
		a := c.do(http.MethodGet, path, "", "Authorization", "Bearer "+token)
		if a.status != status {
			t.Fatalf("%s: %d %s, want %d", path, a.status, a.body, status)
		}
		return string(a.body)
	}
	othersAlarm := func() bool {
		return slices.ContainsFunc(get[openapi.Status](other, "/v1/status").Alarms, func(a openapi.Alarm) bool {
			return a.Kind == "credential-file" && strings.Contains(a.Detail, "api2") && strings.Contains(a.Detail, path)
		})
	}

	if err := os.Rename(path, path+".away"); err != nil {
		t.Fatal(err)
	}
	want(http.StatusUnauthorized, token, "/v1/logs")
	want(http.StatusUnauthorized, token+"x", "/v1/status")
	if status := want(http.StatusOK, token, "/v1/status"); !strings.Contains(status, `"kind":"credential-file"`) {
		t.Errorf("the status has no alarm: %s", status)
	}
	want(http.StatusOK, token, "/metrics")
	await.Until(t, "another server has the alarm", othersAlarm)

	if err := os.Rename(path+".away", path); err != nil {
		t.Fatal(err)
	}
	want(http.StatusOK, token, "/v1/logs")
	await.Until(t, "the alarm ends", func() bool { return !othersAlarm() })
}
