package apicall

import (
	"context"

	"github.com/gravenio/graven/openapi"
)

type watermarkKey struct{}

// WithWatermark lets the work that an agent starts ask for that agent's present revision watermark.
func WithWatermark(ctx context.Context, highest func() openapi.EtcdMark) context.Context {
	return context.WithValue(ctx, watermarkKey{}, highest)
}

// WatermarkIn returns the zero value outside an agent's work.
func WatermarkIn(ctx context.Context) (m openapi.EtcdMark) {
	if highest, ok := ctx.Value(watermarkKey{}).(func() openapi.EtcdMark); ok {
		m = highest()
	}
	return m
}
