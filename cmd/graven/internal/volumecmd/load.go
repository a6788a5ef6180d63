package volumecmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/volumes/volumeorder"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// order has the flags --sort and --reverse.
type order struct {
	column  openapi.VolumeOrder
	reverse bool
}

func (o *order) register(f *pflag.FlagSet, usual openapi.VolumeOrder) {
	columns := strings.ReplaceAll(strings.Trim(fmt.Sprint(volumeorder.Columns()), "[]"), " ", ", ")
	f.StringVar((*string)(&o.column), "sort", string(usual), "`COLUMN` to sort by, the largest number first: "+columns)
	f.BoolVarP(&o.reverse, "reverse", "r", false, "reverse the order")
}

// check also accepts the headings of the tables.
func (o *order) check() error {
	switch o.column = openapi.VolumeOrder(strings.ToLower(strings.TrimSpace(string(o.column)))); o.column {
	case "volume", "":
		o.column = openapi.OrderName
	case "state":
		o.column = openapi.OrderHealth
	case "gateway":
		o.column = openapi.OrderHost
	case "throughput":
		o.column = openapi.OrderBandwidth
	}
	return ui.OneOf("sort", string(o.column), volumeorder.Columns()...)
}

// cell returns a volume's value in a column; "" if it has none.
func cell(v *openapi.Volume, column openapi.VolumeOrder) string {
	row := volumeorder.RowOf(v)
	switch value := row.Value(column); {
	case column == openapi.OrderName:
		return v.Name
	case column == openapi.OrderHost:
		return ui.Printable(v.Host)
	case column == openapi.OrderHealth:
		return cmp.Or(v.Severity, "ok")
	case value == 0:
		return ""
	case column == openapi.OrderSize, column == openapi.OrderUsed, column == openapi.OrderStored:
		return words.Size(int64(value))
	case column == openapi.OrderBandwidth:
		return words.Size(int64(value)) + "/s"
	case column == openapi.OrderLatency:
		return ui.SecondsText(value)
	case column == openapi.OrderThrottled:
		return fmt.Sprintf("%.0f%%", 100*value)
	default:
		return rateText(value)
	}
}

func rateText(perSecond float64) string {
	if perSecond < 10 {
		return fmt.Sprintf("%.2g", perSecond)
	}
	return fmt.Sprintf("%.0f", perSecond)
}

func limitsText(l openapi.VolumeLimits) string {
	text := words.Limits(l.IOPS, l.BytesPerSecond, l.BurstSeconds)
	if l.Locked {
		text += " (locked)"
	}
	return text
}

// loadRows adds a volume's limits and the requests of its guest.
func loadRows(t *ui.Table, v *openapi.Volume) {
	if v.Limits != (openapi.VolumeLimits{}) {
		t.Row("limits", limitsText(v.Limits))
	}
	protectionRows(t, v.Protection)
	g := v.Guest
	if g == nil {
		return
	}
	row := func(name string, requests, bytes, seconds float64) {
		if requests > 0 {
			t.Row(name, fmt.Sprintf("%s/s, %s/s, %s each",
				rateText(requests), words.Size(int64(bytes)), ui.SecondsText(seconds)))
		}
	}
	row("reads", g.ReadsPerSecond, g.ReadBytesPerSecond, g.ReadSeconds)
	row("writes", g.WritesPerSecond, g.WrittenBytesPerSecond, g.WriteSeconds)
	if g.ThrottledRatio > 0 {
		t.Row("throttled", cell(v, openapi.OrderThrottled)+" of the time")
	}
}
