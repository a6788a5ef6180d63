package manage

import (
	"context"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
)

// MapResult says how a host connects to a mapped volume.
type MapResult struct {
	Result
	Mapping openapi.Mapping // with its key
}

// Map publishes a volume, and gives it to a host by NVMe/TCP. It returns when the host can connect. A repetition
// returns the same mapping.
func (m *Manager) Map(ctx context.Context, name, host string, r openapi.MapRequest) (_ *MapResult, err error) {
	defer classify(ctx, &err)
	c := m.begin()
	v, err := c.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	for {
		mapping, err := apicall.Answer[openapi.Mapping](
			c.API.MapVolumeWithResponse(gateway.Patient(ctx), v.VolumeID, host, r))
		if err == nil {
			return &MapResult{resultOf(c, &v), mapping}, nil
		}
		if !c.WaitsForGateway(ctx, err) {
			return nil, gateway.HintAtPublication(err, v.Name)
		}
	}
}

// Unmap ends a host's mapping. When it returns, no command of that host takes effect any more. It is no error if the
// volume is not mapped to the host. The volume stays published.
func (m *Manager) Unmap(ctx context.Context, name, host string) (_ *Result, err error) {
	defer classify(ctx, &err)
	c := m.begin()
	v, err := c.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	for {
		_, err := apicall.Checked(
			c.API.UnmapVolumeWithResponse(gateway.Patient(ctx), v.VolumeID, host))
		if err == nil {
			return new(resultOf(c, &v)), nil
		}
		if !c.WaitsForGateway(ctx, err) {
			return nil, gateway.HintAtPublication(err, v.Name)
		}
	}
}
