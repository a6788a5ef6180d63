package store

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/schema"
)

// domainFor returns the failure domain of a disk for a volume; "" if the volume's rules exclude the disk.
func (d *simDisk) domainFor(rules *schema.CopySetRecord) string {
	for name, value := range rules.Labels {
		if d.host.labels[name] != value {
			return ""
		}
	}
	if rules.FailureDomain == "daemon" {
		return d.host.id
	}
	return d.host.labels[cmp.Or(rules.FailureDomain, "host")]
}

// readable returns the available disks that have all of a part's bytes.
func (w *simWorld) readable(p *simPart) (disks []*simDisk) {
	for _, c := range p.set().Copies {
		if d := w.disks[c.DiskID]; c.Complete && d.available() && d.copies[c.CopyID].bytes == p.bytes {
			disks = append(disks, d)
		}
	}
	return disks
}

func domainsAmong(disks []*simDisk, rules *schema.CopySetRecord) (domains []string) {
	for _, d := range disks {
		if domain := d.domainFor(rules); domain != "" && !slices.Contains(domains, domain) {
			domains = append(domains, domain)
		}
	}
	return domains
}

func (w *simWorld) domainsOf(p *simPart) []string { return domainsAmong(w.readable(p), &p.volume.rec) }

// forGuests returns what the manual says stays free on a disk of 720 MiB or more.
func (w *simWorld) forGuests(d *simDisk) int64 { return d.capacity * int64(100-w.maxFill) / 100 }

// placeFor returns a disk that could take a copy of a part beside these disks, or nil. It stays out of the failure
// domains of copies that only lack a label, which protect the part all the same.
func (w *simWorld) placeFor(p *simPart, beside []*simDisk) *simDisk {
	rules := p.set()
	taken := domainsAmong(beside, &schema.CopySetRecord{FailureDomain: rules.FailureDomain})
	for _, d := range w.allDisks() {
		has := slices.ContainsFunc(rules.Copies, func(c schema.CopyRecord) bool { return c.DiskID == d.id })
		room := d.free() - w.forGuests(d) - d.promised() - 48*simMiB
		if domain := d.domainFor(rules); domain != "" && !slices.Contains(taken, domain) && !has && d.available() && !d.leaves() && room > p.bytes {
			return d
		}
	}
	return nil
}

// promised returns what the incomplete copies on a disk still lack.
func (d *simDisk) promised() (bytes int64) {
	for _, c := range d.copies {
		bytes += c.part.bytes - c.bytes
	}
	return bytes
}

// check is for a cluster at rest.
func (w *simWorld) check() {
	w.t.Helper()
	said := w.view.Redundancy()
	for _, v := range w.volumes {
		degraded := false
		for _, p := range v.parts {
			degraded = w.checkPart(p, &said) || degraded
		}
		if alarm := slices.ContainsFunc(said.Weak, func(weak WeakCopies) bool { return weak.VolumeID == v.id }); alarm != degraded {
			w.fail("the volume is degraded: %v; an alarm says so: %v; %s", degraded, alarm, w.describe(v.parts[0]))
		}
		if n := *w.view.t.copies.IndependentCopies(v.id); n < v.rec.Wanted() != degraded {
			w.fail("the volume is degraded: %v; it is said to have %d independent copies", degraded, n)
		}
	}
	if len(said.Weak) == 0 && said.NeededHost == "" {
		w.checkAnyHostMayGoDown()
	}
}

// checkPart reports whether a part is degraded, which it may be only for lack of a place.
func (w *simWorld) checkPart(p *simPart, said *Redundancy) (degraded bool) {
	w.t.Helper()
	set, readable := p.set(), w.readable(p)
	degraded = len(w.domainsOf(p)) < set.Wanted()
	if len(readable) == 0 || len(w.readable(p.volume.parts[0])) == 0 || w.waitsForRoom(p) { // the first part has the map
		return degraded
	}
	crowded := set.CompleteCopies() >= set.Most() // a gateway gives up no complete copy before it has enough others
	if d := w.placeFor(p, readable); degraded && d != nil && !crowded {
		w.fail("%s could take a copy of %s", d.name, w.describe(p))
	}
	for i, from := range readable {
		others := slices.Delete(slices.Clone(readable), i, i+1)
		counts := len(domainsAmong(others, set)) < len(w.domainsOf(p))
		movable := len(readable) == len(set.Copies) && !slices.ContainsFunc(readable, (*simDisk).leaves)
		if d := w.placeFor(p, others); d != nil && (from.leaves() && !degraded || degraded && !counts && movable) {
			w.fail("the copy on %s could move to %s: %s", from.name, d.name, w.describe(p))
		}
		stuck := slices.ContainsFunc(said.Stuck, func(s StuckDrain) bool { return s.Disk == from.name })
		if from.leaves() && !degraded && !stuck && !slices.ContainsFunc(readable, func(d *simDisk) bool { return d != from && d.leaves() }) {
			w.fail("no alarm says that the drain of %s can't end: %s", from.name, w.describe(p))
		}
	}
	if !degraded && !slices.ContainsFunc(readable, (*simDisk).leaves) && len(set.Copies) > set.Wanted() {
		w.fail("a copy is left over: %s", w.describe(p))
	}
	return degraded
}

// waitsForRoom reports whether a copy can't catch up, because guests have filled its disk. A real gateway gives
// such a copy up.
func (w *simWorld) waitsForRoom(p *simPart) bool {
	return slices.ContainsFunc(p.set().Copies, func(c schema.CopyRecord) bool {
		d := w.disks[c.DiskID]
		return !c.Complete && d.available() && p.bytes-d.copies[c.CopyID].bytes > d.free()
	})
}

func (w *simWorld) checkAnyHostMayGoDown() {
	w.t.Helper()
	for _, v := range w.volumes {
		for _, p := range v.parts {
			if hosts := domainsAmong(w.readable(p), &schema.CopySetRecord{}); len(hosts) < 2 {
				w.fail("any host may go down, but %v has all of %s", hosts, w.describe(p))
			}
		}
	}
}

// tryHostLoss takes a host down if the status says that the others can take its copies, and expects that they do.
func (w *simWorld) tryHostLoss() {
	w.t.Helper()
	said, loss := w.view.Redundancy(), w.view.HostLoss()
	if len(said.Weak)+len(said.Stuck) > 0 || said.NeededHost != "" || loss.NoRoom+loss.NoDomain > 0 {
		return
	}
	name := w.hosts[w.random.IntN(len(w.hosts))].labels["host"]
	w.tell("the cluster is said to absorb the loss of %s", name)
	for _, h := range w.hosts {
		if h.labels["host"] == name {
			w.stop(h)
		}
	}
	w.settle()
	if weak := w.view.WeakCopies(); len(weak) > 0 {
		w.fail("the loss of a host was not absorbed: %s: %s", weak[0].Title, weak[0].NoDisk)
	}
}

// checkRefusal is for a guest whose write fails, since its volume gets no new part.
func (w *simWorld) checkRefusal(v *simVolume, err error) {
	w.t.Helper()
	var roomy, away []*simDisk
	for _, d := range w.allDisks() {
		if !d.available() {
			away = append(away, d)
		} else if !d.leaves() && d.writable() >= copies.LeastPartRoom {
			roomy = append(roomy, d)
		}
	}
	if len(domainsAmong(roomy, &v.rec)) >= v.rec.MinCopies && len(domainsAmong(append(roomy, away...), &v.rec)) >= v.rec.Wanted() && len(w.disks) > v.rec.Wanted() {
		w.fail("a write fails beside disks that could take it: %v: %s", err, w.describe(v.parts[0]))
	}
}
