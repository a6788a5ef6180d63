package ui

import (
	"errors"
	"strings"
	"testing"
)

func TestEachWayOfPrintingEscapes(t *testing.T) {
	t.Parallel()
	const text, escaped = "磁\x1b[2J\r\x9b\u202e\nx", `磁\x1b[2J\r\x9b\u202e`
	for name, c := range map[string]struct {
		print func(*App)
		want  string
	}{
		"a cell":   {func(a *App) { _ = a.ShowTable(func(t *Table) { t.Row(text) }) }, escaped + `\nx`},
		"a note":   {func(a *App) { Note(a.Out, "%3d\n%v", 7, errors.New(text)) }, "  7\n" + escaped + `\nx`},
		"lines":    {func(a *App) { Note(a.Out, "%s", Lines(text)) }, escaped + "\nx"},
		"an error": {func(a *App) { Report(a.Out, "", "", errors.New(text)) }, "error: " + escaped + "\n  x"},
		"JSON":     {func(a *App) { _ = a.ShowJSON([]byte("\"\u009b\u202e\"")) }, `"\u009b\u202e"`},
	} {
		var out strings.Builder
		c.print(&App{Streams: Streams{Out: &out}})
		if out.String() != c.want+"\n" {
			t.Errorf("%s: %q, want %q", name, out.String(), c.want+"\n")
		}
	}
}
