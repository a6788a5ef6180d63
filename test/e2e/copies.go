package e2e

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/fleet"
	"github.com/gravenio/graven/test/testseed"
)

// TendPatience is longer than patience: an agent learns of an idle volume with its next report, and pauses before it serves one again.
const TendPatience = 3 * Patience

// TwoComplete waits until the volume has two copies, which are complete, work, and are not on some daemons or disks.
func (h *CopiesSite) TwoComplete(volume string, without ...string) {
	h.T.Helper()
	last := ""
	await.Within(h.T, TendPatience, func() string { return "volume " + volume + " has copies on " + last + ": " + h.Gateway.Stderr() }, func() bool {
		h.healthy()
		all := h.Copies(volume)
		last = fmt.Sprintf("%+v", all)
		return len(all) == 2 && !slices.ContainsFunc(all, func(c openapi.VolumeCopy) bool {
			return !c.Complete || c.State != openapi.CopyOK || slices.Contains(without, c.DaemonID) || slices.Contains(without, c.DiskID)
		})
	})
}

// CopiesSite is a site whose agents keep the copies of a volume under load.
type CopiesSite struct{ *VolumeSite }

// NewCopiesSite starts agents, of which so many have a disk for copies, and a volume on them. A copy is replaced when it has been away for some seconds.
func NewCopiesSite(t *testing.T, lease time.Duration, agents, disks int, create ...string) *CopiesSite {
	t.Helper()
	seed := testseed.New(t)
	s := NewSite(t, lease, 0)
	h := &CopiesSite{&VolumeSite{
		Site: s, Program: "graven", Random: rand.New(rand.NewPCG(seed, 0)), Sockets: t.TempDir(),
		Flags: []string{"--log-level", "info"},
	}}
	for i := range agents {
		h.StartAgent(i < disks)
	}
	s.Up()
	s.Until("the disks are known", func() bool { return len(h.Disks()) == disks })
	h.Begin(2, append([]string{"--store", "cluster://"}, create...)...)
	return h
}

// StartAgent starts the next agent, with or without a store disk.
func (h *CopiesSite) StartAgent(disk bool, more ...string) *fleet.Agent {
	h.T.Helper()
	n := len(h.Agents())
	id := fmt.Sprint("d", n+1)
	var flags []string
	if disk {
		at, err := url.Parse(h.URLs()[0])
		h.OK(err)
		flags = append(flags, "--store-dir", h.Disk(id), "--store-listen", net.JoinHostPort(at.Hostname(), fmt.Sprint(7200+n)),
			"--metrics-listen", net.JoinHostPort(at.Hostname(), fmt.Sprint(7300+n)))
	}
	a, err := h.AddAgent(id, 256<<20, true, append(flags, more...)...)
	h.OK(err)
	h.OK(a.Start())
	return a
}

// Disk is the folder of an agent's disk.
func (h *CopiesSite) Disk(id string) string { return filepath.Join(h.Dir(), id, "store") }

// Disks are the daemons whose disks can be used.
func (h *CopiesSite) Disks() (ids []string) {
	h.T.Helper()
	for _, d := range h.Show().Daemons() {
		if d.Store != nil && d.Store.Error == "" && d.State == openapi.DaemonUp {
			ids = append(ids, d.DaemonID)
		}
	}
	return ids
}

// Copies returns a volume's copies.
func (h *CopiesSite) Copies(volume string) []openapi.VolumeCopy {
	h.T.Helper()
	return h.Show().Volume(volume).Copies
}

// Holders returns the daemons with a copy, sorted, those with an incomplete one in brackets.
func (h *CopiesSite) Holders(volume string) string {
	h.T.Helper()
	var all []string
	for _, c := range h.Copies(volume) {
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

// AwaitCopies waits until the volume has just these copies.
func (h *CopiesSite) AwaitCopies(volume string, want ...string) {
	h.T.Helper()
	last := ""
	await.Until(h.T, func() string {
		return fmt.Sprintf("volume %s has copies on %s, not on %s: %s", volume, last, want, h.Gateway.Stderr())
	}, func() bool {
		h.healthy()
		last = h.Holders(volume)
		return last == sortedHolders(want)
	})
}

// Others returns the agents without some.
func (h *CopiesSite) Others(without ...string) (ids []string) {
	for _, a := range h.Agents() {
		if !slices.Contains(without, a.ID) {
			ids = append(ids, a.ID)
		}
	}
	return ids
}

// PutObjects makes the gateway store objects.
func (h *CopiesSite) PutObjects() {
	h.T.Helper()
	h.OK(h.Fill(h.Socket, h.Filled))
	h.More()
}

// Objects returns the files of a daemon's copies of a volume, and when each was written.
func (h *CopiesSite) Objects(id, volumeID string) map[string]time.Time {
	h.T.Helper()
	found := map[string]time.Time{}
	err := filepath.WalkDir(h.Disk(id), func(path string, d fs.DirEntry, err error) error {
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
	h.OK(err)
	return found
}

// Hide takes a killed agent's disk away, as the end of its host does: a gateway on this host would read its folder.
func (h *CopiesSite) Hide(id string) (show func()) {
	h.T.Helper()
	dir := h.Disk(id)
	h.OK(os.Rename(dir, dir+".away"))
	return func() {
		h.T.Helper()
		h.OK(os.Rename(dir+".away", dir))
	}
}

// CompareStored compares all that the clients have written, at rest.
func (h *CopiesSite) CompareStored() {
	h.T.Helper()
	h.CompareDisk(append(slices.Clone(h.Areas), h.Filled)...)
}

// AlarmTexts are what the status says about what is wrong.
func (h *CopiesSite) AlarmTexts() (texts []string) {
	h.T.Helper()
	for _, a := range h.Status().Alarms {
		texts = append(texts, string(a.Kind)+": "+a.Detail)
	}
	return texts
}
