package manager

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
)

const (
	// keptBackups is how many backups each host keeps.
	keptBackups = 7
	// backupName is the layout of the time in a backup's name.
	backupName    = "etcd-20060102T150405Z.db"
	backupTimeout = 10 * time.Minute
)

// Backup is a snapshot of etcd.
type Backup struct {
	Host string    `json:"host"`
	File string    `json:"file,omitempty"`
	Time time.Time `json:"time"`
}

// backups returns the host's backups, the newest first. It omits those from the future: after a
// clock was wrong, they would count as the newest for ever.
func (h *Host) backups() (all []Backup) {
	entries, _ := os.ReadDir(h.Machine.Path(machine.BackupDir)) // a missing folder is empty
	for _, e := range slices.Backward(entries) {
		if at, err := time.Parse(backupName, e.Name()); err == nil && at.Sub(h.now()) < maxClockSkew {
			all = append(all, Backup{File: filepath.Join(h.Machine.Path(machine.BackupDir), e.Name()), Time: at})
		}
	}
	return all
}

func (s *service) keepBackups(ctx context.Context) {
	var failed time.Time
	var failure error
	s.repeat(ctx, "save etcd", restingPause, func(ctx context.Context) error {
		st, err := s.loadJoined()
		if err != nil || !st.KeepsBackups {
			return nil //nolint:nilerr // the rounds report that
		}
		if saved := s.backups(); len(saved) > 0 && s.isCurrent(saved[0], st) {
			return nil
		}
		if failure == nil || time.Since(failed) > s.paced(min(time.Minute, st.Policy.BackupEvery())) { // a full disk fails only after the transfer
			_, failure = s.SaveBackup(ctx)
			failed = time.Now()
		}
		return failure
	})
}

// isCurrent reports whether a backup is recent, and not from before the host's join or the last restore.
func (h *Host) isCurrent(b Backup, st *state) bool {
	for _, event := range []time.Time{st.Self.Joined, time.Unix(0, st.Generation)} {
		if b.Time.Before(event.Truncate(time.Second)) && event.Before(h.now()) { // another host's clock may be ahead
			return false
		}
	}
	return h.now().Sub(b.Time) < st.Policy.BackupEvery()
}

// SaveBackup saves a snapshot of etcd on this host, and removes the oldest backups.
func (h *Host) SaveBackup(ctx context.Context) (Backup, error) {
	st, err := h.loadJoined()
	if err != nil {
		return Backup{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	c := h.newClient(h.ownTrust(), st.Self.Address, false)
	defer c.close()
	err = errNoMember
	for _, m := range c.findMembers(ctx, st).members(st) {
		var snapshot io.ReadCloser
		if snapshot, err = c.open(ctx, m, pathSnapshot, nil); err == nil {
			defer snapshot.Close()
			return h.keep(st, snapshot)
		}
	}
	return Backup{}, cmp.Or(context.Cause(ctx), err)
}

func (h *Host) keep(st *state, snapshot io.Reader) (Backup, error) {
	m, now := h.Machine, h.now().UTC().Truncate(time.Second)
	name := filepath.Join(machine.BackupDir, now.Format(backupName))
	if err := m.MakeDir(machine.BackupDir, machine.OnlyRoot); err != nil {
		return Backup{}, err
	}
	m.RemoveUnfinished(machine.BackupDir)
	if err := m.WriteFrom(name, machine.OnlyRoot, func(w io.Writer) error { return copySnapshot(w, snapshot) }); err != nil {
		return Backup{}, fault.WithHint(err, "check that %s has room, and repeat the command", m.Path(machine.BackupDir))
	}
	h.Logger.Info("saved etcd", "file", m.Path(name))
	saved := h.backups()
	for _, b := range saved[min(len(saved), keptBackups):] {
		if err := os.Remove(b.File); err != nil && !errors.Is(err, os.ErrNotExist) {
			return Backup{}, err
		}
	}
	return Backup{Host: st.Self.Name, File: m.Path(name), Time: now}, nil
}

var errDamagedSnapshot = errors.New("it is damaged, cut off, or not a snapshot of etcd")

// copySnapshot copies a snapshot, and verifies the SHA-256 with which etcd ends it.
func copySnapshot(to io.Writer, from io.Reader) error {
	hash, buffer, held := sha256.New(), make([]byte, 1<<20), 0
	for {
		n, err := from.Read(buffer[held:])
		if _, err := to.Write(buffer[held : held+n]); err != nil {
			return err
		}
		if held += n; held > sha256.Size {
			hash.Write(buffer[:held-sha256.Size])
			held = copy(buffer, buffer[held-sha256.Size:held])
		}
		switch {
		case err == nil:
		case !errors.Is(err, io.EOF):
			return fmt.Errorf("read the snapshot: %w", err)
		case !bytes.Equal(hash.Sum(nil), buffer[:held]):
			return errDamagedSnapshot
		default:
			return nil
		}
	}
}

// openSnapshot takes a snapshot of a member that has the majority's present data.
func (s *service) openSnapshot(ctx context.Context, p peer) (io.ReadCloser, error) {
	etcd, st, err := s.registry()
	if err != nil {
		return nil, err
	}
	reading, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	all, err := etcd.view(reading)
	if err != nil {
		return nil, err
	}
	if !all.knows(p) {
		return nil, refuse("", "%s is not a host of this cluster", p.name)
	}
	if err := s.checkOwnData(ctx, st, all.members); err != nil {
		return nil, err
	}
	return etcd.Snapshot(ctx)
}

// openBackup can't ask etcd about the caller, so it gives backups only to the host's own peers.
func (s *service) openBackup(_ context.Context, p peer) (io.ReadCloser, error) {
	st, err := s.load()
	if err != nil {
		return nil, err
	}
	if p.expired || !slices.ContainsFunc(st.Peers, func(a netip.Addr) bool { return p.leaf.VerifyHostname(a.String()) == nil }) {
		return nil, refuse("", "%s is not a host of this cluster", p.name)
	}
	saved := s.backups()
	if len(saved) == 0 {
		return nil, errors.New("its host has no backup")
	}
	return os.Open(saved[0].File)
}

// stream sends a file to another host.
func (s *service) stream(open func(context.Context, peer) (io.ReadCloser, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), backupTimeout)
		defer cancel()
		control := http.NewResponseController(w)
		p, err := s.caller(r)
		var content io.ReadCloser
		if err == nil {
			_, _ = control.SetReadDeadline(time.Time{}), control.SetWriteDeadline(time.Now().Add(backupTimeout)) // a connection has both
			content, err = open(ctx, p)
		}
		if err != nil {
			fail(w, err)
			return
		}
		defer content.Close()
		_, _ = io.Copy(w, content) // the receiver verifies the hash
	}
}
