package clusters

import (
	"flag"
	"testing"
	"time"

	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/soak"
	"github.com/gravenio/graven/test/testseed"
)

var (
	soakFor  = flag.Duration("soak", 10*time.Second, "how long TestSoak works; `make soak` takes SOAKTIME")
	soakSeed = flag.Uint64("soakseed", 0, "seed of TestSoak; 0 for the usual one")
)

// Many clients work on a cluster whose servers, agents and etcd members are
// killed, hung and stopped. Then everything is compared, exactly.
func TestSoak(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes most of a minute")
	}
	e2e.InstallEtcd(t)
	seed := *soakSeed
	if seed == 0 {
		seed = testseed.New(t)
	}
	t.Logf("seed %d", seed)
	report, err := soak.Run(t.Context(), soak.Options{
		Dir: t.ArtifactDir(), For: *soakFor, Seed: seed, Logf: t.Logf,
	})
	t.Log(report)
	if err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	if len(report.Differences) > 0 {
		t.Errorf("seed %d: %d differences", seed, len(report.Differences))
	}
}
