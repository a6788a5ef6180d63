package volumecmd

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/testport"
)

// `graven csi gateways` sets the variable, since the API's servers can move while a gateway runs.
func TestGatewayAsksTheServersInItsFile(t *testing.T) {
	moved := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		cmdtest.AnswerJSON(w, http.StatusForbidden, openapi.Problem{
			Type: openapi.ProblemForbidden, Status: http.StatusForbidden, Detail: "from the file",
		})
	}))
	defer moved.Close()
	file := filepath.Join(t.TempDir(), "api")
	if err := os.WriteFile(file, []byte(moved.URL), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("GRAVEN_API_FILE", file)
	_, said, _ := cmdtest.Command(New).Output(t, "volume", "serve", "v1",
		"--api", testport.Reserve(t), "--socket", filepath.Join(t.TempDir(), "s"))
	if !strings.Contains(said, "from the file") {
		t.Errorf("the gateway says %q, want the answer of the server in its file", said)
	}
}
