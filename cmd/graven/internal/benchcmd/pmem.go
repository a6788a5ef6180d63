package benchcmd

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/bench"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/pmemlog"
)

// Bounds of `graven bench pmem`.
const (
	minPMemRing  = 4 << 20
	maxPMemRing  = 64 << 30
	maxAppenders = 256
)

func newBenchPMem(a *ui.App) *cobra.Command {
	o := bench.PMemOptions{Ring: 64 << 20, OpenRing: 1 << 30}
	cmd := &cobra.Command{
		Use:   "pmem",
		Short: "Measure pools, and libpmem, fio and a bare checksum",
		Long: `Measure how a pool appends, scans and opens, with the calls of an agent, but
without a network. For comparison, the same run measures:

  libpmem  CRC32C and pmem_memcpy_persist of the same bytes, by a program that
           ` + "`make bench-baseline`" + ` builds
  fio      a write and an fdatasync of the same size, with one job per appender;
           for many appenders to one log, one write of all their bytes
  crc32c   Go's checksum of the same bytes

Programs that are not installed are reported as missing.`,
		Example: `  make build bench-baseline && bin/graven bench pmem
  graven bench pmem --media file --dir /mnt/disk --rounds 5 -o json
  graven bench pmem --media pmem --pmem-dir /mnt/pmem0`,
		Args: ui.Exactly(),
	}
	f := cmd.Flags()
	f.StringSliceVar(&o.Media, "media", []string{agent.MediaPmem, agent.MediaVolatile, agent.MediaFile}, "`MEDIA` to measure: pmem, volatile, file")
	f.IntVar(&o.Appenders, "appenders", 64, "concurrent appenders to one pool on media file, 2 to 256; one alone is also measured")
	f.Var((*ui.Size)(&o.Ring), "ring", "size of a replica's ring, at least 4MiB")
	f.Var((*ui.Size)(&o.OpenRing), "open-ring", "size of the ring for the measurement of opening a pool, at least 4MiB")
	f.IntVar(&o.Rounds, "rounds", 3, "how often to repeat all measurements")
	ui.DurationVar(f, &o.Duration, "duration", 500*time.Millisecond, "duration of each measurement")
	f.StringVar(&o.Dir, "dir", "", "`FOLDER` on the disk to measure, for temporary files (default the system's)")
	f.StringVar(&o.PMemDir, "pmem-dir", "/dev/shm", "`FOLDER` on persistent memory; on other memory, only the cost of the instructions is measured")
	ui.DurabilityFlag(f, (*string)(&o.Durability))
	f.StringVar(&o.Baseline, "baseline", "", "`FOLDER` with pmem_baseline (default the folder of this program)")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := checkBenchPMem(&o); err != nil {
			return err
		}
		var err error
		if o.Host, err = Host(a, ui.TransportFlags{}); err != nil {
			return err
		}
		r, err := bench.PMem(cmd.Context(), o)
		if err != nil {
			return err
		}
		return a.ShowValue(r, func(t *ui.Table) { benchPMemRows(t, r) })
	}
	return cmd
}

func checkBenchPMem(o *bench.PMemOptions) error {
	if len(o.Media) == 0 {
		return fault.Invalidf("--media needs at least one value")
	}
	for _, m := range o.Media {
		if m == "" {
			return fault.Invalidf("--media is empty: must be pmem, volatile or file")
		}
		if err := ui.CheckPoolMedia(m, string(pmemlog.DurabilityAuto)); err != nil {
			return err
		}
	}
	if err := ui.CheckPoolMedia(agent.MediaPmem, string(o.Durability)); err != nil {
		return err
	}
	switch {
	case o.Appenders < 2 || o.Appenders > maxAppenders:
		return fault.Invalidf("--appenders is %d: must be 2 to %d", o.Appenders, maxAppenders)
	case o.Ring < minPMemRing || o.Ring > maxPMemRing:
		return fault.Invalidf("--ring is %s: must be 4MiB to 64GiB", (*ui.Size)(&o.Ring))
	case o.OpenRing < minPMemRing || o.OpenRing > maxPMemRing:
		return fault.Invalidf("--open-ring is %s: must be 4MiB to 64GiB", (*ui.Size)(&o.OpenRing))
	}
	return checkRounds(o.Rounds, o.Duration)
}
