package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestEachCallIsMeasured(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	dir := t.TempDir()
	err := run(t.Context(), strings.Fields("-daemons 12 -logs 5 -volumes 2 -calls 3 -dir "+dir), &out)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []string{"register +12", "create a log +5", "create a volume +2", "status +3", "place +3"} {
		if !regexp.MustCompile(`(?m)^` + row + ` +[1-9]`).MatchString(out.String()) {
			t.Errorf("no row %q with a rate in:\n%s", row, &out)
		}
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
		t.Errorf("got %v and %v, want an empty folder", left, err)
	}
}
