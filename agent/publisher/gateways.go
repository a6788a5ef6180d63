package publisher

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

const (
	// A gateway that ends maxFailures times in a row within steadyTime of its start is left to another agent.
	maxFailures = 3
	steadyTime  = 30 * time.Second
	maxError    = 400 // characters
)

// gateways runs the gateways that are assigned to this agent.
type gateways struct {
	*Options
	routes *routes
	all    sync.WaitGroup

	mu      sync.Mutex
	running map[string]bool // by entry ID
}

func (g *gateways) start(ctx context.Context, all []openapi.ProxyRoute) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, route := range all {
		if route.DaemonID == g.DaemonID && !g.running[route.EntryID] {
			g.running[route.EntryID] = true
			g.all.Go(func() { g.keep(ctx, &route) })
		}
	}
}

// isStillAssigned forgets the gateway if it returns false.
func (g *gateways) isStillAssigned(route *openapi.ProxyRoute) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if all, _ := g.routes.now(); all[route.Volume].EntryID != route.EntryID {
		delete(g.running, route.EntryID)
	}
	return g.running[route.EntryID]
}

func (g *gateways) keep(ctx context.Context, route *openapi.ProxyRoute) {
	a := Assignment{VolumeID: route.VolumeID, EntryID: route.EntryID, Socket: g.routes.socketOf(route.EntryID)}
	log := g.Logger.With("volume", route.Volume)
	defer func() { _, _ = os.Remove(a.Socket), os.Remove(a.Socket+".lock") }() // a killed gateway leaves them
	for failures := 0; ctx.Err() == nil && g.isStillAssigned(route); {
		log.Info("starting the gateway of a published volume")
		begun := time.Now()
		a.Watermark = apicall.WatermarkIn(ctx)
		err := g.Gateway(ctx, a)
		if ctx.Err() != nil {
			return
		}
		if failures++; time.Since(begun) > steadyTime {
			failures = 1
		}
		report, pause := openapi.PublicationReport{DaemonID: g.DaemonID, EntryID: a.EntryID, Exited: true}, time.Second
		if err != nil {
			log.Warn("the gateway of a published volume has failed", "err", err)
			if pause = 0; failures >= maxFailures {
				report.Error, pause = fmt.Sprintf("%.*s", maxError, err.Error()), min(time.Duration(failures)*time.Second, steadyTime)
			}
		}
		if _, err := apicall.Checked(g.API.ReportPublicationWithResponse(apiclient.Repeatable(ctx), a.VolumeID,
			report)); err != nil {
			log.Debug("the gateway's exit was not recorded", "err", err)
		}
		_ = wait.Sleep(ctx, pause)
	}
}
