package ui

import (
	"fmt"
	"time"

	"github.com/gravenio/graven/volume/manage"
)

// Bar shows on standard error how far a task has come, with its rate and the time left. Each line
// overwrites the line before, so a bar is for terminals. One goroutine may use it at a time.
type Bar struct {
	App   *App
	meter meter
	shown string
}

// Bytes shows a task that counts bytes. left is 0 if it is unknown.
func (b *Bar) Bytes(text string, done, left int64) {
	progress := manage.Progress{Text: Printable(text), Done: done, Left: left}
	line := b.meter.line(progress, time.Now(), b.App.width())
	if line != b.shown {
		b.shown = line
		fmt.Fprint(b.App.Err, eraseLine+line)
	}
}

// Note writes a line above the bar.
func (b *Bar) Note(text string) {
	if b.shown != "" {
		fmt.Fprint(b.App.Err, eraseLine)
	}
	Note(b.App.Err, "%s", text)
	fmt.Fprint(b.App.Err, b.shown)
}

// End leaves the bar as it is, and moves the cursor below it.
func (b *Bar) End() {
	if b.shown != "" {
		fmt.Fprintln(b.App.Err)
		b.shown = ""
	}
}
