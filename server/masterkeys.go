package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/volumes/datakeys"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// probeKeysEvery is the time between two trials of the master keys that volumes need.
const probeKeysEvery = 15 * time.Second

// tokenWarning is how long before its end a token of the key service raises an alarm, at most.
const tokenWarning = 7 * 24 * time.Hour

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
	_, err := newMasterKeys(o, nil)
	return err
}

// masterKeys has a server's master keys, and knows which of them fail.
type masterKeys struct {
	source  masterkey.Source
	usual   string // see KeyOptions.Default
	encrypt bool
	volumes func() []store.Volume // the encrypted ones

	mu      sync.Mutex
	failing []alarm
}

func newMasterKeys(o KeyOptions, volumes func() []store.Volume) (m *masterKeys, err error) {
	m = &masterKeys{usual: cmp.Or(o.Default, masterkey.DefaultName), encrypt: o.Encrypt, volumes: volumes}
	if m.source.Folder = masterkey.Folder(o.Folder); o.Transit != "" {
		m.source.Transit, err = masterkey.NewTransit(o.Transit, o.TransitTokenFile, o.TransitCA)
	}
	return m, cmp.Or(err, masterkey.CheckName(m.usual))
}

func (m *masterKeys) wrap(ctx context.Context, name, volumeID string, dataKeys []byte) (*store.VolumeKeys, error) {
	if err := m.checkSame(ctx, name); err != nil {
		return nil, err
	}
	sealed, err := m.source.Wrap(ctx, name, volumeID, dataKeys)
	return &store.VolumeKeys{Digest: datakeys.Digest(dataKeys), MasterKey: name, Sealed: sealed}, err
}

// checkSame fails if a master key has volumes, and opens none of them. This server then has another key of that name,
// and whatever it wraps is lost when the right key is put back.
func (m *masterKeys) checkSame(ctx context.Context, name string) (err error) {
	for _, v := range m.volumes() {
		if v.Keys.MasterKey != name {
			continue
		}
		if _, err = m.unwrap(ctx, v.VolumeID, *v.Keys); !errors.Is(err, masterkey.ErrUnusable) {
			return err
		}
	}
	if err != nil {
		return fmt.Errorf("this API server can't open the volumes that have master key %s already: %w", name, err)
	}
	return nil
}

func (m *masterKeys) unwrap(ctx context.Context, volumeID string, k store.VolumeKeys) ([]byte, error) {
	return m.source.Unwrap(ctx, k.MasterKey, volumeID, k.Sealed)
}

// run keeps the alarms current until ctx ends.
func (m *masterKeys) run(ctx context.Context) {
	for wait.Sleep(ctx, probeKeysEvery) == nil {
		m.list(ctx)
	}
}

// list tries each key, and updates the alarms.
func (m *masterKeys) list(ctx context.Context) openapi.MasterKeyList {
	out := openapi.MasterKeyList{DefaultMasterKey: m.usual, Encrypts: m.encrypt}
	users := map[string][]*store.Volume{}
	names, _ := m.source.Folder.Names() // the trial of a needed key reports the error
	if m.encrypt {
		names = append(names, m.usual)
	}
	for _, name := range names {
		users[name] = nil
	}
	for _, v := range m.volumes() {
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
	expiring := m.tryToken(ctx, append(slices.Collect(maps.Keys(users)), m.usual))
	trying.Wait()
	if ctx.Err() == nil {
		m.note(out.Items, expiring...)
	}
	return out
}

// tryToken returns an alarm if some of these keys need a token that expires soon. An agent of the key service renews
// or replaces a token before the last quarter of its lifetime.
func (m *masterKeys) tryToken(ctx context.Context, names []string) []alarm {
	if m.source.Transit == nil || !slices.ContainsFunc(names, isInService) {
		return nil
	}
	left, lifetime := m.source.Transit.TokenLife(ctx)
	if left <= 0 || left >= min(lifetime/4, tokenWarning) {
		return nil
	}
	end := time.Now().Add(left).UTC().Format("2006-01-02 15:04 MST")
	return []alarm{newAlarm(openapi.AlarmKeyToken,
		"this API server's token for the key service expires at "+end+"; then its encrypted volumes can't be opened")}
}

func isInService(name string) bool { return strings.HasPrefix(name, masterkey.TransitPrefix) }

// try unwraps the volumes' keys, because only that shows a wrong key. In a key service, one volume stands for all that
// have the same version of the key. Without a volume, try wraps.
func (m *masterKeys) try(ctx context.Context, name string, users []*store.Volume) openapi.MasterKey {
	key := openapi.MasterKey{Name: name, Volumes: []string{}}
	var shut []string
	var first, down error
	tried := map[string]error{}
	for _, v := range users {
		addVolume(&key, v)
		if v.Keys.MasterKey != name {
			continue
		}
		trial := v.VolumeID
		if isInService(name) {
			trial = masterkey.VersionOf(v.Keys.Sealed)
		}
		if _, ok := tried[trial]; !ok && down == nil { // each further request would wait for its timeout
			_, tried[trial] = m.unwrap(ctx, v.VolumeID, *v.Keys)
		}
		err := cmp.Or(tried[trial], down)
		if errors.Is(err, masterkey.ErrUnavailable) {
			down = err
		}
		if err != nil {
			first, shut = cmp.Or(first, err), append(shut, v.Name)
		}
	}
	if len(tried) == 0 {
		_, first = m.source.Wrap(ctx, name, "", nil)
		shut = key.Volumes
	}
	switch {
	case first == nil:
	case len(shut) > 0:
		key.Error = some(shut) + " can't be opened: " + first.Error()
	default:
		key.Error = first.Error()
	}
	return key
}

func addVolume(key *openapi.MasterKey, v *store.Volume) {
	key.Volumes = append(key.Volumes, v.Name)
	switch {
	case v.PartlyPlain == nil:
		key.UnexaminedVolumes = append(key.UnexaminedVolumes, v.Name)
	case *v.PartlyPlain:
		key.PartlyPlainVolumes = append(key.PartlyPlainVolumes, v.Name)
	}
}

// note replaces the alarms by those of these keys, and some more.
func (m *masterKeys) note(keys []openapi.MasterKey, failing ...alarm) {
	for _, k := range keys {
		a := newAlarm(openapi.AlarmMasterKey, k.Error)
		switch a.subject = k.Name; {
		case k.Error == "":
		case len(k.Volumes) > 0:
			failing = append(failing, a)
		case m.encrypt && k.Name == m.usual:
			a.Detail = "new volumes can't be encrypted: " + k.Error
			failing = append(failing, a)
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

// ListMasterKeys implements api.StrictServerInterface.
func (s *Server) ListMasterKeys(
	ctx context.Context, _ api.ListMasterKeysRequestObject,
) (api.ListMasterKeysResponseObject, error) {
	return api.ListMasterKeys200JSONResponse(s.masterKeys.list(ctx)), nil
}
