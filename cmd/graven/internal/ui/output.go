package ui

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/gravenio/graven/internal/words"
)

// Show prints an answer: the API's body with -o json, else a table.
func (a *App) Show(body []byte, table func(t *Table)) error {
	if a.Output == OutputJSON {
		return a.ShowJSON(body)
	}
	return a.ShowTable(table)
}

// ShowJSON prints the body indented.
func (a *App) ShowJSON(body []byte) error {
	var b bytes.Buffer
	if err := json.Indent(&b, bytes.TrimSpace(body), "", "  "); err != nil {
		return fmt.Errorf("the API's answer is not valid JSON: %w", err)
	}
	b.WriteByte('\n')
	_, err := JSONWriter{a.Out}.Write(b.Bytes())
	return err
}

// ShowValue is like [App.Show], for a result that does not come from the API.
func (a *App) ShowValue(v any, table func(t *Table)) error {
	body, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encode the result: %w", err)
	}
	return a.Show(body, table)
}

// ShowTable prints a table, whatever --output is.
func (a *App) ShowTable(fill func(t *Table)) error {
	t := &Table{w: tabwriter.NewWriter(a.Out, 0, 8, 2, ' ', 0), Zone: a.Zone()}
	fill(t)
	return t.w.Flush()
}

// Table aligns columns.
type Table struct {
	w    *tabwriter.Writer
	Zone *time.Location // of times
}

// Write adds text to the table. Tabs separate its cells, and line breaks its rows.
func (t *Table) Write(p []byte) (int, error) {
	_, err := io.WriteString(t.w, words.PrintableBut(string(p), "\t\n"))
	return len(p), err
}

// Flush prints the rows so far. Later rows are aligned independently of them.
func (t *Table) Flush() error { return t.w.Flush() }

// Row prints one line, and escapes its cells. An empty cell becomes a dash, so that columns can be cut.
func (t *Table) Row(cells ...any) {
	for i, c := range cells {
		if i > 0 {
			_, _ = io.WriteString(t.w, "\t")
		}
		_, _ = io.WriteString(t.w, cmp.Or(escape(c, fmt.Sprint(c)), "-"))
	}
	_, _ = io.WriteString(t.w, "\n")
}

// Stamp formats a time for a cell.
func (t *Table) Stamp(at time.Time) string { return words.TimeIn(at, t.Zone) }

// Zone returns the time zone of tables: UTC, or the local zone with --local-time.
func (a *App) Zone() *time.Location {
	if a.localTime {
		return time.Local
	}
	return time.UTC
}

// ShowRemoved reports a removal, for which the API returns no body.
func (a *App) ShowRemoved(key, id string) error {
	return a.ShowValue(map[string]any{key: id, "removed": true}, func(t *Table) { t.Row("removed", id) })
}
