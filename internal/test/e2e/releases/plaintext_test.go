package releases

import (
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/e2e"
)

// 0.10.0 has not recorded which volumes have plain blocks, and its flatten has kept them. It reads what today's flatten
// makes of them.
func TestPlaintextOfReleased(t *testing.T) {
	e2e.Long(t)
	old := e2e.ReleasedProgram(t, e2e.FirstEncryption)
	r := openProtection(t, filepath.Join(protectionArchives, e2e.FirstEncryption+".tar.gz"))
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

	r.ok(r.Stop())
	r.program = old
	r.start(3)
	for _, name := range []string{"flat", "mixed"} {
		r.has(name, name)
		r.has(name+"@own", name+"@own")
		r.run("volume", "check", name)
	}
}
