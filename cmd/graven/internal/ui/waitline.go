package ui

import (
	"io"
	"os"

	"golang.org/x/term"
)

// IsTerminal reports whether a stream is a terminal.
func IsTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// eraseLine takes a terminal's cursor to the start of its line, and clears the line.
const eraseLine = "\r\x1b[K"

// WaitLine is a line in which a waiting command shows the progress.
type WaitLine struct {
	App   *App
	shown string // the text of the line
}

// Progress shows a line if it is new. On a terminal, it replaces the last line.
func (w *WaitLine) Progress(text string) {
	if text == w.shown {
		return
	}
	w.shown = text
	if IsTerminal(w.App.Err) {
		_, _ = io.WriteString(w.App.Err, eraseLine+Printable(text)) // not part of the result
		return
	}
	Note(w.App.Err, "%s", text)
}

// Ended moves the terminal's cursor to a new line, and returns err.
func (w *WaitLine) Ended(err error) error {
	if w.shown != "" && IsTerminal(w.App.Err) {
		Note(w.App.Err, "")
	}
	return err
}
