package server

import (
	"errors"
	"fmt"
	"testing"

	"github.com/gravenio/graven/store"
)

func TestProblemsLoseOnlyNamesOfPackages(t *testing.T) {
	t.Parallel()
	for want, err := range map[string]error{
		"volume v1 is being moved to another store: clone it later: conflict": fmt.Errorf("volume v1 is being moved to another store: clone it later: %w", store.ErrConflict),
		"volume datastore: not found":                                         fmt.Errorf("volume datastore: %w", store.ErrNotFound),
		"volume store: not found":                                             fmt.Errorf("volume store: %w", store.ErrNotFound),
		"log identity: not found":                                             fmt.Errorf("store: log identity: %w", store.ErrNotFound),
		"start replacement: conflict":                                         fmt.Errorf("start replacement: %w", store.ErrConflict),
		"store: must be a URL":                                                &store.InvalidError{Field: "store", Rule: "must be a URL"},
		"placement: must be an object":                                        fmt.Errorf("%w", &store.InvalidError{Field: "placement", Rule: "must be an object"}),
		"conflict\nnot found":                                                 errors.Join(store.ErrConflict, store.ErrNotFound),
	} {
		if got := problemOf(err).Detail; got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
