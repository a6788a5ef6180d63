package volumecmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// holding sums up a daemon's copies of the parts of one volume.
type holding struct {
	parts, unhealthy, damaged int
	bytes                     int64
}

func holdings(parts []openapi.VolumePart) map[string]holding {
	all := map[string]holding{}
	for _, p := range parts {
		for i := range p.Copies {
			c := &p.Copies[i]
			h := all[c.DaemonID]
			if h.parts, h.bytes, h.damaged = h.parts+1, h.bytes+c.Bytes, h.damaged+int(c.Damaged); !isHealthy(c) {
				h.unhealthy++
			}
			all[c.DaemonID] = h
		}
	}
	return all
}

// isHealthy reports whether a copy counts.
func isHealthy(c *openapi.VolumeCopy) bool {
	return c.Counts != nil && *c.Counts
}

// partsText sums up the parts of a volume that has several.
func partsText(v *openapi.Volume) string {
	degraded := 0
	for _, p := range v.Parts {
		if len(slices.DeleteFunc(slices.Clone(p.Copies), func(c openapi.VolumeCopy) bool { return !isHealthy(&c) })) < int(v.WantedCopies) {
			degraded++
		}
	}
	text := fmt.Sprintf("%d parts on %s", len(v.Parts), words.Count(uint64(len(holdings(v.Parts))), "daemon"))
	if degraded > 0 {
		text += fmt.Sprintf(", %d degraded", degraded)
	}
	return text
}

// holdingRows has a row for each daemon with a part of the volume.
func holdingRows(t *ui.Table, v *openapi.Volume) {
	_ = t.Flush()
	t.Row()
	t.Row("COPIES ON", "PARTS", "HEALTHY", "SIZE", "DAMAGED OBJECTS")
	all := holdings(v.Parts)
	for _, id := range slices.Sorted(maps.Keys(all)) {
		h := all[id]
		t.Row(id, h.parts, h.parts-h.unhealthy, words.Size(h.bytes), h.damaged)
	}
}

// partRows has a row for each copy of each part.
func partRows(t *ui.Table, v *openapi.Volume) {
	parts := v.Parts
	if len(v.Copies) == 0 {
		return
	}
	if len(parts) == 0 {
		parts = []openapi.VolumePart{{Copies: v.Copies}}
	}
	_ = t.Flush()
	t.Row()
	t.Row("PART", "COPY ON", "SIZE", "COPY ID")
	for _, p := range parts {
		for i := range p.Copies {
			t.Row(cmp.Or(p.PartID, "first"), holdersText(p.Copies[i:i+1], v.Log.Epoch > 0), words.Size(p.Copies[i].Bytes), p.Copies[i].CopyID)
		}
	}
}
