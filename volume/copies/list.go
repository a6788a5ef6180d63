package copies

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// A list has a line for each object, in the order of names: its size and its name.

// list sends the list in one answer, which breaks off if the disk fails meanwhile.
func (h *handler) list(x *exchange) error {
	shows, err := h.listable(x)
	if err != nil {
		return err
	}
	begun := false
	w := bufio.NewWriterSize(writerFunc(func(p []byte) (int, error) {
		if !begun {
			begun = true
			x.w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		}
		x.moving()
		return x.w.Write(p)
	}), buffer)
	gone := false
	err = h.disk.eachObject(x.copy, x.r.URL.Query().Get("prefix"), "", func(name string, size func() (int64, error)) error {
		n, err := size()
		if err != nil || !shows(name) {
			return ignore(err, fs.ErrNotExist)
		}
		_, err = fmt.Fprintln(w, n, name)
		gone = err != nil
		return err
	})
	if err == nil {
		err = x.copy.isThere(h.disk) // else a copy that was removed would look empty
	}
	switch {
	case gone: // the client
		return nil
	case err != nil && begun:
		panic(http.ErrAbortHandler)
	case err != nil:
		return err
	}
	_ = w.Flush() // fails if the client has gone
	return nil
}

type writerFunc func(p []byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// List implements [objects.Store]. The order is that of names.
func (c *Client) List(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	answer, err := c.request(ctx, http.MethodGet, "", url.Values{"prefix": {prefix}}, nil, nil)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	var stopped error
	err = readList(answer.Body, prefix, func(name string, size int64) error {
		stopped = visit(name, size)
		return stopped
	})
	if err != nil && stopped == nil {
		err = &RequestError{Request: "list copy " + c.copy, Err: err}
	}
	return err
}

// readList reads a list, and checks that it goes on.
func readList(r io.Reader, prefix string, visit func(name string, size int64) error) error {
	lines, after := bufio.NewScanner(r), ""
	for lines.Scan() {
		text, name, _ := strings.Cut(lines.Text(), " ")
		size, err := strconv.ParseInt(text, 10, 64)
		if err != nil || size < 0 || name <= after || !strings.HasPrefix(name, prefix) {
			return fmt.Errorf("the agent's list has the line %.120q after %.120q", lines.Text(), after)
		}
		if err := visit(name, size); err != nil {
			return err
		}
		after = name
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return errors.New("the agent's list has a line that is too long")
	}
	return lines.Err()
}
