package backups

import (
	"bytes"
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

func TestUploadMustFitOnDisks(t *testing.T) {
	e2e.Long(t)
	s := e2e.NewSite(t, e2e.LongLease, 0)
	for _, id := range []string{"d1", "d2"} {
		folder := filepath.Join(s.Dir(), id, "store")
		a, err := s.AddAgent(id, 128<<20, true, "--store-dir", folder, "--store-size", "160MiB", "--store-listen", "127.0.0.1:0")
		s.OK(err)
		s.OK(a.Start())
	}
	s.Until("the disks are known", func() bool {
		all := s.Show().Daemons()
		return len(all) == 2 && all[0].Store != nil && all[1].Store != nil
	})
	m, old := &e2e.Imports{Dev: &e2e.Dev{T: t, API: s.API}, T: t, Dir: t.TempDir()}, e2e.RandomBytes(1, 40<<20)
	m.Must("create v1 --store cluster:// --from " + m.File("raw", old))
	volumes, image := apiclient.NewVolumes(s.Show().Client().API(), nil), e2e.RandomBytes(2, 200<<20)
	for _, length := range []int{len(image), 0} {
		_, err := volumes.Upload(t.Context(), "v1", bytes.NewReader(image), apiclient.UploadOptions{Replace: true, Length: int64(length)})
		if !openapi.IsProblem(err, openapi.ProblemStoreFull) {
			t.Errorf("with the length %d: %v", length, err)
		}
		m.Has("v1", old)
	}
}
