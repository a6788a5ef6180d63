package agent

import (
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"
)

// The store disk leaves room for whatever takes its blocks from the same free space.
func TestNeighboursOfTheStoreDisk(t *testing.T) {
	t.Parallel()
	const (
		ext4  = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"
		btrfs = "1 0 0:30 /@ / rw - btrfs /dev/sda1 rw,subvol=/@\n"
		zfs   = "1 0 0:25 / / rw - zfs rpool/ROOT/pve-1 rw\n"
	)
	for name, c := range map[string]struct {
		mounts string
		want   neighbours
	}{
		"a folder":                         {ext4, neighbours{true, true}},
		"a disk of its own":                {ext4 + "2 1 8:17 / /srv/store rw - xfs /dev/sdb1 rw", neighbours{}},
		"that, under systemd":              {ext4 + "2 1 8:17 / /srv/store ro - xfs /dev/sdb1 rw\n3 2 8:17 / /srv/store rw - xfs /dev/sdb1 rw", neighbours{}},
		"a mount with a similar name":      {ext4 + "2 1 8:17 / /srv/sto rw - xfs /dev/sdb1 rw", neighbours{true, true}},
		"a folder of another disk":         {ext4 + "2 1 8:17 / /srv rw - xfs /dev/sdb1 rw", neighbours{true, false}},
		"a subvolume":                      {btrfs, neighbours{true, true}},
		"a mounted subvolume":              {btrfs + "2 1 0:30 /@store /srv/store rw - btrfs /dev/sda1 rw\n3 1 0:30 /@var /var rw - btrfs /dev/sda1 rw", neighbours{true, true}},
		"a Btrfs of its own":               {btrfs + "2 1 0:31 / /srv/store rw - btrfs /dev/sdb1 rw", neighbours{}},
		"a dataset":                        {zfs + "2 1 0:40 / /srv/store rw - zfs rpool/store rw", neighbours{true, true}},
		"a dataset in another ZFS pool":    {zfs + "2 1 0:40 / /srv/store rw - zfs tank/store rw", neighbours{true, false}},
		"a ZFS pool of its own":            {zfs + "2 1 0:40 / /srv/store rw - zfs tank rw", neighbours{}},
		"a host's folders, in a container": {"1 0 0:50 / / rw - overlay overlay rw\n2 1 8:1 /a /srv/store rw - ext4 /dev/sda1 rw\n3 1 8:1 /b /var/lib/graven rw - ext4 /dev/sda1 rw", neighbours{true, true}},
		"a folder in a chroot":             {"2 1 0:5 / /proc rw - proc proc rw", neighbours{true, true}},
	} {
		mounts, err := mountinfo.GetMountsFromReader(strings.NewReader(c.mounts), nil)
		if got := neighboursIn(mounts, "/srv/store", "/var/lib/graven/pool"); err != nil || got != c.want {
			t.Errorf("%s: %+v, %v; want %+v", name, got, err, c.want)
		}
	}
}
