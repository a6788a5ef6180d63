package releases

import (
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
)

// The data of 0.10.0 does not say which volumes have plain blocks, and its flatten has kept them.
func TestPlaintextOfReleased(t *testing.T) {
	e2e.Long(t)
	r := openProtection(t, filepath.Join(protectionArchives, "0.10.0.tar.gz")) // its flatten has kept plain blocks
	awaitPlaintext := func(name, want string) {
		t.Helper()
		await.Until(t, "the plaintext of volume "+name+" is "+want, func() bool {
			return asked[struct{ Plaintext string }](&r.released, "volume", "show", name).Plaintext == want
		})
	}
	awaitPlaintext("secret", "none")
	for name, want := range map[string]string{"flat": "some", "mixed": "some", "filed": "unknown"} {
		awaitPlaintext(name, want)
		r.run("volume", "flatten", name)
		awaitPlaintext(name, "none")
	}

	for _, name := range []string{"flat", "mixed"} {
		r.has(name, name)
		r.has(name+"@own", name+"@own")
		r.run("volume", "check", name)
	}
}
