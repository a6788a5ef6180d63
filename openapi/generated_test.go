package openapi

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The generator leaves out an operation that no list names, without a message.
func TestEveryOperationIsGeneratedOnce(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("*/api.gen.go")
	if err != nil {
		t.Fatal(err)
	}
	servers, _ := filepath.Glob("../server/internal/*/api.gen.go") // the pattern is valid
	files = append(files, servers...)
	var code string
	for _, name := range append(files, "client.gen.go", "server.gen.go") {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		code += strings.ToLower(string(text))
	}
	for _, item := range load(t).Paths.Map() {
		for _, op := range item.Operations() {
			want := 1
			if slices.Contains(op.Tags, "raw") {
				want = 0
			}
			for _, receiver := range []string{"c *client", "sh *stricthandler"} {
				method := "func (" + receiver + ") " + strings.ToLower(op.OperationID)
				if got := max(strings.Count(code, method+"("), strings.Count(code, method+"withbody(")); got != want {
					t.Errorf(`%s is generated %d times for %s, want %d: see "Changing the API" in docs/CONTRIBUTING.md`, op.OperationID, got, receiver, want)
				}
			}
		}
	}
}
