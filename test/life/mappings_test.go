package life

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/nvmehost"
	"github.com/gravenio/graven/volume/manage"
)

// hostDisk is a mapped volume as an io.ReaderAt.
type hostDisk struct {
	*nvmehost.Disk
	ctx context.Context //nolint:containedctx // for ReadAt
}

func (d hostDisk) ReadAt(p []byte, off int64) (int, error) {
	value, err := d.Get(d.ctx, off)
	binary.LittleEndian.PutUint64(p, value)
	return len(p), err
}

// mapToHost has a host read and write the volume by NVMe, with a backup while it is mapped.
func (l *life) mapToHost() {
	v, host := l.primary, l.newName()
	ctx, cancel := context.WithTimeout(l.Context(), await.Patience)
	defer cancel()
	var m openapi.Mapping
	l.ok(nil, l.unhindered(func() error {
		r, err := l.owner.Map(ctx, v.id, host, openapi.MapRequest{HostNqn: "nqn." + host})
		if err == nil {
			m = r.Mapping
		}
		return err
	}))
	key := get(nvmewire.ParseKey(m.Key))(l)
	var addresses []string
	for _, p := range m.Paths {
		addresses = append(addresses, p.Address)
	}
	d := nvmehost.NewDisk(nvmehost.Options{Host: m.HostNqn, Subsystem: m.SubsystemNqn, Key: &key}, addresses...)
	defer d.Close()
	d.BlockSize = int(get(l.owner.Find(ctx, v.id))(l).BlockSizeBytes)

	l.wantDisk(hostDisk{d, ctx}, v.disk)
	next := v.disk
	region := slices.Index(next[:], slices.Min(next[:]))
	l.serial++
	next[region] = l.serial
	l.becomes(v, next)
	d.Prefer(l.random.IntN(len(addresses)))
	l.ok(nil, d.Put(ctx, int64(region)*regionSize, l.serial))
	l.intact(l.main)
	l.ok(l.owner.Unmap(l.Context(), v.id, host))
	l.ok(l.owner.Unpublish(l.Context(), v.id, manage.UnpublishOptions{}))
}
