package main

import (
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/term"
)

// isTerminal reports whether a stream is a terminal.
func isTerminal(stream any) bool {
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// waitLine is a line in which a waiting command shows the progress.
type waitLine struct {
	app   *app
	shown string // what it says
}

// progress shows a line if it is new. On a terminal, it replaces the last line.
func (w *waitLine) progress(text string) {
	if text == w.shown {
		return
	}
	w.shown = text
	if isTerminal(w.app.err) {
		_, _ = io.WriteString(w.app.err, "\r\x1b[K"+text) // not part of the result
		return
	}
	note(w.app.err, "%s", text)
}

// ended moves the terminal's cursor to a new line, and returns err.
func (w *waitLine) ended(err error) error {
	if w.shown != "" && isTerminal(w.app.err) {
		note(w.app.err, "")
	}
	return err
}

// showWhile shows the progress of a task that takes more than a second, until stop is called.
func (a *app) showWhile(text func() string) (stop func()) {
	done := make(chan struct{})
	var ended sync.WaitGroup
	ended.Go(func() {
		line := waitLine{app: a}
		t := time.NewTicker(time.Second)
		defer t.Stop()
		for {
			select {
			case <-t.C:
				line.progress(text())
			case <-done:
				_ = line.ended(nil)
				return
			}
		}
	})
	return func() { close(done); ended.Wait() }
}
