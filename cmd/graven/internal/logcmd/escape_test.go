package logcmd

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/openapi"
)

func TestWritersNameDoesNotReachTheTerminal(t *testing.T) {
	t.Parallel()
	const name = "w\x1b[2J\u009b\nforged"
	writer := &openapi.Writer{Name: name, Host: name, PID: 1}
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch l := (openapi.Log{Name: "l1", Writer: writer}); r.URL.Path {
		case "/v1/logs":
			cmdtest.AnswerJSON(w, http.StatusOK, map[string]any{"items": []openapi.Log{l}})
		case "/v1/logs/l1":
			cmdtest.AnswerJSON(w, http.StatusOK, l)
		default:
			cmdtest.AnswerJSON(w, http.StatusConflict, openapi.Problem{
				Type: openapi.ProblemLogInUse, Title: "t", Status: http.StatusConflict, Detail: name, Writer: writer,
			})
		}
	}))
	defer api.Close()
	for _, line := range []string{"ls", "ls -o json", "show l1", "show busy", "show busy -o json"} {
		out, errs, _ := cmdtest.Command(New).Output(t, strings.Fields("log "+line+" --api "+api.URL)...)
		if said := out + errs; !strings.Contains(said, `\nforged`) || strings.ContainsAny(said, "\x1b\u009b") ||
			strings.Contains(said, "\nforged") {
			t.Errorf("log %s prints %q, want the name escaped", line, said)
		}
	}
}
