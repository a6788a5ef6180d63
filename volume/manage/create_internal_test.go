package manage

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
)

func TestRestoreSaysWhyItDoesNotCompress(t *testing.T) {
	t.Parallel()
	for why, keys := range map[string]*openapi.WrappedKeys{"is encrypted": {}, "this cluster lacks": nil} {
		c := &gateway.Cluster{Feedback: &feedback.Sink{}}
		v := &openapi.Volume{Name: "v1", Stores: []openapi.VolumeStore{{}}, Encryption: keys}
		warnUnmet(c, v, &spec.Spec{Compress: new(true)})
		if all := c.Feedback.Warnings(); len(all) != 1 || !strings.Contains(all[0], why) {
			t.Errorf("the warnings are %q, want one with %q", all, why)
		}
	}
}
