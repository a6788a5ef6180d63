package server

import (
	"net/http"
	"net/http/httptest"
	"testing"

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
	m, err := newMasterKeys(KeyOptions{Transit: sealed.URL})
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
