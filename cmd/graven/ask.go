package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
)

// question asks the user at the terminal.
type question struct {
	in    io.Reader
	out   io.Writer
	lines chan string // that the user types, after the first question
}

// confirm makes the user type the name or ID of what will be deleted.
func (a *app) confirm(ctx context.Context, what, want string) error {
	return a.confirmTo(ctx, "delete it permanently", "deleted", what, want)
}

// confirmTo makes the user type the name or ID of what will be changed for good. done is what was not done without that.
func (a *app) confirmTo(ctx context.Context, do, done, what, want string) error {
	return (&question{in: a.in, out: a.err}).confirm(ctx, do, done, what, want)
}

// confirm is confirmTo for a command that asks more than once.
func (q *question) confirm(ctx context.Context, do, done, what, want string) error {
	answer, ok := q.ask(ctx, fmt.Sprintf("Type the %s to %s: ", what, do))
	switch {
	case !ok:
		return context.Cause(ctx)
	case strings.TrimSpace(answer) != want:
		return fmt.Errorf("the answer is not %s: nothing was %s", want, done)
	}
	return nil
}

// ask writes the text and reads a line, which is empty at the end of the input. It returns not ok
// if ctx ends first; the read then goes on in the background, unused.
func (q *question) ask(ctx context.Context, text string) (answer string, ok bool) {
	fmt.Fprint(q.out, text)
	if q.lines == nil {
		q.lines = make(chan string)
		go q.read()
	}
	select {
	case answer = <-q.lines:
		return answer, true
	case <-ctx.Done():
		note(q.out, "")
		return "", false
	}
}

func (q *question) read() {
	in := bufio.NewReader(q.in)
	for {
		text, err := in.ReadString('\n')
		if err != nil {
			close(q.lines) // an end of input is an empty answer
			return
		}
		q.lines <- strings.TrimRight(text, "\r\n")
	}
}
