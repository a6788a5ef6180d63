package volumes

import (
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/volume/format"
)

// The control plane may not import the data plane's formats, so it has the limit once more.
func TestLargestDisk(t *testing.T) {
	t.Parallel()
	doc, err := openapi3.NewLoader().LoadFromData(openapi.Document())
	if err != nil {
		t.Fatal(err)
	}
	for where, most := range map[string]int64{"the contract": int64(*doc.Components.Schemas["VolumeSize"].Value.Max), "package store": store.MaxVolumeBytes} {
		if most != format.MaxSize {
			t.Errorf("%s allows disks of %d bytes, the format of %d", where, most, int64(format.MaxSize))
		}
	}
}
