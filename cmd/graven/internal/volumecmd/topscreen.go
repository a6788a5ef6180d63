package volumecmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/volumeorder"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// Control sequences of terminals.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l"
	leaveScreen = "\x1b[?25h\x1b[?1049l"
	cursorHome  = "\x1b[H"
	clearLine   = "\x1b[K"
	clearBelow  = "\x1b[J"
)

// The columns of top by which volumes can't be sorted.
const (
	chartColumn  openapi.VolumeOrder = "recent iops"
	limitsColumn openapi.VolumeOrder = "limits"
)

// readKeys calls quit for q, Ctrl-C or Ctrl-D, also while a request hangs.
func readKeys(from io.Reader, keys chan<- byte, quit func()) {
	defer quit()
	for key := make([]byte, 1); ; {
		if _, err := io.ReadFull(from, key); err != nil || strings.IndexByte("qQ\x03\x04", key[0]) >= 0 {
			return
		}
		select {
		case keys <- key[0]:
		default:
		}
	}
}

// follow redraws the screen after each interval and each key, until ctx ends.
func (t *top) follow(ctx context.Context, out io.Writer, keys <-chan byte, size func() (width, height int)) {
	for ctx.Err() == nil {
		width, height := size()
		lines := t.screen(ctx, width-1, height)
		for i, line := range lines {
			lines[i] = fmt.Sprintf("%.*s", width-1, line) + clearLine
		}
		fmt.Fprint(out, cursorHome+strings.Join(lines, "\r\n")+clearBelow)
		select {
		case key := <-keys:
			t.press(key)
		case <-time.After(t.interval):
		case <-ctx.Done():
		}
	}
}

func (t *top) press(key byte) {
	all := volumeorder.Columns()
	switch i := slices.Index(all, t.by.column); key {
	case '>':
		t.by.column = all[(i+1)%len(all)]
	case '<':
		t.by.column = all[(i+len(all)-1)%len(all)]
	case 'r', 'R':
		t.by.reverse = !t.by.reverse
	}
}

func (t *top) screen(ctx context.Context, width, height int) []string {
	const above = 3 // lines above the first volume
	list, total, err := t.fetch(ctx, min(max(1, height-above), cmp.Or(t.rows, apicall.PageSize)))
	if err != nil {
		return []string{"The list is unavailable; retrying. q quits.", ui.Printable(err.Error())}
	}
	title := fmt.Sprintf("%d of %s, by %s", len(list.volumes), words.Count(uint64(total), "volume"), t.by.column)
	if t.by.reverse {
		title += ", reversed"
	}
	return append([]string{title + "   < > sort   r reverse   q quit", ""}, topLines(list.volumes, t.by.column, width)...)
}

// topLines returns the table. Unless width is 0, it leaves out the least important columns until the rest fits.
func topLines(volumes []openapi.Volume, by openapi.VolumeOrder, width int) []string {
	columns := []openapi.VolumeOrder{
		openapi.OrderName, openapi.OrderHost, openapi.OrderIOPS, openapi.OrderReads, openapi.OrderWrites,
		openapi.OrderBandwidth, openapi.OrderLatency, openapi.OrderThrottled, openapi.OrderStored, chartColumn,
		limitsColumn,
	}
	if !slices.Contains(columns, by) {
		columns = slices.Insert(columns, 1, by)
	}
	lines := alignedLines(volumes, columns)
	for _, spare := range [][]openapi.VolumeOrder{
		{limitsColumn},
		{openapi.OrderHost},
		{openapi.OrderReads, openapi.OrderWrites},
		{openapi.OrderThrottled},
		{chartColumn},
	} {
		if width == 0 || !slices.ContainsFunc(lines, func(l string) bool { return utf8.RuneCountInString(l) > width }) {
			break
		}
		columns = slices.DeleteFunc(columns, func(c openapi.VolumeOrder) bool { return c != by && slices.Contains(spare, c) })
		lines = alignedLines(volumes, columns)
	}
	return lines
}

func alignedLines(volumes []openapi.Volume, columns []openapi.VolumeOrder) []string {
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "VOLUME")
	for _, c := range columns[1:] {
		fmt.Fprint(table, "\t", strings.ToUpper(string(c)))
	}
	for i := range volumes {
		fmt.Fprint(table, "\n", volumes[i].Name)
		for _, c := range columns[1:] {
			fmt.Fprint(table, "\t", cmp.Or(ui.Printable(topCell(&volumes[i], c)), "-"))
		}
	}
	table.Flush()
	return strings.Split(text.String(), "\n")
}

func topCell(v *openapi.Volume, column openapi.VolumeOrder) string {
	switch column {
	case chartColumn:
		row := volumeorder.RowOf(v)
		return chart(append(slices.Clone(v.RecentIops), row.Value(openapi.OrderIOPS)))
	case limitsColumn:
		return limitsText(v.Limits)
	default:
		return cell(v, column)
	}
}

// chart draws values as bars, from zero to the highest value. Only zero gets the lowest bar.
func chart(values []float64) string {
	bars, highest := []rune("▁▂▃▄▅▆▇█"), slices.Max(values)
	if highest <= 0 {
		return ""
	}
	var out strings.Builder
	for _, v := range values {
		out.WriteRune(bars[int(math.Ceil(max(0, v)/highest*float64(len(bars)-1)))])
	}
	return out.String()
}
