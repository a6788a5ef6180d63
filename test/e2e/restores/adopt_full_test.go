package restores

import (
	"testing"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/manage"
)

func TestAdoptOnDisksThatAreMoreThanHalfFull(t *testing.T) {
	e2e.Long(t)
	h := e2e.IdleSite{CopiesSite: &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.ShortLease, 0)}}}
	for range 2 {
		h.StartAgent(true, "--store-size", "140MiB")
	}
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 2 })
	// That is 11 segments. It stays well short of a checkpoint, also if a busy machine cuts some of them short.
	content := e2e.RandomBytes(1, 72<<20)
	h.Graven("volume", "create", "db", "--size", "72MiB", "--capacity", "64MiB", "--replicas", "1",
		"--store", "cluster://")
	c, err := sdk.Connect(sdk.Config{API: h.API, Via: "tcp", NoEnvironment: true})
	h.OK(err)
	defer c.Close()
	m, err := manage.New(manage.Options{API: c.API(), Daemons: c.Daemons})
	h.OK(err)
	db, err := m.Open(h.Ctx(), "db", manage.GatewayOptions{})
	h.OK(err)
	_, err = db.WriteAt(content, 0)
	h.OK(db.Close())
	h.OK(err)
	awaitNames(h, "d1", "db")
	loseEtcd(h)
	for _, v := range storedIn(h, "cluster://") {
		if v.Segments < 7 {
			t.Fatalf("a checkpoint has most of the data, so the recovery has little to do: %+v", v)
		}
	}
	h.Graven("volume", "adopt", "--all", "--yes")
	h.Has("db", content)
}
