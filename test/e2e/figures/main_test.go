package figures

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
)

const (
	mib    = 1 << 20
	rounds = 3
	// patience is the limit for a load or a rebuild.
	patience = 10 * time.Minute
)

var wanted = flag.Bool("figures", false, "run the benchmarks of docs/reference/benchmarks.md")

func TestMain(m *testing.M) { e2e.Main(m, nil) }

// report collects the samples of a benchmark's figures.
type report struct {
	names   []string
	samples map[string][]float64
}

// begin returns a report that is printed when the benchmark has passed.
func begin(b *testing.B) *report {
	b.Helper()
	if !*wanted {
		b.Skip("needs -figures")
	}
	disk.Tool(b, "fio")
	r := &report{samples: map[string][]float64{}}
	b.Cleanup(func() {
		if !b.Failed() {
			r.print()
		}
	})
	return r
}

// print does not use b.Log, which keeps only ten lines.
func (r *report) print() {
	for _, name := range r.names {
		s := slices.Sorted(slices.Values(r.samples[name]))
		fmt.Printf("%-70s %9.2f", name, (s[(len(s)-1)/2]+s[len(s)/2])/2)
		if len(s) > 1 {
			fmt.Printf("  (%.2f to %.2f)", s[0], s[len(s)-1])
		}
		fmt.Println()
	}
}

func (r *report) add(name string, value float64) {
	if r.samples[name] == nil {
		r.names = append(r.names, name)
	}
	r.samples[name] = append(r.samples[name], value)
}

func (r *report) time(name string, f func()) {
	begun := time.Now()
	f()
	r.add(name+", s", time.Since(begun).Seconds())
}

func (r *report) tails(name string, l load) {
	r.add(name+": p99 of reads, ms", l.Read.p99())
	r.add(name+": p99 of writes, ms", l.Write.p99())
}

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// finish waits for a process that has to succeed, and returns its output.
func finish(b *testing.B, p *e2e.Process) string {
	b.Helper()
	if status := p.ExitWithin(b, patience); status != 0 {
		b.Fatalf("%s: exit status %d\n%s%s", p.Name, status, p.Stdout(), p.Stderr())
	}
	return p.Stdout()
}
