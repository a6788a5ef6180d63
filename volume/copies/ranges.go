package copies

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/gravenio/graven/volume/objects"
)

// span is a part of an object.
type span struct{ off, n int64 }

// parseRange returns which part of an object of this size a Range header names: FIRST-LAST, FIRST- or -LENGTH, and only one.
func parseRange(header string, size int64) (span, error) {
	if header == "" {
		return span{0, size}, nil
	}
	text, isBytes := strings.CutPrefix(header, "bytes=")
	first, last, found := strings.Cut(text, "-")
	from, ferr := strconv.ParseUint(first, 10, 63)
	to, lerr := strconv.ParseUint(last, 10, 63)
	bad := !isBytes || !found || first != "" && ferr != nil || last != "" && lerr != nil || first == "" && last == "" || first != "" && last != "" && to < from
	switch {
	case bad:
		return span{}, fmt.Errorf("%w: the range %.40q is not of the form bytes=FIRST-LAST", ErrRequest, header)
	case first == "":
		n := min(int64(to), size)
		return span{size - n, n}, nil
	case int64(from) >= size:
		return span{}, fmt.Errorf("%w: it has %d bytes", objects.ErrShort, size)
	case last == "" || int64(to) >= size:
		return span{int64(from), size - int64(from)}, nil
	}
	return span{int64(from), int64(to-from) + 1}, nil
}

// contentRange describes a part for the client.
func (s span) contentRange(size int64) string {
	return fmt.Sprintf("bytes %d-%d/%d", s.off, s.off+s.n-1, size)
}

// parseContentRange reads what contentRange has returned.
func parseContentRange(header string) (s span, err error) {
	var last, size int64
	if _, err := fmt.Sscanf(header, "bytes %d-%d/%d", &s.off, &last, &size); err != nil || s.off < 0 || last < s.off || last >= size {
		return span{}, fmt.Errorf("the agent's answer has the range %.60q", header)
	}
	s.n = last - s.off + 1
	return s, nil
}
