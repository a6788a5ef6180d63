package clients

import (
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/internal/test/browser"
	"github.com/gravenio/graven/internal/test/e2e"
)

func TestDashboardRestoresABackup(t *testing.T) {
	o := newOperator(t)
	e2e.Must(t, "target", "init", "offsite", t.TempDir(), "--targets", filepath.Join(o.Data, "targets"))
	db := e2e.RandomBytes(1, 4<<20)
	o.answer("upload", "Uploaded", press("upload-new"), o.choose(map[string][]byte{"db.raw": db}))
	o.look("targets", o.open("policies"), browser.Shows("[data-target]", "3 agents"))
	o.answer("backup", "Backed up volume db", o.open("volumes/db"), press("backup"))
	o.look("newest", browser.Shows("#detail", "ago in offsite"))
	o.refused("restore-taken", "db", press("restore"), fill("name", "db"))
	o.answer("restore", "Restored volume again", fill("name", "again"))
	o.look("list", o.open("volumes"), browser.Shows("[data-volume=db] [data-title=Backup]", "ago"))

	o.answer("delete", "Deleted volume db", o.open("volumes/db"), press("delete"), fill("confirm", "db"))
	o.answer("restore-deleted", "Restored volume db", o.open("policies"), browser.Press("td [data-action=restore]"),
		fill("name", "db"))
	o.answer("download", "downloading", o.open("volumes/db"), press("download"))
	e2e.Compare(t, o.saved("db.raw"), db)
}
