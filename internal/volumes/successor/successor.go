package successor

import (
	"strings"

	"github.com/google/uuid"
)

const prefix = "next-v-"

// LogName returns the name of the successor of a volume's log.
func LogName(volumeID string) string { return prefix + volumeID }

// VolumeOf is the reverse of LogName. It returns "" for any other name.
func VolumeOf(logName string) string {
	if id, ok := strings.CutPrefix(logName, prefix); ok && uuid.Validate(id) == nil {
		return id
	}
	return ""
}
