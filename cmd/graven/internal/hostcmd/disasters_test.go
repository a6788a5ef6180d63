package hostcmd

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/test/await"
)

var randomRounds = flag.Int("rounds", 1, "how often TestRandomLife takes each of its steps")

// restoreLast restores etcd on the only member that is left.
func (w *world) restoreLast(s *server) {
	w.t.Helper()
	await.Until(w.t, "the restore succeeds", func() bool { // it is refused until the member misses its leader
		_, _, ok := w.run(s, "cluster", "restore", "--yes")
		return ok
	})
	w.drop(s)
	w.hosts = append([]*server{s}, w.hosts...)
}

func TestTwoOfThreeHostsAreReinstalled(t *testing.T) {
	w := newWorld(t, 3, "--copies", "3")
	h1, lost := w.hosts[0], w.hosts[1:]
	for _, s := range lost {
		w.wipe(s, false)
	}
	w.restoreLast(h1)
	w.refused(h1, "graven cluster add h2 --replace", "cluster", "add", "h2")
	w.refused(h1, "graven cluster add h2 --replace", "cluster", "remove", "h2", "--lost")
	token := w.must(h1, "cluster", "add", "h2", "--replace")
	w.refused(lost[0], "--keep-data", append([]string{"cluster", "join", token}, lost[0].setup()...)...)
	for _, s := range lost {
		w.rejoin(s, s.setup()...)
	}
	w.heal()
}

func TestTwoOfThreeHostsAreLostWithTheirDisks(t *testing.T) {
	w := newWorld(t, 3, "--copies", "3")
	for _, s := range w.hosts[1:] {
		w.drop(s)
		s.PowerOff()
	}
	w.restoreLast(w.hosts[0])
	w.refused(w.hosts[0], "add new hosts", "cluster", "remove", "h2", "--lost")
	w.add()
	w.add()
	w.heal()
}

func TestAllHostsAreReinstalled(t *testing.T) {
	t.Parallel()
	for name, keepPools := range map[string]bool{"with pools": true, "without pools": false} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 3)
			w.write() // after the backup
			all := w.hosts
			for _, s := range all {
				w.wipe(s, keepPools)
				s.address = w.newAddress()
			}
			w.restoreOn(all[2])
			for _, s := range all[:2] {
				w.rejoin(s, s.setup()...)
			}
			w.heal()
			for _, s := range all {
				if id := w.daemonOf(s); (id == s.name) != keepPools {
					t.Errorf("%s has the daemon %s", s.name, id)
				}
			}
		})
	}
}

// The restored record names a host that was removed, and the replicas name one that is lost.
func TestHostIsLostThatTheBackupDoesNotKnow(t *testing.T) {
	w := newWorld(t, 3)
	first := w.hosts[0]
	w.spare(first)
	w.must(first, "cluster", "leave")
	w.heal()
	w.write()
	later := w.hosts[2]
	w.drop(later)
	later.PowerOff()
	w.must(w.hosts[0], "cluster", "restore", w.backup, "--yes")
	w.add()
	w.heal()
}

// It follows docs/operate/adopt.md.
func TestNewClusterAdoptsTheVolumes(t *testing.T) {
	w := newWorld(t, 3)
	all := w.hosts
	for _, s := range all {
		w.must(s, "cluster", "leave", "--force")
		w.refused(s, "move the folder away", "cluster", "init", "--keep-data", "--address", s.address)
		w.check(s.Remove(machine.AuthorityDir))
	}
	w.hosts = []*server{all[0]}
	w.must(all[0], "cluster", "init", "--keep-data", "--address", all[0].address)
	for _, s := range all[1:] {
		w.rejoin(s, "--address", s.address)
	}
	w.must(all[0], "volume", "adopt", "--all", "--yes")
	w.heal()
	for _, s := range all {
		if former, _ := filepath.Glob(s.Path(machine.AgentDir + "/pool.former-*")); len(former) != 1 {
			t.Errorf("%s has the former pools %s", s.name, former)
		}
	}
}

func TestRestoreAfterADiskWasRemoved(t *testing.T) {
	w := newWorld(t, 3)
	s := w.hosts[0]
	second := s.Path(storeDisk + "2")
	w.check(os.Mkdir(second, 0o755))
	w.must(s, "cluster", "disk", "add", second)
	w.save()
	w.must(s, "cluster", "disk", "remove", second)
	w.must(s, "cluster", "restore", w.backup, "--yes")
	w.must(s, "cluster", "disk", "remove", second)
	w.heal()
}

type step struct {
	name string
	take func(w *world, s *server)
}

// spare makes sure that the cluster can do without a host.
func (w *world) spare(s *server) {
	if len(w.hosts) < 4 {
		w.add()
	}
	w.drop(s)
}

func (w *world) toss() bool { return w.random.IntN(2) == 0 }

// steps are what happens to a cluster. Each leaves all copies of the volume, or all but one; read-only.
var steps = []step{
	{"join", func(w *world, _ *server) { w.add() }},
	{"remove", func(w *world, s *server) {
		w.spare(s)
		w.must(w.hosts[0], "cluster", "remove", s.name)
	}},
	{"leave", func(w *world, s *server) {
		w.spare(s)
		w.must(s, "cluster", "leave")
	}},
	{"lose", func(w *world, s *server) {
		w.spare(s)
		s.PowerOff()
	}},
	{"reinstall", func(w *world, s *server) {
		w.wipe(s, w.toss())
		w.rejoin(s, s.setup()...)
	}},
	{"rename", func(w *world, s *server) {
		s.PowerOff()
		s.Hostname = fmt.Sprint("renamed-", s.name)
		s.PowerOn()
		w.heal()
		w.refused(s, "already has a host "+s.name, "cluster", "add", s.Hostname)
	}},
	{"readdress", func(w *world, s *server) {
		daemon := w.daemonOf(s)
		w.drop(s)
		s.address = w.newAddress()
		w.must(s, "cluster", "leave", "--force")
		if w.rejoin(s, "--address", s.address); w.daemonOf(s) != daemon {
			w.t.Errorf("daemon %s has become %s", daemon, w.daemonOf(s))
		}
	}},
	{"maintenance", func(w *world, s *server) {
		w.must(s, "cluster", "maintenance", s.Hostname)
		w.drop(s)
		s.PowerOff()
		w.write()
		s.PowerOn()
		w.hosts = append(w.hosts, s)
		w.must(w.hosts[0], "cluster", "maintenance", s.name, "--end")
	}},
	{"restore a backup", func(w *world, s *server) {
		w.must(s, "cluster", "restore", w.backup, "--authority", w.authority, "--yes")
	}},
	{"lose the majority", func(w *world, _ *server) {
		members := w.members()
		for _, s := range members[1:] {
			w.wipe(s, w.toss())
		}
		w.restoreLast(members[0])
		for _, s := range members[1:] {
			w.rejoin(s, s.setup()...)
		}
	}},
	{"lose all members", func(w *world, _ *server) {
		members := w.members()
		for _, s := range members {
			w.wipe(s, w.toss())
		}
		w.restoreOn(members[0])
		for _, s := range members[1:] {
			w.rejoin(s, s.setup()...)
		}
	}},
}

// The backup may be several steps old.
func TestRandomLife(t *testing.T) {
	w := newWorld(t, 3)
	w.interrupts = true
	life := slices.Repeat(steps, *randomRounds)
	w.random.Shuffle(len(life), func(a, b int) { life[a], life[b] = life[b], life[a] })
	for _, one := range life {
		s := w.hosts[w.random.IntN(len(w.hosts))]
		t.Logf("step: %s, %s", one.name, s.name)
		one.take(w, s)
		w.heal()
		if w.write(); w.toss() {
			w.save()
		}
	}
}
