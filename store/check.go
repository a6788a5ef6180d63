package store

import (
	"regexp"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/words"
)

var (
	idPattern   = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)
	taskPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,127}$`)
	idemPattern = regexp.MustCompile(`^[A-Za-z0-9._:-]{1,128}$`)
)

const idRule = "must match [a-z0-9][a-z0-9._-]{0,62}"

func checkID(field, id string) error {
	if !idPattern.MatchString(id) {
		return invalid(field, "%s, not %q", idRule, clip(id))
	}
	return nil
}

func checkUUID(field, id string) error {
	if !isUUID(id) {
		return invalid(field, "must be a lower-case UUID, not %q", clip(id))
	}
	return nil
}

// isUUID accepts only the canonical form, so that each ID has one key.
func isUUID(s string) bool {
	u, err := uuid.Parse(s)
	return err == nil && u.String() == s
}

func checkIdempotencyKey(key string) error {
	if key != "" && !idemPattern.MatchString(key) {
		return invalid("Idempotency-Key", "must be 1 to 128 of A-Z a-z 0-9 . _ : -")
	}
	return nil
}

// checkLogName refuses names that could be mistaken for a log's ID, in any form of a UUID.
func checkLogName(name string) error {
	if err := checkID("name", name); err != nil {
		return err
	}
	if _, err := uuid.Parse(name); err == nil {
		return invalid("name", "must not be a UUID, because log IDs are UUIDs; choose another name")
	}
	return nil
}

// clip shortens received text for an error message.
func clip(s string) string { return words.Abridge(s, 80+len("…")) }
