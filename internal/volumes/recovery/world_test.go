package recovery

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

func night(n int) time.Time { return time.Date(2027, 1, n, 2, 0, 0, 0, time.UTC) }

func nightly() openapi.Policy {
	return openapi.Policy{Name: "nightly", EverySeconds: 86400, KeepDaily: 30, Backup: "offsite"}
}

// world is the history of one or two clusters that back up to one target each night. It knows the truth, from which
// the checker judges a plan.
type world struct {
	*rand.Rand
	nights int
	disks  []*volume
	serial int
	// isOld says that 0.11.0 has written the backups. Without hasMoments, 0.12.0 has.
	isOld, hasMoments bool
}

// volume has its maps by nights.
type volume struct {
	id, cluster string
	name, group string // today
	isDeleted   bool
	// isLate says that the disk makes no backups for now.
	isLate   bool
	names    map[int]string
	groups   map[int]string // has each night of its life
	backedUp []int
}

func newWorld(seed uint64) *world {
	w := &world{Rand: rand.New(rand.NewPCG(seed, 0))}
	w.isOld = w.IntN(5) == 0
	w.hasMoments = !w.isOld && w.IntN(3) > 0
	clusters := []string{"aaaa", "bbbb"}[:1+w.IntN(3)/2]
	for _, cluster := range clusters {
		for _, name := range []string{"vm1-0", "vm1-1", "vm1-2", "vm2-0", "vm2-1", "alone"} {
			if w.IntN(5) > 0 {
				w.addDisk(cluster, name, map[byte]string{'1': "vm1", '2': "vm2"}[name[2]])
			}
		}
	}
	for range 2 + w.IntN(8) {
		for range w.IntN(3) {
			w.change(clusters[w.IntN(len(clusters))])
		}
		w.passNight()
	}
	for _, d := range w.disks {
		if w.IntN(4) == 0 { // expiry thins the older backups out
			d.backedUp = slices.DeleteFunc(d.backedUp, func(n int) bool { return n < w.nights-1 && w.IntN(2) == 0 })
		}
	}
	return w
}

func (w *world) addDisk(cluster, name, group string) {
	w.serial++
	w.disks = append(w.disks, &volume{
		id: fmt.Sprintf("%04x%04d", w.IntN(1<<16), w.serial), cluster: cluster, name: name, group: group,
		names: map[int]string{}, groups: map[int]string{},
	})
}

func (w *world) where(wanted func(*volume) bool) []*volume {
	return slices.DeleteFunc(slices.Clone(w.disks), func(d *volume) bool { return !wanted(d) })
}

func (w *world) living(cluster string) []*volume {
	return w.where(func(d *volume) bool { return d.cluster == cluster && !d.isDeleted })
}

func (w *world) change(cluster string) {
	living, group := w.living(cluster), []string{"vm1", "vm2", ""}[w.IntN(3)]
	fresh := fmt.Sprint("new", w.serial)
	if w.serial++; len(living) == 0 {
		return
	}
	switch d := living[w.IntN(len(living))]; w.IntN(7) {
	case 0:
		d.isDeleted = true
	case 1:
		w.addDisk(cluster, fresh, group)
	case 2:
		d.isDeleted = true
		w.addDisk(cluster, d.name, d.group)
	case 3:
		d.name = fresh
	case 4:
		if !slices.ContainsFunc(w.nightsOf(d), func(n int) bool { return d.groups[n] == group }) {
			d.group = group
		}
	default:
		d.isLate = !d.isLate
	}
}

func (w *world) nightsOf(d *volume) (all []int) {
	for n := range w.nights + 1 {
		if _, lives := d.groups[n]; lives {
			all = append(all, n)
		}
	}
	return all
}

func (w *world) passNight() {
	w.nights++
	for _, d := range w.where(func(d *volume) bool { return !d.isDeleted }) {
		d.names[w.nights], d.groups[w.nights] = d.name, d.group
		if !d.isLate && w.IntN(8) > 0 {
			d.backedUp = append(d.backedUp, w.nights)
		}
	}
}

// membersAt returns the other disks of a disk's guest in a night.
func (w *world) membersAt(d *volume, n int) []*volume {
	return w.where(func(o *volume) bool {
		return o != d && o.cluster == d.cluster && d.groups[n] != "" && o.groups[n] == d.groups[n]
	})
}

// takenAt is the same for the disks of a guest, also in two clusters.
func (d *volume) takenAt(n int) time.Time {
	return night(n).Add(map[string]time.Duration{"vm1": time.Minute, "vm2": 2 * time.Minute}[d.groups[n]])
}

// snapshot returns the copy of a night's snapshot that a restore leaves.
func (d *volume) snapshot(n int) Snapshot {
	id := imported.CopyOf(uuid.NewSHA1(uuid.Nil, fmt.Append(nil, d.id, " ", n)))
	return Snapshot{ID: id, Name: schedule.SnapshotName("nightly", d.takenAt(n)), Time: night(40)}
}

func (w *world) backup(d *volume, n int) openapi.Backup {
	s, members := d.snapshot(n), []string{}
	for _, o := range w.membersAt(d, n) {
		members = append(members, o.id)
	}
	b := openapi.Backup{
		BackupID: fmt.Sprint(n), Series: d.id, VolumeID: d.id, Volume: d.names[n], Snapshot: s.Name,
		TakenAt: d.takenAt(n), Identity: s.identity(), Together: d.groups[n], Number: d.takenAt(n).Unix(),
	}
	if len(members) > 0 {
		b.Partners = &members
	}
	if b.Together != "" || !w.isOld {
		b.ClusterID = d.cluster
	}
	if b.Together != "" && !w.isOld {
		b.Members = &members
	}
	if w.hasMoments {
		b.Moment = s.Name + "/" + d.cluster
	}
	return b
}

// facts returns what a cluster sees, which may be a new one.
func (w *world) facts(cluster string) *Facts {
	f := &Facts{Now: night(w.nights).Add(time.Hour), ClusterID: cluster}
	if cluster == "aaaa" {
		f.Policies = []openapi.Policy{nightly()}
	}
	for _, d := range w.disks {
		for i, n := range d.backedUp {
			b := w.backup(d, n)
			if i == len(d.backedUp)-1 {
				b.Spec = &openapi.VolumeSpec{Together: b.Together, Policies: []string{"nightly"}}
				b.Policies = &[]openapi.Policy{nightly()}
			}
			f.Backups = append(f.Backups, b)
		}
	}
	for _, d := range w.living(cluster) {
		has := openapi.Protection{Together: d.group, Policies: []string{"nightly"}}
		f.Volumes = append(f.Volumes, Volume{ID: d.id, Name: d.name, Protection: has, IsInUse: w.IntN(20) == 0})
	}
	return f
}

// standbys returns a second site that has followed each backup of a cluster. A standby keeps its first group.
func (w *world) standbys(cluster string) *Facts {
	f := &Facts{Policies: []openapi.Policy{nightly()}}
	for _, d := range w.where(func(d *volume) bool { return d.cluster == cluster && len(d.backedUp) > 0 }) {
		last := w.backup(d, d.backedUp[len(d.backedUp)-1])
		v := Volume{ID: "of-" + d.id, Name: d.id, Protection: openapi.Protection{
			Standby: true, Series: d.id, Together: d.groups[d.backedUp[0]], Policies: []string{"nightly"},
			Primary: &openapi.FollowedPrimary{
				Snapshot: last.Snapshot, Together: last.Together, Members: new(listOf(last.Partners)),
				Partners: listOf(last.Partners), Moment: last.Moment,
			},
		}}
		for _, n := range d.backedUp {
			v.Snapshots = append(v.Snapshots, d.snapshot(n))
		}
		f.Volumes = append(f.Volumes, v)
	}
	return f
}
