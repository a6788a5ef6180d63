package server

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

func TestKeysTravelOnlyOverTLSOrLoopback(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		url, from string
		want      int
	}{
		{"http://api", "192.0.2.1:1", http.StatusForbidden},
		{"https://api", "192.0.2.1:1", http.StatusOK},
		{"http://api", "[::1]:1", http.StatusOK},
		{"http://localhost", "", http.StatusForbidden},
	} {
		s, w, r := &Server{}, httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, c.url, nil)
		r.RemoteAddr = c.from
		if s.identify(s.confidential(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(w, r); w.Code != c.want {
			t.Errorf("%+v: %d", c, w.Code)
		}
	}
}

func TestSealedKeyServiceRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	sealed := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"errors": ["Vault is sealed"]}`, http.StatusServiceUnavailable)
	}))
	defer sealed.Close()
	m, err := newMasterKeys(KeyOptions{Transit: sealed.URL}, nil)
	if err != nil {
		t.Fatal(err)
	}
	v := &store.Volume{Name: "v1", Keys: &store.VolumeKeys{MasterKey: "transit:a"}}
	m.note([]openapi.MasterKey{m.try(t.Context(), "transit:a", []*store.Volume{v}), m.try(t.Context(), "unused", nil)})
	_, err = m.unwrap(t.Context(), "", *v.Keys)
	if a := m.alarms(); len(a) != 1 || a[0].Kind != openapi.AlarmMasterKey ||
		typeOf(err) != openapi.ProblemKeyUnavailable {
		t.Errorf("%+v, %v", a, err)
	}
}

func TestWrongKeyFileWrapsNothing(t *testing.T) {
	t.Parallel()
	ctx, volumes := t.Context(), []store.Volume(nil)
	newServer := func() *masterKeys {
		m, err := newMasterKeys(KeyOptions{Folder: t.TempDir()}, func() []store.Volume { return volumes })
		if err := errors.Join(err, m.source.Folder.Add("k", masterkey.New())); err != nil {
			t.Fatal(err)
		}
		return m
	}
	right, wrong := newServer(), newServer()
	first, _ := right.wrap(ctx, "k", "1", nil)
	stray, _ := wrong.wrap(ctx, "k", "2", nil)
	volumes = []store.Volume{{VolumeID: "1", Name: "first", Keys: first}}
	if _, err := wrong.wrap(ctx, "k", "3", nil); !errors.Is(err, masterkey.ErrUnusable) {
		t.Errorf("a server with another key of that name: %v", err)
	}
	volumes = append(volumes, store.Volume{VolumeID: "2", Name: "stray", Keys: stray})
	if key := right.list(ctx).Items[0]; !strings.Contains(key.Error, "stray") || len(right.alarms()) != 1 {
		t.Errorf("the volume that can't be opened is not reported: %+v", key)
	}
	slices.Reverse(volumes)
	if _, err := right.wrap(ctx, "k", "3", nil); err != nil {
		t.Errorf("one volume's damaged keys stop new volumes: %v", err)
	}
}
