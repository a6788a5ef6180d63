package manage_test

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"testing/iotest"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/volume/gateway/serving"
	"github.com/gravenio/graven/volume/manage"
)

// No gateway serves the disk of an import that was cut off, and the error says what to do.
func TestServeRefusesUnfinishedImport(t *testing.T) {
	t.Parallel()
	d, cutOff := newDisk(t, single(4<<20)), errors.New("the pipe broke")
	from := manage.Image{Reader: io.MultiReader(bytes.NewReader(randomBytes(1, 2<<20)), iotest.ErrReader(cutOff))}
	wantKind(t, "the import", errorOf(d.load(from, manage.ImportOptions{})), cutOff)

	err := d.Serve(t.Context(), d.name, socketIn(t), func(manage.Served) error { return errors.New("it is ready") })
	wantKind(t, "the gateway", err, manage.ErrUnfinished)
	wantKind(t, "a gateway that has waited would retry", err, serving.ErrGone)
	wantTexts(t, fault.Hint(err, func(error) string { return "" }), "snapshot rollback")
	if errors.Is(err, manage.ErrNotFound) {
		t.Errorf("%v has the kind of a volume that does not exist", err)
	}
}
