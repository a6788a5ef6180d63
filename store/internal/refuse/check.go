package refuse

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/auth/grant"
	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/words"
)

var (
	idPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)
	// TaskPattern matches the ID of a task.
	TaskPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,127}$`)
	idemPattern = regexp.MustCompile(`^[A-Za-z0-9._:-]{1,128}$`)
)

const idRule = "must match [a-z0-9][a-z0-9._-]{0,62}"

// CheckID checks the ID of a daemon, or a name.
func CheckID(field, id string) error {
	if !idPattern.MatchString(id) {
		return Invalid(field, "%s, not %q", idRule, Clip(id))
	}
	return nil
}

// CheckUUID accepts only a UUID in its canonical form.
func CheckUUID(field, id string) error {
	if !IsUUID(id) {
		return Invalid(field, "must be a lower-case UUID, not %q", Clip(id))
	}
	return nil
}

// IsUUID accepts only the canonical form, so that each ID has one key.
func IsUUID(s string) bool {
	u, err := uuid.Parse(s)
	return err == nil && u.String() == s
}

// CheckIdempotencyKey also accepts a request without a key.
func CheckIdempotencyKey(key string) error {
	if key != "" && !idemPattern.MatchString(key) {
		return Invalid("Idempotency-Key", "must be 1 to 128 of A-Z a-z 0-9 . _ : -")
	}
	return nil
}

// CheckLogName refuses names that could be mistaken for a log's ID, in any form of a UUID.
func CheckLogName(name string) error {
	if err := CheckID("name", name); err != nil {
		return err
	}
	if _, err := uuid.Parse(name); err == nil {
		return Invalid("name", "must not be a UUID, because log IDs are UUIDs; choose another name")
	}
	return nil
}

// Clip shortens received text for an error message.
func Clip(s string) string { return words.Abridge(s, 80+len("…")) }

// maxNamed limits how many logs a message names.
const maxNamed = 5

// ListNames lists up to maxNamed of the names.
func ListNames(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	text := strings.Join(names[:min(len(names), maxNamed)], ", ")
	if more := len(names) - maxNamed; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}

// CheckClientKey checks the public key to which a client wants its grants bound.
func CheckClientKey(key string) error {
	if key != "" && !grant.IsClientKey(key) {
		return Invalid("client_key", "must be the SHA-256 of a public key in 64 lower-case hexadecimal digits")
	}
	return nil
}

// Limits on volumes.
const (
	VolumeBlock = 4096
	// MaxVolumeBytes is the size up to which one checkpoint can hold a volume's map.
	MaxVolumeBytes = 16 << 40
)

// MayAdopt returns an error unless the caller is an admin: the objects may be any client's.
func MayAdopt(ctx context.Context) error {
	if p, ok := caller.In(ctx); ok && !p.Is(caller.RoleAdmin) {
		return fmt.Errorf("%w: only an admin may read or adopt volumes that the cluster does not know, and %s is none", ErrForeignLog, p)
	}
	return nil
}

// CheckVolumeSize checks the size of a volume's disk.
func CheckVolumeSize(bytes int64) error {
	if bytes < VolumeBlock || bytes > MaxVolumeBytes || bytes%VolumeBlock != 0 {
		return Invalid("size_bytes", "must be a multiple of %d up to %d, not %d", VolumeBlock, int64(MaxVolumeBytes),
			bytes)
	}
	return nil
}

var snapshotPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._:+-]{0,62}$`)

// CheckSnapshotName checks the name of a snapshot.
func CheckSnapshotName(field, name string) error {
	if !snapshotPattern.MatchString(name) {
		return Invalid(field, "must have 1 to 63 of A-Z a-z 0-9 . _ : + - and begin with a letter or a digit, not %q",
			Clip(name))
	}
	return nil
}
