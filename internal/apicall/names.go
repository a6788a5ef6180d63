package apicall

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// WriterName names the writer of a log, with its process and host.
func WriterName(w *openapi.Writer) string {
	return words.Printable(fmt.Sprintf("%s (process %d on %s)", cmp.Or(w.Name, "unnamed"), w.PID, w.Host))
}

// CloneNames returns the names of a volume's clones.
func CloneNames(v *openapi.Volume) string {
	const most = 10
	names := make([]string, 0, most)
	for i := range v.Clones[:min(most, len(v.Clones))] {
		names = append(names, v.Clones[i].Name)
	}
	text := strings.Join(names, ", ")
	if more := len(v.Clones) - most; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
