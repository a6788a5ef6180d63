package manager

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"
)

// The same words in several spellings.
const (
	composed = "Gr\u00fc\u00dfe aus K\u00f6ln, caf\u00e9"
	separate = "Gru\u0308\u00dfe aus Ko\u0308ln, cafe\u0301"
	mixed    = "Gr\u00fc\u00dfe aus Ko\u0308ln, caf\u00e9"
	windows  = "Gr\xfc\xdfe aus K\xf6ln, caf\xe9"
	console  = "Gr\x81\xe1e aus K\x94ln, caf\x82" // code page 850
)

// opens reports whether a passphrase decrypts a file that has no usable kit, and is quick to try.
func opens(t *testing.T, sealedWith, typed string) bool {
	t.Helper()
	to, err := age.NewScryptRecipient(sealedWith)
	if err != nil {
		t.Fatal(err)
	}
	to.SetWorkFactor(1)
	var file bytes.Buffer
	w, err := age.Encrypt(&file, to)
	if err != nil || json.NewEncoder(w).Encode(kitContent{V: kitVersion + 1}) != nil || w.Close() != nil {
		t.Fatal("can't seal:", err)
	}
	path := filepath.Join(t.TempDir(), "kit")
	if err := os.WriteFile(path, file.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = OpenKit(path, func() ([]byte, error) { return []byte(typed), nil })
	return err != nil && strings.Contains(err.Error(), "upgrade this host")
}

func TestStoredKitsOpenWithThePassphraseAsItWasGiven(t *testing.T) {
	t.Parallel()
	// The bytes that were given, and what 0.11.0 and 0.12.0 have sealed their kits with.
	for given, sealedWith := range map[string][2]string{
		composed:                      {composed, composed},
		separate + "\n":               {separate, composed},
		"\uFEFF" + mixed + "\r\n":     {mixed, composed},
		"\uFEFF" + mixed + "\n":       {mixed, composed},
		windows + "\r\n":              {windows, composed},
		console:                       {console, "Gr\ufffd\u00e1e aus K\u201dln, caf\u201a"},
		"a\r\nb\rc":                   {"a\nb\nc", "a\nb\nc"},
		"\xff\xfea\x00\xfc\x00\n\x00": {"a\u00fc", "a\u00fc"},
		"\xff\xfea\x00\n":             {"\xff\xfea\x00", "\u00ff\u00fea\x00"},
		"a\x00\x8e\xdd\x0d\xdc":       {"a\ufffd\ufffd", "a\ufffd\ufffd"},
		"\xff\xfe\xff\xfea\x00":       {"a", "a"},
		"a\x00\xfc\x00":               {"a\u00fc", "a\u00fc"},
		"\x00a\x00\xfc":               {"a\u00fc", "a\u00fc"},
		"\x00\x00ab":                  {"\x00\x00ab", "\x00\x00ab"},
	} {
		for _, words := range sealedWith {
			if !opens(t, words, given) {
				t.Errorf("%+q does not open a kit of %+q", given, words)
			}
		}
	}
	for _, other := range []string{"Grusse aus Koln, cafe", "Gr??e aus K?ln, caf?", strings.ToLower(composed)} {
		if opens(t, composed, other) || opens(t, other, composed) {
			t.Errorf("%q passes for %q", other, composed)
		}
	}
}

func TestAgeOpensAKitWithTheTypedWords(t *testing.T) {
	if testing.Short() {
		t.Skip("it derives a key twice")
	}
	t.Parallel()
	var file bytes.Buffer
	key, err := age.NewScryptIdentity(composed)
	if err == nil {
		err = new(Kit).Seal(&file, separate)
	}
	if err == nil {
		var plain io.Reader
		if plain, err = age.Decrypt(&file, key); err == nil {
			_, err = io.ReadAll(plain)
		}
	}
	if err != nil {
		t.Error(err)
	}
}
