package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"filippo.io/age"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/volume/objects"
)

// The kinds of errors.
var (
	ErrNoBackup = errors.New("there is no such backup")
	ErrDamaged  = errors.New("it is damaged or missing")
	ErrSplit    = errors.New("both sites were written")
	// ErrOutage may pass by itself. ErrDenied lasts until the keys, the permissions or the mount are changed.
	ErrOutage = errors.New("the target does not answer")
	ErrDenied = errors.New("the target refuses this client")
)

// keyCheck names an object by which a client knows that it has the right key.
const keyCheck = "key-check"

// requestsAtOnce limits the small requests of an operation.
const requestsAtOnce = 8

// Target is an open backup target.
type Target struct {
	Name string
	// Progress counts the bytes of data that the present operation has copied, and has to copy.
	Progress struct{ Done, Total atomic.Int64 }
	// Outlast is how long a request is repeated during an outage. Without it, that takes a few seconds.
	Outlast time.Duration
	// Owns is that of the client's [Query]. A salvage takes data only from older backups that it permits.
	Owns func(owner string, groups []string) bool
	// MustRecord makes a verification fail unless it can mark the damage that it finds.
	MustRecord bool

	store   objects.Store
	storeID string // the content of the store's marker; "" for a store without a marker
	key     *age.X25519Identity
	now     func() time.Time
	pause   time.Duration // before a request is repeated; it doubles

	bandwidth int64 // how many bytes a backup reads in a second; 0 for no limit

	outage atomic.Pointer[error] // of a request that is being repeated
	cache  *cache
}

// cache has what makes the reading of many headers quick.
type cache struct {
	headers sync.Map // by the names of manifests, which never change
	// unpackers has idle decoders. A new one allocates its window, which takes longer than the reading of a header.
	unpackers sync.Pool
}

// Init makes an existing folder or bucket a target, and writes the target's file. It completes an earlier call.
func Init(ctx context.Context, files targetfile.Folder, name, url string) (*targetfile.File, error) {
	return InitWithCA(ctx, files, name, url, "")
}

// InitWithCA is Init, and gives the new or existing file a certificate authority, unless ca is "".
func InitWithCA(ctx context.Context, files targetfile.Folder, name, url, ca string) (*targetfile.File, error) {
	where, err := locate(url)
	if err == nil && ca != "" {
		err = checkCA(where, ca)
	}
	if err != nil {
		return nil, fault.Mark(err, fault.ErrInvalid)
	}
	f, err := files.Read(name)
	isNew := errors.Is(err, fs.ErrNotExist)
	if isNew {
		err = wantUnused(ctx, where, ca, files.Path(name))
	} else if err == nil && f.URL != where.String() {
		err = fault.Invalidf("%s describes a target in another place: choose another name", files.Path(name))
	}
	if err == nil && where.Dir != "" {
		err = doInTime(ctx, func() error { return claimForAgents(where.Dir) })
	}
	if err == nil && isNew {
		f, err = newFile(ctx, name, where, ca)
	}
	if err != nil {
		return nil, err
	}
	f.CA = cmp.Or(ca, f.CA)
	t, err := connect(ctx, f)
	if err != nil && !isNew && restoreMarker(ctx, f, where) == nil {
		t, err = connect(ctx, f)
	}
	if err != nil {
		return nil, err
	}
	defer t.Close()
	if where.Dir != "" {
		offerToAgents(where.Dir)
	}
	if isNew || ca != "" {
		if err := files.Write(f); err != nil { // first, or the target could have a key that no file has
			return nil, err
		}
	}
	if err := t.checkKey(ctx); !errors.Is(err, objects.ErrNotExist) {
		return f, err
	}
	return f, t.putKeyCheck(ctx, "")
}

// restoreMarker gives a target its lost marker back. An empty mount point has no other object, and so gets none.
func restoreMarker(ctx context.Context, f *targetfile.File, where objects.Location) error {
	restore := func() (err error) {
		for _, prefix := range []string{keyCheck, runsFolder, EtcdFolder} {
			if err = keysOf(f).Restore(ctx, where, f.StoreID, prefix); !errors.Is(err, objects.ErrNoStore) {
				break
			}
		}
		return err
	}
	if where.Dir == "" {
		return restore()
	}
	return doInTime(ctx, func() error { return agentsOf(where.Dir).do(restore) })
}

func keysOf(f *targetfile.File) objects.Keys {
	return objects.Keys{ID: f.AccessKeyID, Secret: f.SecretAccessKey, From: "the target's file", CA: f.CA}
}

func checkCA(where objects.Location, ca string) error {
	if !strings.HasPrefix(where.Endpoint, "https://") {
		return errors.New("a certificate authority is only for a bucket whose endpoint begins with https://")
	}
	if err := targetfile.CheckCA(ca); err != nil {
		return fmt.Errorf("the file of the certificate authority %w", err)
	}
	return nil
}

func locate(url string) (objects.Location, error) {
	where, err := objects.ParseLocation(url)
	if err != nil {
		return where, err
	}
	return where.Complete(os.Getenv)
}

func newFile(ctx context.Context, name string, where objects.Location, ca string) (*targetfile.File, error) {
	key, err := targetfile.NewKey()
	if err != nil {
		return nil, err
	}
	f := &targetfile.File{Name: name, URL: where.String(), Identity: key.String()}
	if where.Dir != "" {
		f.StoreID, err = createFolder(ctx, where.Dir)
		return f, err
	}
	keys := objects.LastingKeys()
	f.AccessKeyID, f.SecretAccessKey = keys.ID, keys.Secret
	f.StoreID, err = objects.Keys{CA: ca}.Create(ctx, where)
	return f, err
}

// wantUnused refuses a place that is a target already. It comes before the marker is written: a new marker would keep
// the target's own file from restoring a lost one.
func wantUnused(ctx context.Context, where objects.Location, ca, file string) error {
	look := func() error {
		for _, prefix := range []string{keyCheck, runsFolder, EtcdFolder} {
			has, err := objects.Keys{CA: ca}.HasObjects(ctx, where, prefix)
			if has {
				return fault.WithHint(fmt.Errorf("%s is a backup target already", where),
					"copy its file to %s, or choose another place", file)
			}
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return nil
	}
	if where.Dir == "" {
		return look()
	}
	return doInTime(ctx, func() error {
		if err := look(); !errors.Is(err, fs.ErrPermission) {
			return err
		}
		return agentsOf(where.Dir).do(look) // NFS may give root no rights
	})
}

// Open opens a target, and checks that the file has its key.
func Open(ctx context.Context, f *targetfile.File) (*Target, error) {
	t, err := connect(ctx, f)
	if err != nil {
		return nil, err
	}
	if err := t.checkKey(ctx); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

func connect(ctx context.Context, f *targetfile.File) (*Target, error) {
	t := &Target{Name: f.Name, storeID: f.StoreID, now: time.Now, pause: time.Second, cache: &cache{}}
	where, err := locate(f.URL)
	if err == nil {
		t.key, err = age.ParseX25519Identity(f.Identity)
	}
	if err == nil {
		t.bandwidth, err = f.BytesPerSecond()
	}
	switch {
	case err != nil:
		return t, fault.Mark(fmt.Errorf("target %s: %s", t.Name, err.Error()), ErrDenied)
	case where.Dir != "":
		t.store, err = openFolder(ctx, where.Dir, f.StoreID)
	default:
		t.store, err = keysOf(f).Open(ctx, where, f.StoreID)
	}
	if errors.Is(err, objects.ErrNoStore) {
		return t, fault.WithHint(t.failed(err), "if the place is right and has the backups, "+repeatInit, t.Name)
	}
	return t, t.failed(err)
}

const repeatInit = "repeat `graven target init %s URL` on a host that has the target's file"

func (t *Target) checkKey(ctx context.Context) error {
	sealed, err := t.get(ctx, keyCheck, maxPiece)
	if errors.Is(err, objects.ErrNotExist) {
		return fault.WithHint(err, repeatInit, t.Name)
	} else if err != nil {
		return err
	}
	if _, err := age.Decrypt(bytes.NewReader(sealed), t.key); err != nil {
		return fault.WithHint(fmt.Errorf("the identity in the file of target %s does not decrypt the target", t.Name),
			"use the file that `graven target init` has written for this place")
	}
	return nil
}

// Close releases the target.
func (t *Target) Close() { _ = t.store.Close() } // all writes are durable
