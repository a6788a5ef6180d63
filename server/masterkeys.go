package server

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/volumes/datakeys"
	"github.com/gravenio/graven/internal/volumes/masterkey"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/manageops"
	"github.com/gravenio/graven/store"
)

// probeKeysEvery is the time between two trials of the master keys that volumes need.
const probeKeysEvery = 15 * time.Second

// KeyOptions say where a server has its master keys, and which new volumes it encrypts.
type KeyOptions struct {
	// Folder has a file NAME.key for each master key; "" for none.
	Folder string
	// Transit is the URL of the transit engine of OpenBao or Vault, which has the keys transit:NAME; "" for none.
	Transit, TransitTokenFile, TransitCA string
	// Default is the master key of a new volume whose request names none; "default" if empty.
	Default string
	// Encrypt makes new volumes encrypted unless their requests say otherwise.
	Encrypt bool
}

// Check returns what is wrong with the options. It does not connect.
func (o KeyOptions) Check() error {
	_, err := newMasterKeys(o)
	return err
}

// masterKeys has a server's master keys, and knows which of them fail.
type masterKeys struct {
	source  masterkey.Source
	usual   string // see KeyOptions.Default
	encrypt bool

	mu      sync.Mutex
	failing []alarm
}

func newMasterKeys(o KeyOptions) (m *masterKeys, err error) {
	m = &masterKeys{usual: cmp.Or(o.Default, masterkey.DefaultName), encrypt: o.Encrypt}
	if m.source.Folder = masterkey.Folder(o.Folder); o.Transit != "" {
		m.source.Transit, err = masterkey.NewTransit(o.Transit, o.TransitTokenFile, o.TransitCA)
	}
	return m, cmp.Or(err, masterkey.CheckName(m.usual))
}

func (m *masterKeys) wrap(ctx context.Context, name, volumeID string, dataKeys []byte) (*store.VolumeKeys, error) {
	sealed, err := m.source.Wrap(ctx, name, volumeID, dataKeys)
	return &store.VolumeKeys{Digest: datakeys.Digest(dataKeys), MasterKey: name, Sealed: sealed}, err
}

func (m *masterKeys) unwrap(ctx context.Context, volumeID string, k store.VolumeKeys) ([]byte, error) {
	return m.source.Unwrap(ctx, k.MasterKey, volumeID, k.Sealed)
}

// run keeps the alarms current until ctx ends.
func (m *masterKeys) run(ctx context.Context, view *store.View) {
	for wait.Sleep(ctx, probeKeysEvery) == nil {
		m.list(ctx, view)
	}
}

// list tries each key, and updates the alarms.
func (m *masterKeys) list(ctx context.Context, view *store.View) openapi.MasterKeyList {
	out := openapi.MasterKeyList{DefaultMasterKey: m.usual, Encrypts: m.encrypt}
	users := map[string][]*store.Volume{}
	names, _ := m.source.Folder.Names() // the trial of a needed key reports the error
	if m.encrypt {
		names = append(names, m.usual)
	}
	for _, name := range names {
		users[name] = nil
	}
	for _, v := range view.EncryptedVolumes() {
		out.Unreconciled = out.Unreconciled || v.Unreconciled
		for _, name := range append([]string{v.Keys.MasterKey}, v.NextMasterKeys...) {
			users[name] = append(users[name], &v)
		}
	}
	out.Items = make([]openapi.MasterKey, len(users))
	var trying sync.WaitGroup
	for i, name := range slices.Sorted(maps.Keys(users)) {
		trying.Go(func() { out.Items[i] = m.try(ctx, name, users[name]) })
	}
	if trying.Wait(); ctx.Err() == nil {
		m.note(out.Items)
	}
	return out
}

// try unwraps the keys of one volume, because only that shows a wrong key. Without such a volume it wraps.
func (m *masterKeys) try(ctx context.Context, name string, users []*store.Volume) openapi.MasterKey {
	key := openapi.MasterKey{Name: name, Volumes: []string{}}
	for _, v := range users {
		key.Volumes = append(key.Volumes, v.Name)
	}
	var err error
	if i := slices.IndexFunc(users, func(v *store.Volume) bool { return v.Keys.MasterKey == name }); i >= 0 {
		_, err = m.unwrap(ctx, users[i].VolumeID, *users[i].Keys)
	} else {
		_, err = m.wrap(ctx, name, "", nil)
	}
	if err != nil {
		key.Error = err.Error()
	}
	return key
}

func (m *masterKeys) note(keys []openapi.MasterKey) {
	var failing []alarm
	for _, k := range keys {
		switch {
		case k.Error == "":
		case len(k.Volumes) > 0:
			failing = append(failing, newAlarm(openapi.AlarmMasterKey, some(k.Volumes)+" can't be opened: "+k.Error))
		case m.encrypt && k.Name == m.usual:
			failing = append(failing, newAlarm(openapi.AlarmMasterKey, "new volumes can't be encrypted: "+k.Error))
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failing = failing
}

func (m *masterKeys) alarms() []alarm {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.failing
}

func (s manageOps) ListMasterKeys(
	ctx context.Context, _ manageops.ListMasterKeysRequestObject,
) (manageops.ListMasterKeysResponseObject, error) {
	return manageops.ListMasterKeys200JSONResponse(s.masterKeys.list(ctx, s.store.View())), nil
}
