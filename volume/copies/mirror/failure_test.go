package mirror

import (
	"errors"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/copies"
)

// An error is one line that names each daemon once with its cause, and no copy, disk or volume by its ID.
func TestErrorsNameDaemonAndCause(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	s := c.gateway(c.options(), nil)
	n, _ := c.put(s, 1)
	c.until("both copies are complete", c.isComplete(c.hosts[0].name, c.hosts[1].name))
	c.mu.Lock()
	c.away = true // the list of copies stays as it is
	c.mu.Unlock()
	c.hosts[0].stop()
	folder := copies.Folder(c.hosts[1].dir, c.hosts[1].disk.Copies()[0].ID)
	await.NoError(t, func() error { return os.RemoveAll(folder) }) // the disk may write into it meanwhile
	other, b := c.object(2, 1)
	uuids := regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}-`)
	for _, one := range []struct {
		what string
		err  error
	}{
		{"get", s.Get(t.Context(), n.String(), 0, make([]byte, 10))},
		{"list", s.List(t.Context(), c.volume.String()+"/", func(string, int64) error { return nil })},
		{"delete", s.Delete(t.Context(), n.String())},
		{"put", s.Put(t.Context(), other.String(), b)},
	} {
		if !errors.Is(one.err, syscall.ECONNREFUSED) || !errors.Is(one.err, copies.ErrNoCopy) {
			t.Errorf("%s: %v does not wrap both causes", one.what, one.err)
			continue
		}
		text := one.err.Error()
		if strings.Contains(text, "\n") || uuids.MatchString(text) {
			t.Errorf("%s: %s", one.what, text)
		}
		for _, part := range []string{"daemon " + c.hosts[0].name + ": ", "connection refused", "daemon " + c.hosts[1].name + ": ", "no such copy"} {
			if strings.Count(text, part) != 1 {
				t.Errorf("%s: %q is not once in: %s", one.what, part, text)
			}
		}
	}
}
