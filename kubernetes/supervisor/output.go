package supervisor

import (
	"bytes"
	"fmt"
	"io"
	"strings"

	"github.com/gravenio/graven/internal/words"
)

// maxLine is after how many bytes a line of a service's output is passed on without its end.
const maxLine = 64 << 10

// output passes whole lines on, each with the name of its unit.
type output struct {
	to     io.Writer
	prefix string
	rest   []byte
	reason string // the last line, with a hint that follows it
}

func (o *output) Write(more []byte) (int, error) {
	o.rest = append(o.rest, more...)
	for {
		line, rest, isWhole := bytes.Cut(o.rest, []byte("\n"))
		if !isWhole && len(line) < maxLine {
			return len(more), nil
		}
		fmt.Fprintf(o.to, "%s%s\n", o.prefix, line)
		text := string(line)
		if strings.HasPrefix(text, "hint: ") {
			text = o.reason + "; " + text
		}
		o.reason, o.rest = words.Clip(text, 600), rest
	}
}
