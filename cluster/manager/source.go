package manager

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
)

// Source is the state to which a restore returns.
type Source struct {
	Backup
	// Member says that it is the present data of the host's member, which lacks at most the last changes.
	Member bool `json:"member"`
}

// candidate is a source that may turn out to be unusable.
type candidate struct {
	Source
	open func(context.Context) (io.ReadCloser, error)
}

// choose copies the best usable source to chosenFile.
func (h *Host) choose(ctx context.Context, c *client, st *state, found survey, r Restore) (Source, error) {
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	best, saved, err := h.firstUsable(ctx, h.candidates(c, st, found, r), r)
	if err != nil {
		return Source{}, err
	}
	if r.File == "" && !r.FromBackup && st.Seat.Serving && h.Machine.HasEtcdData() {
		const copied = chosenFile + ".member"
		defer func() { _ = h.Machine.Remove(copied) }() // the next restore replaces it anyway
		own := h.ownMember(st)
		switch member, err := h.fetch(ctx, own, copied); {
		case err != nil:
			r.Warn(fmt.Errorf("can't use the data of this host's member: %w", err))
		case best == nil || member.newest >= saved.newest || best.Time.UnixNano() < st.Generation: // each generation counts its own revisions
			return own.Source, os.Rename(h.Machine.Path(copied), h.Machine.Path(chosenFile))
		}
	}
	if best == nil {
		return Source{}, errNoBackup()
	}
	return *best, nil
}

func errNoBackup() error {
	return fault.WithHint(errors.New("no host that is up has a usable backup of etcd"),
		"name a backup's file; without any, adopt the volumes into a new cluster: see docs/operate/adopt.md")
}

// firstUsable copies the first usable candidate to chosenFile. The source is nil if there is none.
func (h *Host) firstUsable(ctx context.Context, all []candidate, r Restore) (*Source, contents, error) {
	for _, one := range all {
		saved, err := h.fetch(ctx, one, chosenFile)
		if err == nil {
			return &one.Source, saved, nil
		}
		if r.File != "" {
			return nil, saved, fault.WithHint(fmt.Errorf("can't restore %s: %w", r.File, err),
				"the backups are in %s on the members' hosts", machine.BackupDir)
		}
		r.Warn(fmt.Errorf("can't use the backup of %s on %s: %w", words.Time(one.Time), cmp.Or(one.Host, "this host"), err))
	}
	return nil, contents{}, nil
}

// contents is what a restore needs to know about a snapshot.
type contents struct {
	*records
	daemons daemons
	newest  int64 // revision
}

// fetch copies a source to a file of the machine, and verifies it.
func (h *Host) fetch(ctx context.Context, one candidate, to string) (contents, error) {
	from, err := one.open(ctx)
	if err != nil {
		return contents{}, err
	}
	defer from.Close()
	err = h.Machine.WriteFrom(to, machine.OnlyRoot, func(w io.Writer) error {
		if !one.Member {
			return copySnapshot(w, from)
		}
		hash := sha256.New()
		if _, err := io.Copy(io.MultiWriter(w, hash), from); err != nil {
			return err
		}
		_, err := w.Write(hash.Sum(nil))
		return err
	})
	if errors.Is(err, errDamagedSnapshot) {
		return contents{}, errDamagedSnapshot // without the name of the copy
	}
	if err != nil {
		return contents{}, err
	}
	marker, err := h.clusterKey()
	if err != nil {
		return contents{}, err
	}
	return inspect(h.Machine.Path(to), marker)
}

// inspect returns the contents of a snapshot that is whole and has a key.
func inspect(path, key string) (found contents, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if recover() != nil { // that is how bbolt reports some damage
			err = errDamagedSnapshot
		}
	}()
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{ReadOnly: true})
	if err != nil {
		return contents{}, errDamagedSnapshot
	}
	defer db.Close()
	values := map[string][]byte{}
	err = db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte("key")).ForEach(func(_, value []byte) error {
			var kv mvccpb.KeyValue
			err := proto.Unmarshal(value, &kv)
			found.newest = max(found.newest, kv.ModRevision)
			switch name := string(kv.Key); {
			case kv.ModRevision == 0: // a deletion
				delete(values, name)
			case name == key || isDaemonKey(name) || name == policyKey || strings.HasPrefix(name, hostKeys):
				values[name] = kv.Value
			}
			return err
		})
	})
	switch _, isOurs := values[key]; {
	case err != nil:
		return contents{}, errDamagedSnapshot
	case !isOurs:
		return contents{}, errors.New("it is a snapshot of another cluster than the authority's")
	}
	found.records, found.daemons = &records{byName: map[string]record{}}, daemons{}
	for name, value := range values {
		if isDaemonKey(name) {
			err = cmp.Or(err, found.daemons.add(name, value))
		} else if name != key {
			err = cmp.Or(err, found.add(name, value, 0))
		}
	}
	return found, err
}

// ownMember is the database of the host's member. That does not change while etcd has no majority.
func (h *Host) ownMember(st *state) candidate {
	path := h.Machine.Path(machine.EtcdData + "/member/snap/db")
	return candidate{Source{Backup{Host: st.Self.Name, File: path, Time: h.now().UTC()}, true}, func(context.Context) (io.ReadCloser, error) { return os.Open(path) }}
}

// candidates returns the backups, the newest first.
func (h *Host) candidates(c *client, st *state, found survey, r Restore) (all []candidate) {
	file := func(b Backup) candidate {
		b.Host = st.Self.Name
		return candidate{Source{Backup: b}, func(context.Context) (io.ReadCloser, error) { return os.Open(b.File) }}
	}
	if r.File != "" {
		b := Backup{File: r.File}
		if info, err := os.Stat(r.File); err == nil {
			b.Time = info.ModTime().UTC()
		}
		if at, err := time.Parse(backupName, filepath.Base(r.File)); err == nil { // a copy has a later time
			b.Time = at
		}
		return []candidate{file(b)}
	}
	if r.offsite != "" {
		all = h.candidates(c, st, found, Restore{File: r.offsite})
	}
	for _, b := range h.backups() {
		all = append(all, file(b))
	}
	for address, answer := range found {
		if address != st.Self.Address && !answer.LastBackup.IsZero() {
			all = append(all, candidate{Source{Backup: Backup{Host: answer.Name, Time: answer.LastBackup}}, func(ctx context.Context) (io.ReadCloser, error) {
				return c.open(ctx, address, pathBackup, nil)
			}})
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return b.Time.Compare(a.Time) })
	return all
}
