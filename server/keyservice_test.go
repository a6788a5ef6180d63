package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// keysInVault returns the master keys of a server whose volumes a, b and so on have these versions of a key. The
// service has retired version 1, and describes its token as told.
func keysInVault(t *testing.T, token string, versions ...int) (_ *masterKeys, decryptions *atomic.Int32) {
	t.Helper()
	decryptions = new(atomic.Int32)
	vault := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/auth/token/lookup-self" {
			fmt.Fprint(w, token)
			return
		}
		decryptions.Add(1)
		var in struct{ Ciphertext string }
		_ = json.NewDecoder(r.Body).Decode(&in)
		parts := strings.Split(in.Ciphertext, ":")
		if parts[1] == "v1" {
			http.Error(w, `{"errors": ["version is disallowed by policy (too old)"]}`, http.StatusBadRequest)
			return
		}
		_ = json.NewEncoder(w).Encode(map[string]map[string][]byte{"data": {"plaintext": []byte(parts[2] + "\n")}})
	}))
	t.Cleanup(vault.Close)

	var volumes []store.Volume
	for i, version := range versions {
		name := string(rune('a' + i))
		keys := &store.VolumeKeys{MasterKey: "transit:k", Sealed: fmt.Sprintf("vault:v%d:%s", version, name)}
		volumes = append(volumes, store.Volume{VolumeID: name, Name: name, Keys: keys})
	}
	m, err := newMasterKeys(KeyOptions{Transit: vault.URL}, func() []store.Volume { return volumes })
	if err != nil {
		t.Fatal(err)
	}
	return m, decryptions
}

func TestRetiredVersionOfAKeyRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	for shut, versions := range map[string][]int{"a": {1, 2, 2, 10}, "c": {10, 2, 1, 2}} {
		m, decryptions := keysInVault(t, "{}", versions...)
		m.list(t.Context())
		got, want := m.alarms(), some([]string{shut})+" can't be opened"
		if len(got) != 1 || got[0].Kind != openapi.AlarmMasterKey || !strings.HasPrefix(got[0].Detail, want) {
			t.Errorf("versions %v: the alarms are %+v, want one that begins with %q", versions, got, want)
		}
		if n := decryptions.Load(); n != 3 {
			t.Errorf("versions %v: %d requests, want one for each version", versions, n)
		}
	}
}

func TestExpiringTokenRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	const day = 86400
	for name, c := range map[string]struct{ left, issued, alarms int }{
		"without an end":       {0, 0, 0},
		"new":                  {32 * day, 32 * day, 0},
		"in its last week":     {6 * day, 32 * day, 1},
		"with a month left":    {30 * day, 365 * day, 0},
		"about to be renewed":  {1100, 3600, 0},
		"that was not renewed": {800, 3600, 1},
	} {
		m, _ := keysInVault(t, fmt.Sprintf(`{"data": {"ttl": %d, "creation_ttl": %d}}`, c.left, c.issued), 2)
		m.list(t.Context())
		if got := m.alarms(); len(got) != c.alarms || (c.alarms > 0 && got[0].Kind != "key-token") {
			t.Errorf("a token %s: the alarms are %+v, want %d", name, got, c.alarms)
		}
	}
}
