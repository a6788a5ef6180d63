package clustercmd

import (
	"fmt"
	"strings"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// storeDiskText says briefly how much room a daemon has for copies of volumes.
func storeDiskText(s *openapi.DaemonStore) string {
	switch {
	case s == nil:
		return ""
	case s.Error != "":
		return "failed"
	}
	return words.Size(s.FreeBytes) + " of " + words.Size(s.SizeBytes)
}

// storeDiskRows shows the disk that a daemon offers for copies of volumes.
func storeDiskRows(t *ui.Table, s *openapi.DaemonStore) {
	title := "store disk"
	if s.Number > 0 {
		title += fmt.Sprint(" ", s.Number)
	}
	place := strings.TrimSuffix(s.Place, " on this host") // the daemon's
	t.Row(title, strings.TrimSuffix(s.Dir+", "+place, ", "))
	if s.Error != "" {
		t.Row("store disk's error", s.Error)
	}
	if s.Unreachable != "" {
		t.Row("store disk's address", s.Unreachable)
	}
	if s.Draining {
		t.Row("store disk is", "draining")
	}
	if s.Volatile {
		t.Row("store disk is", "volatile: its copies are lost when the host restarts")
	}
	t.Row("store size", words.Size(s.SizeBytes))
	t.Row("store free", words.Size(s.FreeBytes))
	if s.Weight != nil {
		t.Row("store weight", fmt.Sprint(*s.Weight))
	}
	t.Row("copies", fmt.Sprintf("%d, %s", s.CopyCount, words.Size(s.UsedBytes)))
	if s.UnlistedCount > 0 {
		t.Row("unlisted copies", fmt.Sprintf("%d, %s, which no volume lists", s.UnlistedCount, words.Size(s.UnlistedBytes)))
	}
	for _, c := range s.Unlisted {
		t.Row("", fmt.Sprintf("%s of volume %s, %s", c.CopyID, c.VolumeID, words.Size(c.Bytes)))
	}
	if s.DamagedCount > 0 {
		t.Row("damaged objects", s.DamagedCount)
	}
}
