package image

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/gravenio/graven/volume/manage/internal/diskimage"
)

// stream is an image that can be read only once. It remembers its last sector.
type stream struct {
	in   io.Reader
	last []byte
}

// Read implements io.Reader. Only io.EOF itself is the end: a lost connection may wrap that error.
func (s *stream) Read(p []byte) (int, error) {
	n, err := s.in.Read(p)
	s.last = append(s.last, p[max(0, n-diskimage.Sector):n]...)
	s.last = slices.Delete(s.last, 0, max(0, len(s.last)-diskimage.Sector))
	if err != io.EOF && errors.Is(err, io.EOF) { //nolint:errorlint // see above
		err = fmt.Errorf("%w: %s", io.ErrUnexpectedEOF, err.Error())
	}
	return n, err
}
