package main

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/fleet"
	"github.com/gravenio/graven/internal/test/testseed"
	"github.com/gravenio/graven/openapi"
)

// copiesLoad is a site whose agents keep the copies of a volume under load.
type copiesLoad struct{ *torture }

// newCopiesLoad starts agents, of which so many have a disk for copies, and a volume on them. A copy is replaced when it has been away for some seconds.
func newCopiesLoad(t *testing.T, agents, disks int, create ...string) *copiesLoad {
	t.Helper()
	seed := testseed.New(t)
	s := newSite(t, 0)
	h := &copiesLoad{&torture{site: s, program: "graven", random: rand.New(rand.NewPCG(seed, 0)), sockets: t.TempDir(), flags: []string{"--log-level", "info"}}}
	for i := range agents {
		h.addAgent(i < disks)
	}
	s.up()
	s.until("the disks are known", func() bool { return len(h.disks()) == disks })
	h.begin(2, append([]string{"--store", "cluster://"}, create...)...)
	return h
}

func (h *copiesLoad) addAgent(disk bool, more ...string) *fleet.Agent {
	h.t.Helper()
	n := len(h.Agents())
	id := fmt.Sprint("d", n+1)
	flags := []string{"--ttl", siteTTL.String()}
	if disk {
		at, err := url.Parse(h.URLs()[0])
		h.ok(err)
		flags = append(flags, "--store-dir", h.disk(id), "--store-listen", net.JoinHostPort(at.Hostname(), fmt.Sprint(7200+n)),
			"--metrics-listen", net.JoinHostPort(at.Hostname(), fmt.Sprint(7300+n)))
	}
	a, err := h.AddAgent(id, 256<<20, true, append(flags, more...)...)
	h.ok(err)
	h.ok(a.Start())
	return a
}

// disk is the folder of an agent's disk.
func (h *copiesLoad) disk(id string) string { return filepath.Join(h.Dir(), id, "store") }

// disks are the daemons whose disks can be used.
func (h *copiesLoad) disks() (ids []string) {
	h.t.Helper()
	for _, d := range h.show().daemons() {
		if d.Store != nil && d.Store.Error == "" && d.State == openapi.DaemonUp {
			ids = append(ids, d.DaemonID)
		}
	}
	return ids
}

func (h *copiesLoad) copies(volume string) []openapi.VolumeCopy {
	h.t.Helper()
	return h.show().volume(volume).Copies
}

// holders returns the daemons with a copy, sorted, those with an incomplete one in brackets.
func (h *copiesLoad) holders(volume string) string {
	h.t.Helper()
	var all []string
	for _, c := range h.copies(volume) {
		if !c.Complete {
			c.DaemonID = "(" + c.DaemonID + ")"
		}
		all = append(all, c.DaemonID)
	}
	return sortedHolders(all)
}

func sortedHolders(all []string) string {
	slices.SortFunc(all, func(a, b string) int { return strings.Compare(strings.Trim(a, "()"), strings.Trim(b, "()")) })
	return strings.Join(all, " ")
}

// awaitCopies waits until the volume has just these copies.
func (h *copiesLoad) awaitCopies(volume string, want ...string) {
	h.t.Helper()
	last := ""
	await.Until(h.t, func() string {
		return fmt.Sprintf("volume %s has copies on %s, not on %s: %s", volume, last, want, h.gateway.stderr())
	}, func() bool {
		h.healthy()
		last = h.holders(volume)
		return last == sortedHolders(want)
	})
}

// agentOf returns the agent with this ID.
func (h *copiesLoad) agentOf(id string) *fleet.Agent {
	h.t.Helper()
	all := h.Agents()
	i := slices.IndexFunc(all, func(a *fleet.Agent) bool { return a.ID == id })
	if i < 0 {
		h.t.Fatalf("no agent %s", id)
	}
	return all[i]
}

// others returns the agents without some.
func (h *copiesLoad) others(without ...string) (ids []string) {
	for _, a := range h.Agents() {
		if !slices.Contains(without, a.ID) {
			ids = append(ids, a.ID)
		}
	}
	return ids
}

// putObjects makes the gateway store objects.
func (h *copiesLoad) putObjects() {
	h.t.Helper()
	h.ok(h.fill(h.socket, h.filled))
	h.more()
}

// objects returns the files of a daemon's copies of a volume, and when each was written.
func (h *copiesLoad) objects(id, volumeID string) map[string]time.Time {
	h.t.Helper()
	found := map[string]time.Time{}
	err := filepath.WalkDir(h.disk(id), func(path string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if _, name, ok := strings.Cut(path, "/"+volumeID+"/"); ok && err == nil && d.Type().IsRegular() {
			info, err := d.Info()
			if err == nil {
				found[name] = info.ModTime()
			}
		}
		return err
	})
	h.ok(err)
	return found
}

// hide takes a killed agent's disk away, as the end of its host does: a gateway on this host would read its folder.
func (h *copiesLoad) hide(id string) (show func()) {
	h.t.Helper()
	dir := h.disk(id)
	h.ok(os.Rename(dir, dir+".away"))
	return func() {
		h.t.Helper()
		h.ok(os.Rename(dir+".away", dir))
	}
}

// compareStored compares all that the clients have written, at rest.
func (h *copiesLoad) compareStored() {
	h.t.Helper()
	h.compareDisk(append(slices.Clone(h.areas), h.filled)...)
}

// alarmTexts are what the status says about what is wrong.
func (h *copiesLoad) alarmTexts() (texts []string) {
	h.t.Helper()
	for _, a := range h.status().Alarms {
		texts = append(texts, string(a.Kind)+": "+a.Detail)
	}
	return texts
}

// changes checks which changes of the list of copies the gateway has made: none in vain.
func (h *copiesLoad) changes(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for _, m := range regexp.MustCompile(`copies have changed" change=(\w+)`).FindAllStringSubmatch(h.gateway.stderr(), -1) {
		got = append(got, m[1])
	}
	if !slices.Equal(got, want) {
		t.Errorf("the gateway has made the changes %q, want %q\n%s", got, want, h.gateway.stderr())
	}
}
