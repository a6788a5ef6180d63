package volumeorder

import (
	"cmp"
	"slices"
	"strings"

	"github.com/gravenio/graven/openapi"
)

// Row has the columns of a volume.
type Row struct {
	Name, Host         string
	State              openapi.VolumeState
	Severity           openapi.Severity // of its worst alarm, or ""
	Size, Used, Stored int64
	Guest              *openapi.GuestRates // nil without requests
}

// RowOf returns the columns of a volume.
func RowOf(v *openapi.Volume) Row {
	report := cmp.Or(v.Report, &openapi.VolumeReport{})
	return Row{
		Name: v.Name, Host: v.Host, State: v.State, Severity: openapi.Severity(v.Severity),
		Size: v.SizeBytes, Used: report.UsedBytes, Stored: report.StoredBytes, Guest: v.Guest,
	}
}

// Columns returns all orders.
func Columns() []openapi.VolumeOrder {
	return []openapi.VolumeOrder{
		openapi.OrderName, openapi.OrderHealth, openapi.OrderHost, openapi.OrderSize, openapi.OrderUsed,
		openapi.OrderStored, openapi.OrderIOPS, openapi.OrderReads, openapi.OrderWrites, openapi.OrderBandwidth,
		openapi.OrderLatency, openapi.OrderThrottled,
	}
}

// By returns the comparison for a column. Numbers descend, and equal volumes are ordered by name.
func By(column openapi.VolumeOrder, reverse bool) func(a, b Row) int {
	return func(a, b Row) int {
		if reverse {
			a, b = b, a
		}
		order := cmp.Compare(b.Value(column), a.Value(column))
		if column == openapi.OrderHost {
			order = cmp.Or(order, strings.Compare(a.Host, b.Host))
		}
		if column == openapi.OrderIOPS || column == openapi.OrderBandwidth { // a guest that only waits is not idle
			order = cmp.Or(order, cmp.Compare(b.Value(openapi.OrderThrottled), a.Value(openapi.OrderThrottled)))
		}
		return cmp.Or(order, strings.Compare(a.Name, b.Name))
	}
}

// Value returns the number in a column: bytes, seconds, a rate or a rank.
func (r *Row) Value(column openapi.VolumeOrder) float64 {
	var g openapi.GuestRates
	if r.Guest != nil {
		g = *r.Guest
	}
	switch iops := g.ReadsPerSecond + g.WritesPerSecond; column {
	case openapi.OrderHealth:
		severities := []openapi.Severity{openapi.SeverityInfo, openapi.SeverityWarning, openapi.SeverityCritical}
		states := []openapi.VolumeState{openapi.VolumeIdle, openapi.VolumeServed, openapi.VolumeDeleting}
		return float64(slices.Index(severities, r.Severity)*len(states) + slices.Index(states, r.State))
	case openapi.OrderHost: // volumes without a host come last
		return float64(min(1, len(r.Host)))
	case openapi.OrderSize:
		return float64(r.Size)
	case openapi.OrderUsed:
		return float64(r.Used)
	case openapi.OrderStored:
		return float64(r.Stored)
	case openapi.OrderIOPS:
		return iops
	case openapi.OrderReads:
		return g.ReadsPerSecond
	case openapi.OrderWrites:
		return g.WritesPerSecond
	case openapi.OrderBandwidth:
		return g.ReadBytesPerSecond + g.WrittenBytesPerSecond
	case openapi.OrderLatency:
		return (g.ReadsPerSecond*g.ReadSeconds + g.WritesPerSecond*g.WriteSeconds) / cmp.Or(iops, 1)
	case openapi.OrderThrottled:
		return g.ThrottledRatio
	default:
		return 0
	}
}
