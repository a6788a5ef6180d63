package masterkey

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/testport"
)

// TestRealVault uses the transit engine of a Vault over TLS, with the policy that the manual gives.
func TestRealVault(t *testing.T) {
	if testing.Short() {
		t.Skip("Vault takes seconds to start")
	}
	t.Parallel()
	program := "../../../.tools/vault/bin/vault" // from tools/prereqs
	if _, err := os.Stat(program); err != nil {
		program = disk.Tool(t, "vault")
	}
	ctx, dir, address := t.Context(), t.TempDir(), testport.Reserve(t)
	server := exec.CommandContext(ctx, program, "server", "-dev-tls", "-dev-tls-cert-dir="+dir,
		"-dev-no-store-token", "-dev-root-token-id=root", "-dev-listen-address="+address, "-config="+dir+"/config.hcl")
	server.Env = []string{"HOME=" + dir, "DBUS_SESSION_BUS_ADDRESS=/dev/null"}
	must(t, os.WriteFile(dir+"/config.hcl", []byte("disable_clustering = true\n"), 0o600))
	must(t, server.Start())
	stop := sync.OnceFunc(func() { _, _ = server.Process.Kill(), server.Wait() })
	defer stop()

	var s Source
	admin := func(path, body string) error {
		r, err := http.NewRequestWithContext(ctx, "POST", "https://"+address+"/v1/"+path, strings.NewReader(body))
		must(t, err)
		r.Header.Set("X-Vault-Token", "root")
		rsp, err := s.Transit.client.Transport.RoundTrip(r)
		if err != nil {
			return err
		}
		defer rsp.Body.Close()
		if rsp.StatusCode > http.StatusNoContent {
			return fmt.Errorf("%s: %s", path, rsp.Status)
		}
		return nil
	}
	await.Until(t, "Vault has a transit engine", func() bool {
		s.Transit, _ = NewTransit("https://"+address, dir+"/token", dir+"/vault-ca.pem")
		return s.Transit != nil && admin("sys/mounts/transit", `{"type": "transit"}`) == nil
	})
	const policy = `path "transit/encrypt/*" { capabilities = ["update"] }
path "transit/decrypt/*" { capabilities = ["update"] }`
	must(t, errors.Join(admin("transit/keys/a", "{}"), admin("transit/keys/b", "{}"),
		admin("sys/policies/acl/graven", fmt.Sprintf(`{"policy": %q}`, policy)),
		admin("auth/token/create", `{"id": "servers", "policies": ["graven"], "ttl": "10h"}`),
		os.WriteFile(dir+"/token", []byte("servers\n"), 0o600)))
	sealed := checkWrapping(t, s, TransitPrefix)
	unwrap := func() error {
		_, err := s.Unwrap(ctx, "transit:a", "v1", sealed)
		return err
	}
	must(t, errors.Join(admin("transit/keys/a/rotate", "{}"), unwrap()))
	if newer := checkWrapping(t, s, TransitPrefix); VersionOf(newer) != "vault:v2:" {
		t.Errorf("after a rotation in Vault, the keys are wrapped as %s", newer)
	}
	must(t, admin("transit/keys/a/config", `{"min_decryption_version": 2}`))
	wantKind(t, unwrap(), ErrUnusable, "too old")
	if left, lifetime := s.Transit.TokenLife(ctx); left <= 0 || left > lifetime || lifetime != 10*time.Hour {
		t.Errorf("the token has %v of %v left, want a part of 10h", left, lifetime)
	}
	must(t, admin("auth/token/revoke", `{"token": "servers"}`))
	wantKind(t, unwrap(), ErrUnavailable, "permission denied")
	must(t, admin("sys/seal", "{}"))
	wantKind(t, unwrap(), ErrUnavailable, "sealed")
	stop()
	wantKind(t, unwrap(), ErrUnavailable, "refused")
}
