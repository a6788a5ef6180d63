package jobcmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

func show(a *ui.App, j *openapi.Job) error {
	return a.ShowValue(j, func(t *ui.Table) { details(t, j) })
}

func details(t *ui.Table, j *openapi.Job) {
	row := func(name, value string) {
		if value != "" {
			t.Row(name, ui.Printable(value))
		}
	}
	row("job", j.JobID)
	row("kind", string(j.Kind))
	for _, v := range j.Volumes {
		row("volume", strings.TrimSuffix(v.Name+"@"+v.Snapshot, "@"))
	}
	row("state", strings.TrimSuffix(string(j.State)+": "+ui.JobNote(j), ": "))
	row("owner", j.Owner)
	if j.Attempts > 1 {
		t.Row("attempts", j.Attempts)
	}
	row("created", t.Stamp(j.CreatedAt))
	row("created by", j.CreatedBy)
	if j.EndedAt != nil {
		row("ended", t.Stamp(*j.EndedAt))
	}
	for _, n := range j.Notices {
		row(ui.Printable(n.Level), n.Text)
	}
	r := j.Result
	if r == nil {
		return
	}
	if r.SizeBytes > 0 {
		row("size", words.Size(r.SizeBytes))
	}
	row("store", r.Store)
	if r.Objects > 0 {
		row("objects", fmt.Sprintf("%d, %s", r.Objects, words.Size(r.Bytes)))
	}
	for _, b := range r.Backups {
		name := "backup"
		if b.Damaged {
			name = "damaged backup"
		}
		row(name, b.Volume+"@"+cmp.Or(b.Snapshot, b.BackupID))
	}
	row("losses", strings.Join(r.Losses, ", "))
	for _, d := range r.Damage {
		row("damaged", d.Object+": "+d.Detail)
	}
	for _, w := range r.Warnings {
		if !hasNotice(j, w) {
			row("warning", w)
		}
	}
}

func hasNotice(j *openapi.Job, text string) bool {
	for _, n := range j.Notices {
		if n.Text == text {
			return true
		}
	}
	return false
}
