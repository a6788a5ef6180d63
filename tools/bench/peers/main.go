// Command peers measures replicated writes of Graven beside those of NATS JetStream, etcd and a bare exchange in C: the same
// blocks, three processes each, on this machine, in turns. `make bench-peers` runs it.
//
// It is a module of its own, so that nobody else needs the peers' code.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"
)

// blockSize is the payload of a write, in bytes.
const blockSize = 4096

// peer is a system that is measured.
type peer struct {
	name      string
	guarantee string // what a write has survived when it is acknowledged
	// measure starts the peer's processes with an empty folder, measures each depth, and ends them.
	measure func(ctx context.Context, dir string, depths []int, d time.Duration) ([]figures, error)
}

// figures are one measurement.
type figures struct {
	Rate float64 `json:"ops_per_second"`
	P50  float64 `json:"p50_us"`
	P99  float64 `json:"p99_us"`
	CPU  float64 `json:"cpu_us_per_op"` // of all its processes
}

func main() {
	if len(os.Args) > 1 && servers[os.Args[1]] != nil {
		if err := servers[os.Args[1]](os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, "error:", err)
			os.Exit(1)
		}
		return
	}
	graven := flag.String("graven", "bin/graven", "the program to measure")
	exchange := flag.String("exchange", "bin/exchange", "the bare exchange, from tools/bench/exchange.c")
	rounds := flag.Int("rounds", 3, "how often everything is measured")
	duration := flag.Duration("duration", 2*time.Second, "of each measurement")
	dir := flag.String("dir", "", "folder on the disk to measure (default the system's for temporary files)")
	asJSON := flag.Bool("json", false, "print JSON")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	b := &bench{
		peers: []peer{
			bareExchange(*exchange), gravenOn(*graven, "volatile"), gravenOn(*graven, "file"), jetStream(false), jetStream(true), etcd(),
		},
		depths: []int{1, 64}, duration: *duration, dir: *dir, results: map[string]*result{},
	}
	if err := b.run(ctx, *rounds); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
	if *asJSON {
		_ = json.NewEncoder(os.Stdout).Encode(b.results) // a closed pipe
		return
	}
	b.print()
}

// servers are the commands of child processes.
var servers = map[string]func(args []string) error{"serve-nats": serveNATS, "serve-etcd": serveEtcd} // read-only

type bench struct {
	peers    []peer
	depths   []int
	duration time.Duration
	dir      string
	results  map[string]*result // by the peer's name
}

// result has a peer's figures, by depth and round, or why there are none.
type result struct {
	Guarantee string            `json:"guarantee"`
	Rounds    map[int][]figures `json:"rounds"`
	LeftOut   string            `json:"left_out,omitempty"`
}

func (b *bench) run(ctx context.Context, rounds int) error {
	for _, p := range b.peers {
		b.results[p.name] = &result{Guarantee: p.guarantee, Rounds: map[int][]figures{}}
	}
	for round := range rounds {
		for i := range b.peers {
			p := b.peers[(i+round)%len(b.peers)] // nobody is always after the same one
			r := b.results[p.name]
			if r.LeftOut != "" {
				continue
			}
			fmt.Fprintf(os.Stderr, "round %d of %d: %s\n", round+1, rounds, p.name)
			fs, err := b.one(ctx, p)
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			if err != nil {
				r.LeftOut = strings.ReplaceAll(err.Error(), "\n", " ")
				continue
			}
			for i, d := range b.depths {
				r.Rounds[d] = append(r.Rounds[d], fs[i])
			}
		}
	}
	return nil
}

func (b *bench) one(ctx context.Context, p peer) ([]figures, error) {
	dir, err := os.MkdirTemp(b.dir, "graven-peers-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }() // in the folder for temporary files
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	return p.measure(ctx, filepath.Clean(dir), b.depths, b.duration)
}

func (b *bench) print() {
	fmt.Printf("writes of %d bytes, three processes each, two must have it; medians; %d CPUs\n\n", blockSize, runtime.NumCPU())
	t := tabwriter.NewWriter(os.Stdout, 0, 8, 2, ' ', 0)
	fmt.Fprint(t, "SYSTEM\tACKNOWLEDGED WHEN")
	for _, d := range b.depths {
		fmt.Fprintf(t, "\tOPS/S (%d)\tP50\tP99\tCPU/OP", d)
	}
	fmt.Fprintln(t)
	var notes []string
	for _, p := range b.peers {
		r := b.results[p.name]
		if r.LeftOut != "" {
			notes = append(notes, fmt.Sprintf("%s is left out: %s", p.name, r.LeftOut))
			continue
		}
		fmt.Fprintf(t, "%s\t%s", p.name, p.guarantee)
		for _, d := range b.depths {
			m := median(r.Rounds[d])
			fmt.Fprintf(t, "\t%.0f\t%s\t%s\t%s", m.Rate, micros(m.P50), micros(m.P99), micros(m.CPU))
			if apart := spread(r.Rounds[d]); apart > 1.0/3 {
				notes = append(notes, fmt.Sprintf("the rounds of %s at %d differ by %.0f%%: this machine is too noisy for exact figures", p.name, d, 100*apart))
			}
		}
		fmt.Fprintln(t)
	}
	_ = t.Flush() // a closed pipe
	for _, n := range notes {
		fmt.Println("\nnote: " + n)
	}
}

func micros(us float64) string {
	if us >= 1000 {
		return fmt.Sprintf("%.2f ms", us/1000)
	}
	return fmt.Sprintf("%.0f µs", us)
}

func median(rounds []figures) figures {
	of := func(get func(figures) float64) float64 {
		values := make([]float64, len(rounds))
		for i, r := range rounds {
			values[i] = get(r)
		}
		slices.Sort(values)
		return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
	}
	return figures{
		Rate: of(func(f figures) float64 { return f.Rate }), P50: of(func(f figures) float64 { return f.P50 }),
		P99: of(func(f figures) float64 { return f.P99 }), CPU: of(func(f figures) float64 { return f.CPU }),
	}
}

// spread is how far the rounds' medians are apart, as a share of their median.
func spread(rounds []figures) float64 {
	least, most := rounds[0].P50, rounds[0].P50
	for _, r := range rounds {
		least, most = min(least, r.P50), max(most, r.P50)
	}
	return (most - least) / median(rounds).P50
}
