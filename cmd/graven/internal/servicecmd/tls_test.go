package servicecmd

import (
	"errors"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/fault"
)

func TestCheckExposed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		address           string
		secured, insecure bool
		ok                bool
	}{
		{"127.0.0.1:7070", false, false, true},
		{"127.8.9.1:0", false, false, true},
		{"[::1]:7070", false, false, true},
		{"localhost:7070", false, false, true},
		{"0.0.0.0:7070", false, false, false},
		{":7070", false, false, false},
		{"[::]:7070", false, false, false},
		{"10.0.0.1:7070", false, false, false},
		{"graven.example:7070", false, false, false},
		{"localhost.example:7070", false, false, false},
		{"10.0.0.1:7070", true, false, true},
		{"10.0.0.1:7070", false, true, true},
		{"10.0.0.1", false, true, false},
	} {
		err := checkExposed("--listen", c.address, c.secured, c.insecure)
		if (err == nil) != c.ok || (err != nil && (!errors.Is(err, fault.ErrInvalid) || !strings.Contains(err.Error(), "--listen"))) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
