package main

import (
	"testing"

	sdk "github.com/gravenio/graven"
	"github.com/gravenio/graven/volume/manage"
)

func TestAdoptOnDisksThatAreMoreThanHalfFull(t *testing.T) {
	skipShort(t)
	h := idleSite{&copiesLoad{&torture{site: newSite(t, 0)}}}
	for range 2 {
		h.addAgent(true, "--store-size", "200MiB")
	}
	h.up()
	h.until("the disks are known", func() bool { return len(h.disks()) == 2 })
	content := randomBytes(1, 120<<20)
	h.graven("volume", "create", "db", "--size", "120MiB", "--capacity", "64MiB", "--replicas", "1", "--store", "cluster://")
	c, err := sdk.Connect(sdk.Config{API: h.api, Via: "tcp", NoEnvironment: true})
	h.ok(err)
	defer c.Close()
	m, err := manage.New(manage.Options{API: c.API(), Daemons: c.Daemons})
	h.ok(err)
	db, err := m.Open(h.ctx(), "db", manage.GatewayOptions{})
	h.ok(err)
	_, err = db.WriteAt(content, 0)
	h.ok(db.Close())
	h.ok(err)
	h.awaitNames("d1", "db")
	h.loseEtcd()
	for _, v := range h.stored("cluster://") {
		if v.Segments < 12 {
			t.Fatalf("a checkpoint has most of the data, so the recovery has little to do: %+v", v)
		}
	}
	h.graven("volume", "adopt", "--all", "--yes")
	h.has("db", content)
}
