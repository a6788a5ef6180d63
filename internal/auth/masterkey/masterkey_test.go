package masterkey

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantKind(t *testing.T, err, kind error, text string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), "\n") {
		t.Errorf("the error is %v, want a line with %q of the kind %q", err, text, kind)
	}
}

// checkWrapping needs the master keys a and b after a prefix. It returns keys that a has wrapped for v1.
func checkWrapping(t *testing.T, s Source, prefix string) string {
	t.Helper()
	keys := bytes.Repeat([]byte("data"), 16)
	sealed, err := s.Wrap(t.Context(), prefix+"a", "v1", keys)
	must(t, err)
	if got, err := s.Unwrap(t.Context(), prefix+"a", "v1", sealed); err != nil || !bytes.Equal(got, keys) {
		t.Errorf("unwrapped %q, %v", got, err)
	}
	for _, c := range [][3]string{
		{"b", "v1", sealed},
		{"missing", "v1", sealed},
		{"../a", "v1", sealed},
		{"a", "v2", sealed},
		{"a", "v", sealed},
		{"a", "v1", sealed[:20] + "AAAAAAAA" + sealed[28:]},
		{"a", "v1", sealed[:13]},
		{"a", "v1", ""},
	} {
		_, err := s.Unwrap(t.Context(), prefix+c[0], c[1], c[2])
		wantKind(t, err, ErrUnusable, prefix+c[0])
	}
	return sealed
}

func TestFolder(t *testing.T) {
	t.Parallel()
	s := Source{Folder: Folder(t.TempDir() + "/keys")}
	must(t, errors.Join(s.Folder.Add("a", New()), s.Folder.Add("b", New())))
	sealed := checkWrapping(t, s, "")
	wantKind(t, s.Folder.Add("a", New()), fs.ErrExist, "a.key")
	_, err := s.Unwrap(t.Context(), "a", "v1", sealed)
	must(t, errors.Join(err, s.Folder.Remove("a")))
	if left, err := os.ReadDir(string(s.Folder)); err != nil || len(left) != 1 {
		t.Errorf("the folder has %v, %v", left, err)
	}
	_, err = s.Wrap(t.Context(), "transit:a", "v1", nil)
	wantKind(t, err, ErrUnusable, "--transit")
}

func FuzzParse(f *testing.F) {
	key := bytes.Repeat([]byte{0xab}, keyBytes)
	valid := []string{string(key), fmt.Sprintf("\ufeff%X\r\n", key), base64.StdEncoding.EncodeToString(key) + "\n"}
	invalid := []string{"", "password", hex.EncodeToString(key[:16]), hex.EncodeToString(key[1:])}
	for _, text := range slices.Concat(valid, invalid) {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Parse([]byte(text))
		if err == nil && (len(got) != keyBytes || slices.Contains(invalid, text)) ||
			slices.Contains(valid, text) && !bytes.Equal(got, key) {
			t.Errorf("%q is %x, %v", text, got, err)
		}
	})
}

func TestTransitAddresses(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]string{
		"https://vault:8200": "/v1/transit", "https://vault/v1": "/v1/transit", "http://[::1]/keys/": "/v1/keys",
		"https://vault/v1/team/keys": "/v1/team/keys", "http://vault": "", "vault:8200": "", "https://u:p@vault": "",
	} {
		got, err := NewTransit(address, "", "")
		if (err == nil) != (want != "") || err == nil && got.mount.Path != want {
			t.Errorf("%s: %v, %v", address, got, err)
		}
	}
}

func TestOversizedFilesAreRefused(t *testing.T) {
	t.Parallel()
	s := Source{Folder: Folder(t.TempDir())}
	large := s.Folder.Path("a")
	must(t, os.WriteFile(large, append(New(), strings.Repeat("\n", 2<<20)...), 0o600))
	_, key := s.Wrap(t.Context(), "a", "v1", nil)
	service := httptest.NewServer(http.NotFoundHandler())
	defer service.Close()
	_, authority := NewTransit(service.URL, "", large)
	s.Transit, _ = NewTransit(service.URL, large, "")
	_, token := s.Wrap(t.Context(), "transit:a", "v1", nil)
	for name, err := range map[string]error{"key": key, "authority": authority, "token": token} {
		if !strings.Contains(fmt.Sprint(err), "is too large") {
			t.Errorf("%s: got %v, want a refusal for its size", name, err)
		}
	}
}
