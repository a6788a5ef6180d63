// Command pmem measures how a pool appends, scans and opens, with the calls of an agent, but without a network. For
// comparison, the same run measures these, and reports a program that is not installed as missing:
//
//   - libpmem: CRC32C and pmem_memcpy_persist of the same bytes, by a program that `make bench-baseline` builds;
//   - fio: a write and an fdatasync of the same size, with one job for each appender; for many appenders to one log,
//     one write of all their bytes;
//   - crc32c: Go's checksum of the same bytes.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/pmemlog"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

const (
	mediaVolatile = "volatile"
	mediaFile     = "file"
	mediaPMem     = "pmem"
)

func run(ctx context.Context, args []string, out io.Writer) error {
	var o PMemOptions
	f := flag.NewFlagSet("pmem", flag.ExitOnError)
	media := f.String("media", "pmem,volatile,file", "media to measure")
	f.IntVar(&o.Appenders, "appenders", 64, "concurrent appenders to one pool in a file; one alone is also measured")
	ring := f.Int64("ring", 64, "MiB of a replica's ring")
	openRing := f.Int64("open-ring", 1024, "MiB of the ring whose pool is opened")
	f.IntVar(&o.Rounds, "rounds", 3, "how often to repeat all measurements")
	f.DurationVar(&o.Duration, "duration", 500*time.Millisecond, "duration of each measurement")
	f.StringVar(&o.Dir, "dir", "", "folder on the disk to measure (default the system's temporary one)")
	f.StringVar(&o.PMemDir, "pmem-dir", "/dev/shm", "folder on persistent memory, or on other memory")
	f.StringVar((*string)(&o.Durability), "durability", string(pmemlog.DurabilityAuto), "as for graven agent")
	f.StringVar(&o.Baseline, "baseline", "", "folder with pmem_baseline (default the folder of this program)")
	_ = f.Parse(args) // it exits after an error
	o.Media, o.Ring, o.OpenRing = strings.Split(*media, ","), *ring<<20, *openRing<<20
	if slices.ContainsFunc(o.Media,
		func(m string) bool { return m != mediaPMem && m != mediaVolatile && m != mediaFile }) {
		return fmt.Errorf("-media is %q: must be a list of pmem, volatile and file", *media)
	}
	if o.Appenders < 2 || min(*ring, *openRing) < 4 || o.Rounds < 1 || o.Duration < time.Millisecond {
		return errors.New("the least values are -appenders 2, -ring 4, -open-ring 4, -rounds 1 and -duration 1ms")
	}
	r, err := PMem(ctx, o)
	if err != nil {
		return err
	}
	return show(out, r)
}

func show(out io.Writer, r *PMemResult) error {
	t := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "%s rings; %d CPUs; medians of %d rounds of %v s\n", words.Size(r.Ring), r.CPUs, r.Rounds, r.Seconds)
	notes := r.Notes
	for _, i := range r.Items {
		if i.Missing != "" && !slices.Contains(notes, i.Missing) {
			notes = append(notes, i.Missing)
		}
	}
	for _, note := range notes {
		fmt.Fprintln(t, "note:", note)
	}
	fmt.Fprintln(t, "\nMEDIA\tWHAT\tSIZE\tBY\t\tOPS/S\tTIME/OP\tBYTES/S")
	for _, i := range r.Items {
		row := fmt.Sprintf("%s\t%s\t%s\t%d\t", i.Media, i.What, words.Size(i.Size), i.Appenders)
		figure := func(name string, f *PMemFigure) {
			if f != nil {
				took := time.Duration(f.Time * float64(time.Second))
				fmt.Fprintf(t, "%s%s\t%.0f\t%v\t%s\n", row, name, f.Rate, took, words.Size(int64(f.Bytes)))
			}
		}
		figure(subjectGraven, i.Graven)
		figure(i.Beside, i.Baseline)
		if by := i.Ratio; by != nil {
			fmt.Fprintf(t, "%sgraven/%s\t%.2fx\t%.2fx\t%.2fx\n", row, i.Beside, by.Rate, by.Time, by.Bytes)
		}
		if i.Scale > 0 {
			fmt.Fprintf(t, "%smany/one\t%.2fx\t\t\n", row, i.Scale)
		}
	}
	return t.Flush()
}
