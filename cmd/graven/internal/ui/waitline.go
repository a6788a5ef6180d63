package ui

import (
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/term"
)

// IsTerminal reports whether a stream is a terminal.
func IsTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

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
		_, _ = io.WriteString(w.App.Err, "\r\x1b[K"+text) // not part of the result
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

// ShowWhile shows the progress of a task that takes more than a second, until stop is called.
func (a *App) ShowWhile(text func() string) (stop func()) {
	done := make(chan struct{})
	var ended sync.WaitGroup
	ended.Go(func() {
		line := WaitLine{App: a}
		t := time.NewTicker(time.Second)
		defer t.Stop()
		for {
			select {
			case <-t.C:
				line.Progress(text())
			case <-done:
				_ = line.Ended(nil)
				return
			}
		}
	})
	return func() { close(done); ended.Wait() }
}
