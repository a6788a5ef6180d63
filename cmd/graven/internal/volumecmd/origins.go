package volumecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

// originName names a volume whose copies a clone reads.
func originName(o *openapi.OriginCopies) string {
	if o.Retired {
		return o.Volume + " (deleted)"
	}
	return o.Volume
}

// originsText follows the list of a clone's stores. It names the origins that have an unusable copy.
func originsText(v *openapi.Volume) (text string) {
	for i := range v.Origins {
		o := &v.Origins[i]
		if slices.ContainsFunc(o.Copies, func(c openapi.VolumeCopy) bool { return c.State != openapi.CopyOK || !isHealthy(&c) }) {
			text += fmt.Sprintf("; origin %s: %s", originName(o), holdersText(o.Copies, true))
		}
	}
	return text
}

// unreadableRow says which origins keep a clone's reads waiting.
func unreadableRow(t *ui.Table, v *openapi.Volume) {
	var names []string
	for i := range v.Origins {
		o := &v.Origins[i]
		if !slices.ContainsFunc(o.Copies, func(c openapi.VolumeCopy) bool {
			return (c.Complete || !slices.ContainsFunc(o.Copies, isComplete)) && (c.State == openapi.CopyOK || c.State == openapi.CopyDraining)
		}) {
			names = append(names, originName(o))
		}
	}
	if len(names) > 0 {
		t.Row("reads wait", fmt.Sprintf("no complete copy of %s can be read", strings.Join(names, " or ")))
	}
}

func isComplete(c openapi.VolumeCopy) bool { return c.Complete } //nolint:gocritic // for slices.ContainsFunc

// originRows lists the copies of a clone's origins.
func originRows(t *ui.Table, v *openapi.Volume) {
	for i := range v.Origins {
		copyTable(t, "COPY OF "+originName(&v.Origins[i])+" ON", v.Origins[i].Copies, true)
	}
}
