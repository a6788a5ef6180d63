package benchcmd

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/bench"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/format"
)

// maxVolumeRing is the largest log of `graven bench volume`.
const maxVolumeRing = 64 << 30

func newBenchVolume(a *ui.App) *cobra.Command {
	o := bench.VolumeOptions{Size: 1 << 30, Ring: 256 << 20}
	cmd := &cobra.Command{
		Use:   "volume",
		Short: "Measure a block volume, its log alone, and a plain disk",
		Long: `Measure random requests of 4 KiB and sequential ones of 1 MiB to a block volume.
The command starts a cluster and a gateway, and removes them afterwards. Clients
are fio and ` + "`qemu-img bench`" + `. For comparison, each round also measures:

  log          appends to a bare log in the same cluster
  nbdkit null  a disk that does nothing, for the cost of NBD
  nbdkit file  a file on the same disk; each write is synced, and not replicated
  objects      objects of 8 MiB that are written to the same disk

Reads find the disk in the page cache; uncached and sequential reads don't.
Sustained writes fill the volume's log several times. After them the gateway is
killed, and the next one opens the volume. CPU is that of the servers. A ratio
is the median over the rounds, and stands beside its aim.

The programs fio, nbdkit and qemu-img must be installed.`,
		Example: `  graven bench volume
  graven bench volume --store cluster://
  graven bench volume --media volatile --rounds 1 --capacity 64MiB
  graven bench volume --dir /mnt/disk --rounds 5 -o json`,
		Args: ui.Exactly(),
	}
	f := cmd.Flags()
	f.Var((*ui.Size)(&o.Size), "size", "size of the disk, a multiple of 1MiB; --dir needs room for ten times as much, or twenty with cluster://")
	f.Var((*ui.Size)(&o.Ring), "capacity", "size of the ring of the volume's log, 64MiB or more")
	f.StringVar(&o.Store, "store", bench.StoreFolder, "`STORE` of the volume: folder for one local folder, or cluster:// for two copies on the agents' disks, as volumes have by default")
	f.IntVar(&o.Laps, "laps", 4, "how often sustained writes fill the log")
	f.IntVar(&o.Replicas, "replicas", 3, "number of replicas, each in its own process, 1 to 7")
	f.IntVar(&o.Ack, "ack", 0, "replicas that a write waits for (default a majority)")
	f.StringSliceVar(&o.Media, "media", []string{agent.MediaFile}, "`MEDIA` of the pools to measure: volatile, file or pmem (needs --dir on persistent memory)")
	ui.DurabilityFlag(f, &o.Durability)
	f.IntVar(&o.Rounds, "rounds", 3, "how often to repeat all measurements")
	ui.DurationVar(f, &o.Duration, "duration", 2*time.Second, "duration of each measurement, except that of sustained writes")
	f.StringVar(&o.Dir, "dir", "", "`FOLDER` on the disk to measure, for temporary files (default the system's)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkBenchVolume(&o); err != nil {
			return err
		}
		var err error
		if o.Host, err = Host(a, ui.TransportFlags{}); err != nil {
			return err
		}
		r, err := bench.Volume(cmd.Context(), o)
		if err != nil {
			return err
		}
		return a.ShowValue(r, func(t *ui.Table) { VolumeRows(t, r) })
	}
	return cmd
}

func checkBenchVolume(o *bench.VolumeOptions) error {
	shared := bench.Options{
		Depths: []int{1}, Block: 4 << 10, Media: o.Media, Durability: o.Durability, Replicas: o.Replicas, Ack: o.Ack,
		Rounds: o.Rounds, Duration: o.Duration,
	}
	if err := checkBench(&shared); err != nil {
		return err
	}
	o.Ack = shared.Ack
	switch {
	case o.Store != bench.StoreFolder && o.Store != bench.StoreCluster:
		return fault.Invalidf("--store is %q: must be folder or cluster://; --dir chooses the disk", o.Store)
	case o.Store == bench.StoreCluster && o.Replicas < 2:
		return fault.Invalidf("--replicas is %d: must be 2 or more with --store cluster://, whose copies need two agents", o.Replicas)
	case o.Size < 1<<20 || o.Size%(1<<20) != 0 || o.Size > format.MaxSize:
		return fault.Invalidf("--size is %s: must be a multiple of 1MiB, up to %s", (*ui.Size)(&o.Size), new(ui.Size(format.MaxSize)))
	case o.Ring < limits.MinLogCapacity || o.Ring > maxVolumeRing:
		return fault.Invalidf("--capacity is %s: must be 64MiB to 64GiB", (*ui.Size)(&o.Ring))
	case o.Laps < 1 || o.Laps > 1000:
		return fault.Invalidf("--laps is %d: must be 1 to 1000", o.Laps)
	}
	return nil
}

// VolumeRows prints the result of `bench volume`.
func VolumeRows(t *ui.Table, r *bench.VolumeResult) {
	store := "in one local folder"
	if r.Store == bench.StoreCluster {
		store = "with two copies on store disks"
	}
	fmt.Fprintf(t, "4 KiB blocks, 1 MiB in sequence; a disk of %s %s, a log of %s, %d replicas, %d acknowledge; %d CPUs; medians of %d rounds of %v\n\n",
		words.Size(r.Size), store, words.Size(r.Ring), r.Replicas, r.Ack, r.CPUs, r.Rounds, ui.Seconds(r.Seconds))
	t.Row("MEDIA", "WHAT", "DEPTH", "", "OPS/S", "P50", "P99.9", "LONGEST", "CPU/OP", "AIM")
	for _, i := range r.Items {
		what := i.What
		if i.Client != bench.ClientFio {
			what += " by " + i.Client
		}
		for _, f := range i.Subjects {
			t.Row(i.Media, what, i.Depth, f.Name, rate(f.Rate), measuredText(f.P50), measuredText(f.P999), measuredText(f.Max), measuredText(f.CPU), "")
		}
		aim := strconv.FormatFloat(i.Ratio.Aim, 'g', 2, 64) + "x"
		if i.Ratio.Time {
			t.Row(i.Media, what, i.Depth, i.Ratio.Name, "", times(i.Ratio.Value), "", "", "", "≤"+aim)
		} else {
			t.Row(i.Media, what, i.Depth, i.Ratio.Name, times(i.Ratio.Value), "", "", "", "", "≥"+aim)
		}
	}
	fmt.Fprintln(t)
	for _, g := range r.Gateways {
		fmt.Fprintf(t, "%s: a gateway used up to %s of memory; after its SIGKILL, the next one served within %s (aim: 3s)\n", g.Media, words.Size(g.Memory), ui.SecondsText(g.Open))
	}
}

// measuredText formats seconds. It returns "" for 0, which means not measured.
func measuredText(s float64) string {
	if s == 0 {
		return ""
	}
	return ui.SecondsText(s)
}
