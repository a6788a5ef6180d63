package masterkey

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/gravenio/graven/internal/fault"
)

// Kinds of errors; test with errors.Is.
var (
	// ErrUnavailable: the key service does not work now.
	ErrUnavailable = errors.New("the key service is unavailable")
	// ErrUnusable: the master key is missing or wrong, or the wrapped keys are damaged.
	ErrUnusable = errors.New("the master key can't be used")
)

const (
	// DefaultName is the master key of new volumes, unless a request or a setting names another key.
	DefaultName = "default"
	// TransitPrefix begins the names of the keys in the transit engine.
	TransitPrefix = "transit:"
)

var namePattern = regexp.MustCompile(`^(transit:)?[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

// CheckName returns an error unless a master key can have the name.
func CheckName(name string) error {
	if !namePattern.MatchString(name) {
		return fault.Invalidf("the master key is called %.80q: its name must have 1 to 63 of A-Z a-z 0-9 . _ -", name)
	}
	return nil
}

func unusablef(layout string, args ...any) error {
	return fault.Mark(fmt.Errorf(layout, args...), ErrUnusable)
}

func errMismatch(name string) error {
	return unusablef("master key %s is not the key that has wrapped the volume's keys, or these are damaged", name)
}

// Source has the master keys of an API server.
type Source struct {
	Folder  Folder
	Transit *Transit // or nil
}

// wrapper is a place with master keys.
type wrapper interface {
	wrap(ctx context.Context, name, volumeID string, keys []byte) (string, error)
	unwrap(ctx context.Context, name, volumeID, sealed string) ([]byte, error)
}

func (s Source) placeOf(name string) (wrapper, error) {
	switch err := CheckName(name); {
	case err != nil:
		return nil, fault.Mark(err, ErrUnusable)
	case !strings.HasPrefix(name, TransitPrefix):
		return s.Folder, nil
	case s.Transit == nil:
		return nil, unusablef("master key %s is in a key service, and the API server has no --transit", name)
	}
	return s.Transit, nil
}

// Wrap encrypts the data keys of a volume with the master key of a name.
func (s Source) Wrap(ctx context.Context, name, volumeID string, keys []byte) (sealed string, _ error) {
	place, err := s.placeOf(name)
	if err != nil {
		return "", err
	}
	return place.wrap(ctx, name, volumeID, keys)
}

// Unwrap is the reverse of Wrap.
func (s Source) Unwrap(ctx context.Context, name, volumeID, sealed string) ([]byte, error) {
	place, err := s.placeOf(name)
	if err != nil {
		return nil, err
	}
	return place.unwrap(ctx, name, volumeID, sealed)
}
