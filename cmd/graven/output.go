package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"text/tabwriter"
	"time"
)

// show prints an answer: the API's body with -o json, else a table.
func (a *app) show(body []byte, table func(t *table)) error {
	if a.output == outputJSON {
		return a.showJSON(body)
	}
	return a.showTable(table)
}

func (a *app) showJSON(body []byte) error {
	var b bytes.Buffer
	if err := json.Indent(&b, bytes.TrimSpace(body), "", "  "); err != nil {
		return fmt.Errorf("the API's answer is not valid JSON: %w", err)
	}
	b.WriteByte('\n')
	_, err := a.out.Write(b.Bytes())
	return err
}

// showValue is like show, for a result that does not come from the API.
func (a *app) showValue(v any, table func(t *table)) error {
	body, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encode the result: %w", err)
	}
	return a.show(body, table)
}

func (a *app) showTable(fill func(t *table)) error {
	t := &table{w: tabwriter.NewWriter(a.out, 0, 8, 2, ' ', 0), zone: a.zone()}
	fill(t)
	return t.w.Flush()
}

// table aligns columns.
type table struct {
	w    *tabwriter.Writer
	zone *time.Location // of times
}

// row prints one line; an empty cell becomes a dash, so that columns can be cut.
func (t *table) row(cells ...any) {
	for i, c := range cells {
		if i > 0 {
			_, _ = io.WriteString(t.w, "\t")
		}
		_, _ = io.WriteString(t.w, cmp.Or(fmt.Sprint(c), "-"))
	}
	_, _ = io.WriteString(t.w, "\n")
}

const stampLayout = "2006-01-02 15:04:05Z07:00"

// stamp formats a time, in UTC.
func stamp(t time.Time) string { return stampIn(t, time.UTC) }

func stampIn(t time.Time, zone *time.Location) string {
	if t.IsZero() {
		return ""
	}
	return t.In(zone).Format(stampLayout)
}

// stamp formats a time for a cell.
func (t *table) stamp(at time.Time) string { return stampIn(at, t.zone) }

// zone is UTC, or that of --local-time.
func (a *app) zone() *time.Location {
	if a.localTime {
		return time.Local
	}
	return time.UTC
}

// showRemoved reports a removal, for which the API returns no body.
func (a *app) showRemoved(key, id string) error {
	return a.showValue(map[string]any{key: id, "removed": true}, func(t *table) { t.row("removed", id) })
}
