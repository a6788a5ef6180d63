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

	russian        = "\u043f\u0430\u0440\u043e\u043b\u044c 1234567"
	russianWindows = "\xef\xe0\xf0\xee\xeb\xfc 1234567"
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
	_, err = OpenKit(path, func() (string, error) { return typed, nil })
	return err != nil && strings.Contains(err.Error(), "upgrade this host")
}

// Release 0.11.0 has sealed kits with the bytes that it got.
func TestReleasedKitsOpenWithTheSameWords(t *testing.T) {
	t.Parallel()
	for _, all := range [][]string{{composed, separate, windows, console}, {russian, russianWindows}} {
		for _, sealedWith := range all {
			for _, typed := range all {
				needsTwoGuesses := typed == console && sealedWith != composed && sealedWith != typed
				if !needsTwoGuesses && !opens(t, sealedWith, typed) {
					t.Errorf("%+q does not open a kit of %+q", typed, sealedWith)
				}
			}
		}
	}
	if !opens(t, mixed, mixed) {
		t.Error("the very same bytes don't open a kit")
	}
	for _, other := range []string{"Grusse aus Koln, cafe", "Gr??e aus K?ln, caf?", strings.ToLower(composed)} {
		if opens(t, composed, other) || opens(t, other, composed) {
			t.Errorf("%q passes for %q", other, composed)
		}
	}
}

func TestNewKitsOpenWithTheSameWords(t *testing.T) {
	t.Parallel()
	for words, all := range map[string][]string{
		composed: {composed, separate, mixed, windows, console}, russian: {russian, russianWindows},
	} {
		for _, given := range all {
			if sealedWith := normalPassphrase(given); !opens(t, sealedWith, words) || !opens(t, sealedWith, given) {
				t.Errorf("a kit of %+q does not open with that, or with %q", given, words)
			}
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
		err = new(Kit).Seal(&file, windows)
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
