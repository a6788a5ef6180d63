package volumecmd

import (
	"fmt"
	"sync"
	"testing"

	"github.com/gravenio/graven/openapi"
)

// `nvme connect-all` takes one key, and would leave the other volumes out.
func TestVolumesThatAreMappedAtOnceShareAKey(t *testing.T) {
	s := newMappedSite(t)
	s.run("volume create w --size 16MiB --capacity 64MiB")
	volumes := []string{"v", "w"}
	for _, name := range volumes {
		s.run("volume publish " + name + " --shared")
	}
	for round := range 10 {
		host, keys := fmt.Sprint("h", round), make([]string, len(volumes))
		var all sync.WaitGroup
		for i, name := range volumes {
			all.Go(func() {
				r, err := s.m.Map(t.Context(), name, host, openapi.MapRequest{HostNqn: nqnOf(host)})
				if err != nil {
					t.Error(err)
					return
				}
				keys[i] = r.Mapping.Key
			})
		}
		all.Wait()
		if keys[0] != keys[1] {
			t.Fatalf("host %s has two keys", host)
		}
	}
}

// Two cloned machines would share a key, and discovery would show each the volumes of both.
func TestOneNQNHasOneHostName(t *testing.T) {
	s := newMappedSite(t)
	s.run("volume create w --size 16MiB --capacity 64MiB")
	s.mapTo("v", "h7", "")
	for _, flags := range []string{"", " --no-key"} {
		s.fails("volume map w h8 --host-nqn "+nqnOf("h7")+flags, "host h7 has that NQN")
	}
	s.mapTo("w", "h7", "")
}

func TestOneNQNGetsOneHostNameAlsoAtOnce(t *testing.T) {
	s := newMappedSite(t)
	s.run("volume create w --size 16MiB --capacity 64MiB")
	volumes := []string{"v", "w"}
	for _, name := range volumes {
		s.run("volume publish " + name + " --shared")
	}
	for round := range 10 {
		request, errs := openapi.MapRequest{HostNqn: nqnOf(fmt.Sprint("h", round)), NoKey: true}, make([]error, 2)
		var all sync.WaitGroup
		for i, name := range volumes {
			all.Go(func() { _, errs[i] = s.m.Map(t.Context(), name, fmt.Sprint(name, round), request) })
		}
		all.Wait()
		if (errs[0] == nil) == (errs[1] == nil) {
			t.Fatalf("round %d: got the errors %v, want one refusal", round, errs)
		}
	}
}
