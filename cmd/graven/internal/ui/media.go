package ui

import (
	"context"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
)

// DurabilityFlag adds --durability, which goes with --media pmem.
func DurabilityFlag(f *pflag.FlagSet, to *string) {
	f.StringVar(to, "durability", string(pmemlog.DurabilityAuto),
		"`HOW` stores to pmem become persistent: auto (detected: DAX with MAP_SYNC, or a device-dax), or your own claim: flush (CPU cache flushes), fence (the caches survive a power cut) or msync (the kernel writes them back; slow)")
}

// CheckPoolMedia checks --media and --durability.
func CheckPoolMedia(media, durability string) error {
	if err := OneOf("media", media, agent.MediaFile, agent.MediaPmem, agent.MediaVolatile); err != nil {
		return err
	}
	var known []string
	for _, d := range pmemlog.Durabilities() {
		known = append(known, string(d))
	}
	if err := OneOf("durability", durability, known...); err != nil {
		return err
	}
	if media != agent.MediaPmem && durability != string(pmemlog.DurabilityAuto) {
		return fault.Invalidf("--durability is %s: it applies to --media %s only, not to %s", durability, agent.MediaPmem, media)
	}
	return nil
}

// DurabilityText describes what an acknowledgement means on a medium.
func DurabilityText(media, durability string) string {
	switch {
	case media == agent.MediaVolatile:
		return "in memory: lost when the agent ends"
	case media == agent.MediaFile:
		return "each acknowledgement waits for fdatasync"
	case durability == string(pmemlog.DurabilityAuto):
		return "each acknowledgement waits for a flush and a fence of the CPU"
	default:
		return fmt.Sprintf("durability %s: persistent by your own claim", durability)
	}
}

// WarnVolatile warns if a new log is on volatile pools although the user has requested no medium.
// The control plane chooses volatile pools only if the cluster has no others.
func (a *App) WarnVolatile(ctx context.Context, api *openapi.ClientWithResponses, asked string, replicas []openapi.Replica) {
	if asked == "" && apicall.IsVolatile(ctx, api, replicas) {
		Note(a.Err, "warning: %s", apicall.VolatileWarning)
	}
}
