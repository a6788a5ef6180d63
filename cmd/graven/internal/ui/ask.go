package ui

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
)

// Question asks the user at the terminal.
type Question struct {
	In    io.Reader
	Out   io.Writer
	lines chan string // that the user types, after the first question
}

// Confirm makes the user type the name or ID of the object that will be deleted.
func (a *App) Confirm(ctx context.Context, what, want string) error {
	return a.ConfirmTo(ctx, "delete it permanently", "deleted", what, want)
}

// ConfirmTo makes the user type want, the name or ID of the object that will be changed
// permanently. do names the change in the question, and done in the error after a wrong answer.
func (a *App) ConfirmTo(ctx context.Context, do, done, what, want string) error {
	return (&Question{In: a.In, Out: a.Err}).Confirm(ctx, do, done, what, want)
}

// Confirm is ConfirmTo for a command that asks more than once.
func (q *Question) Confirm(ctx context.Context, do, done, what, want string) error {
	answer, ok := q.Ask(ctx, fmt.Sprintf("Type the %s to %s: ", what, do))
	switch {
	case !ok:
		return context.Cause(ctx)
	case strings.TrimSpace(answer) != want:
		return fmt.Errorf("the answer is not %s: nothing was %s", want, done)
	}
	return nil
}

// Ask writes the text and reads a line, which is empty at the end of the input. It returns not ok
// if ctx ends first; the read then goes on in the background, unused.
func (q *Question) Ask(ctx context.Context, text string) (answer string, ok bool) {
	fmt.Fprint(q.Out, Printable(text))
	if q.lines == nil {
		q.lines = make(chan string)
		go q.read()
	}
	select {
	case answer = <-q.lines:
		return answer, true
	case <-ctx.Done():
		Note(q.Out, "")
		return "", false
	}
}

func (q *Question) read() {
	defer close(q.lines) // an end of input is an empty answer, and so is an endless line
	for in := bufio.NewReader(q.In); ; {
		text, err := in.ReadSlice('\n')
		if err != nil {
			return
		}
		q.lines <- strings.TrimRight(string(text), "\r\n")
	}
}
