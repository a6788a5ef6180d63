package manager

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/files/atomicfile"
	"github.com/gravenio/graven/internal/files/smallfile"
)

const (
	// secretsFile has the cluster's editions, and heldFile those whose files this host has or had last.
	secretsFile = machine.ManagerDir + "/secrets.json"
	heldFile    = machine.ManagerDir + "/secrets-held.json"
)

func (h *Host) readEditions(file string) editions {
	var e editions
	if text, err := h.Machine.Read(file); err != nil || json.Unmarshal(text, &e) != nil || e == nil {
		return editions{} // the next rounds write it again
	}
	return e
}

func (h *Host) writeEditions(file string, e editions) error {
	if len(e) == 0 {
		return h.Machine.Remove(file)
	}
	text, _ := json.Marshal(e) // plain types
	return h.Machine.Write(file, machine.OnlyRoot, text)
}

func (h *Host) readSecret(file string) ([]byte, error) {
	return smallfile.Read(h.Machine.Path(file), maxSecret)
}

func (h *Host) writeSecret(file string, content []byte) error {
	if err := h.Machine.MakeDir(filepath.Dir(file), machine.ServiceUser); err != nil {
		return err
	}
	return h.Machine.Write(file, machine.ServiceUser, content)
}

// hashOfFile returns "" for a missing file.
func (h *Host) hashOfFile(file string) string {
	content, err := h.readSecret(file)
	if errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return hashOf(content)
}

// holds reports whether the host's files are those of these editions.
func (h *Host) holds(wanted editions) bool {
	held := h.readEditions(heldFile)
	for secret, e := range wanted {
		if file, err := secret.File(); err != nil || h.hashOfFile(file) != e.SHA256 || held[secret].SHA256 != e.SHA256 {
			return false
		}
		if kind, _ := secret.split(); kind == Target && !h.Machine.ListsTargets(h.targetFolders()) {
			return false
		}
	}
	return true
}

// keepSecrets makes the host's files match the cluster's secrets. It is no part of a round, because a lost secret
// must not stop a join or a restore.
func (s *service) keepSecrets(ctx context.Context) {
	s.repeat(ctx, "keep the cluster's secret files", busyPause, func(ctx context.Context) (first error) {
		st, err := s.loadJoined()
		if err != nil {
			return nil //nolint:nilerr // the rounds report that
		}
		members := sync.OnceValue(func() []netip.Addr { return s.client.membersSoon(ctx, st) })
		wanted, held := s.readEditions(secretsFile), s.readEditions(heldFile)
		for _, secret := range slices.Sorted(maps.Keys(wanted)) {
			if file, err := secret.File(); err == nil {
				f := secretFile{s, secret, file, wanted[secret], held[secret]}
				first = cmp.Or(first, f.follow(ctx, st.Seat.ID != 0, members))
			}
		}
		return first
	})
}

// secretFile is a secret on this host.
type secretFile struct {
	*service
	secret       Secret
	file         string
	wanted, held edition
}

// follow never replaces or deletes a file that is not the cluster's, because it may be the only copy of a key.
func (f secretFile) follow(ctx context.Context, seated bool, members func() []netip.Addr) error {
	has, needed := f.hashOfFile(f.file), f.wanted.SHA256 != "" && f.secret.isFor(seated)
	memberHasIt := func(member netip.Addr) bool {
		ok, _ := call[bool](ctx, f.client, member, pathConfirm, access{Secrets: editions{f.secret: f.wanted}})
		return ok
	}
	switch {
	case !needed && f.held == edition{}, needed && has == f.wanted.SHA256 && f.held == f.wanted:
		return nil
	case !needed && f.wanted.SHA256 != "" && !slices.ContainsFunc(members(), memberHasIt):
		return nil // a former member keeps what may be the last copy
	case !needed:
		return f.settle(ctx, edition{}, func() error { return f.removeSecret(f.secret, f.held) })
	case has == f.wanted.SHA256:
		return f.settle(ctx, f.wanted, func() error { return f.Machine.Share(f.file, machine.ServiceUser) })
	case has != "" && has != f.held.SHA256:
		return fmt.Errorf("%s differs from the cluster's %s: add the file again, or move it away", f.file, f.secret)
	}
	content, err := callAny[[]byte](ctx, f.client, members(), pathSecret, f.secret)
	if err != nil {
		return fmt.Errorf("fetch %s: %w", f.secret, err)
	}
	if hashOf(content) != f.wanted.SHA256 {
		return nil // the next round brings a newer edition
	}
	return f.settle(ctx, f.wanted, func() error { return f.writeSecret(f.file, content) })
}

// settle changes the file and notes its edition, unless the secret has changed meanwhile or the host has left.
func (f secretFile) settle(ctx context.Context, now edition, change func() error) error {
	return f.locked(ctx, func() error {
		if f.readEditions(secretsFile)[f.secret] != f.wanted {
			return nil
		}
		if err := change(); err != nil {
			return err
		}
		held := f.readEditions(heldFile)
		if held[f.secret] = now; now == (edition{}) {
			delete(held, f.secret)
		}
		return f.writeEditions(heldFile, held)
	})
}

// removeSecret deletes a file, unless it has another key than the edition.
func (h *Host) removeSecret(secret Secret, held edition) error {
	file, err := secret.File()
	if err != nil || !h.Machine.Has(file) {
		return nil //nolint:nilerr // the kind is that of a later release
	}
	content, _ := h.readSecret(file) // a damaged file goes, too
	if key, err := secret.keyIn(content); err == nil && key != held.Key {
		return nil
	}
	return cmp.Or(h.Machine.Remove(file), atomicfile.SyncDir(h.Machine.Path(filepath.Dir(file))))
}

// giveUpSecrets deletes the files of a host that leaves, unless the host may be the cluster's last.
func (h *Host) giveUpSecrets(st *state) (err error) {
	if st.Forced || !slices.ContainsFunc(st.Voters, func(a netip.Addr) bool { return a != st.Self.Address }) {
		return nil
	}
	for secret, held := range h.readEditions(heldFile) {
		err = errors.Join(err, h.removeSecret(secret, held))
	}
	return err
}
