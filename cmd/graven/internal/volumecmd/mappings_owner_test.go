package volumecmd

import (
	"log/slog"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/testcluster"
	"github.com/gravenio/graven/volume/manage"
)

// Nothing checks the rights of a mapped host, so they may not end, even while the volume has no gateway.
func TestMappedVolumeKeepsItsOwnerBetweenGateways(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("runs a cluster of its own")
	}
	c := testcluster.WithTenants(t, slog.New(slog.DiscardHandler), "ann", "bob")
	s := &site{entrances: &entrances{Cluster: c, t: t}}
	s.m, s.api = s.as("admin")
	ann, _ := s.as("ann")
	s.ok(ann.Create(t.Context(), "v", manage.CreateOptions{Size: 16 << 20, LogCapacity: 64 << 20}))
	await.NoError(t, func() error {
		_, err := ann.Map(t.Context(), "v", "h7", openapi.MapRequest{HostNqn: nqnOf("h7")})
		return err
	})
	v := s.find("v")
	giveToBob := func() error {
		change := openapi.SetLogOwnerRequest{Owner: "bob"}
		_, err := apicall.Checked(s.api.SetLogOwnerWithResponse(t.Context(), v.Log.LogID, nil, change))
		return err
	}

	s.EndGateway(v.VolumeID)
	await.Until(t, "the next gateway", func() bool {
		if giveToBob() == nil {
			t.Fatal("the volume has a new owner, and is still mapped to the former owner's host")
		}
		return s.find("v").Log.Epoch > v.Log.Epoch
	})
	s.ok(ann.Unmap(t.Context(), "v", "h7"))
	s.ok(ann.Unpublish(t.Context(), "v", manage.UnpublishOptions{}))
	await.NoError(t, giveToBob)
}
