package identity

import (
	"encoding/binary"
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"
)

// savings are what becomes of a text when it is saved elsewhere.
func savings() map[string]func(string) []byte {
	return map[string]func(string) []byte{
		"byte-order mark": func(s string) []byte { return []byte("\uFEFF" + s) },
		"windows":         func(s string) []byte { return []byte(strings.ReplaceAll(s, "\n", "\r\n")) },
		"utf-16": func(s string) []byte {
			b := []byte{0xFF, 0xFE}
			for _, u := range utf16.Encode([]rune(strings.ReplaceAll(s, "\n", "\r\n"))) {
				b = binary.LittleEndian.AppendUint16(b, u)
			}
			return b
		},
	}
}

func TestCertificatesHoweverTheyAreSaved(t *testing.T) {
	t.Parallel()
	ca, files := newAuthority(t)
	own := issue(t, ca, RoleClient, "alice", time.Hour)
	ways := savings()
	ways["indented"] = func(s string) []byte { return []byte("    " + strings.ReplaceAll(s, "\n", "\n    ")) }
	ways["DER"] = func(s string) []byte { block, _ := pem.Decode([]byte(s)); return block.Bytes }
	for name, save := range ways {
		p := newParty(t, save(string(files.Cert)), PEM{save(string(own.Cert)), save(string(own.Key))})
		if got := p.load(nil); got.Key() == "" {
			t.Errorf("%s: no key", name)
		}
		if _, err := ParseAuthority(PEM{save(string(files.Cert)), save(string(files.Key))}); err != nil {
			t.Errorf("authority, %s: %v", name, err)
		}
	}
}

func TestEncryptedKeyIsNamed(t *testing.T) {
	t.Parallel()
	ca, files := newAuthority(t)
	own := issue(t, ca, RoleClient, "alice", time.Hour)
	own.Key = []byte(strings.ReplaceAll(string(own.Key), "PRIVATE KEY", "ENCRYPTED PRIVATE KEY"))
	p := newParty(t, files.Cert, own)
	if _, err := Load(p.files, nil); err == nil || !strings.Contains(err.Error(), "own.key is encrypted") {
		t.Errorf("%v", err)
	}
}

func TestTokenFilesHoweverTheyAreSaved(t *testing.T) {
	t.Parallel()
	for name, save := range savings() {
		path := filepath.Join(t.TempDir(), "tokens")
		token, entry, err := NewToken(Principal{Name: "alice", Roles: []Role{RoleViewer}}, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, save("# ours\n"+entry.String()+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		known, err := LoadTokens(path, nil)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if _, err := known.find(token); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		_, second, _ := NewToken(Principal{Name: "bob", Roles: []Role{RoleViewer}}, time.Time{})
		if err := AddToken(path, second); err != nil {
			t.Errorf("add to %s: %v", name, err)
		}
		if n, err := RemoveTokens(path, "alice"); n != 1 || err != nil {
			t.Errorf("remove from %s: %d, %v", name, n, err)
		}
	}
}

func TestKeySetsHoweverTheyAreSaved(t *testing.T) {
	t.Parallel()
	const set = `{"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "k1",` + "\n" + `"x": "11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo"}]}` + "\n"
	for name, save := range savings() {
		if _, err := parseKeys(save(set), func(error) {}); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
