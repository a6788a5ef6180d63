package clients

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/fleet"
	"github.com/gravenio/graven/test/testseed"
)

var lifeRounds = flag.Int("lives", 1, "how often TestVolumeLifeWhileProcessesDie runs the script")

// The example script ends with the right data while servers, agents and gateways are killed. No job
// is done twice, and nothing stays behind.
func TestVolumeLifeWhileProcessesDie(t *testing.T) {
	e2e.Long(t)
	seed := testseed.New(t)
	k := &killer{jobSite: newJobSite(t, e2e.ShortLease), random: rand.New(rand.NewPCG(seed, 0)), sockets: t.TempDir()}
	for round := range *lifeRounds {
		k.volume = fmt.Sprint("life", round)
		k.script = k.startExample(e2e.Path(lifeScript), k.volume, seed+uint64(round))
		k.killUntilTheScriptEnds()
		k.stopGateway()
		k.wantLife(k.script, k.volume)
	}
}

// killer kills the processes of a site while a script runs.
type killer struct {
	*jobSite
	random  *rand.Rand
	sockets string // folder
	script  *e2e.Process
	steps   int // that the script has begun
	volume  string
	gateway *e2e.Process // of the volume, or nil
}

// killUntilTheScriptEnds causes one fault shortly after each step of the script has begun, so that the
// script ends on any machine. A gateway serves the volume during some steps.
func (k *killer) killUntilTheScriptEnds() {
	k.steps = 0
	for {
		kind, volume, _ := strings.Cut(k.nextStep(), " ")
		if kind == "" {
			return
		}
		switch ours := volume == k.volume; {
		case ours && slices.Contains([]string{"upload", "rollback", "delete"}, kind):
			k.stopGateway() // the script's request is refused meanwhile
		case ours && kind != "clone" && k.gateway == nil && k.random.IntN(3) > 0:
			k.startGateway()
			if k.random.IntN(3) > 0 { // or else the gateway and an agent compete for the volume
				k.withScriptPaused(k.awaitGateway)
			}
		}
		k.nap(300 * time.Millisecond)
		k.withScriptPaused(func() { k.T.Logf("%s %s %s: killed %s", time.Now().Format("15:04:05.000"), kind, volume, k.fault()) })
	}
}

// nextStep waits for the script's next line, and returns "" after the script's last step.
func (k *killer) nextStep() string {
	for hangs := time.After(3 * e2e.Patience); ; {
		k.script.Mu.Lock()
		grown, lines := k.script.Grown, strings.Split(k.script.Out.String(), "\n")
		k.script.Mu.Unlock()
		if n := len(lines) - 1; n > k.steps && !strings.Contains(lines[n-1], "identical") {
			k.steps = n
			return lines[n-1]
		}
		select {
		case <-grown:
		case <-k.script.Done():
			return ""
		case <-hangs:
			k.T.Fatalf("the script hangs:\n%s%s%s", k.script.Stdout(), k.script.Stderr(), k.Graven("job", "ls"))
		}
	}
}

// withScriptPaused keeps the script from running ahead of the faults. Its present request goes on.
func (k *killer) withScriptPaused(f func()) {
	_ = k.script.Signal(syscall.SIGSTOP) // the script may have ended
	f()
	_ = k.script.Signal(syscall.SIGCONT)
}

// nap lets a random time pass, so that a fault comes at any moment.
func (k *killer) nap(most time.Duration) { time.Sleep(time.Duration(k.random.Int64N(int64(most)))) }

// fault kills some processes, starts them again, and returns their names.
func (k *killer) fault() string {
	servers, agents := k.Servers(), k.Agents()
	server, agent := servers[k.random.IntN(len(servers))].Process, agents[k.random.IntN(len(agents))].Process
	switch n, ofGateway := k.random.IntN(6), k.random.IntN(3) > 0; {
	case ofGateway && k.gateway != nil:
		k.killGateway()
		return "the gateway"
	case n == 0:
		return k.restart(server)
	case n == 1:
		return k.restart(servers[0].Process, servers[1].Process)
	case n == 2:
		return k.restart(agent)
	}
	return k.restart(k.ownerOr(agent))
}

// ownerOr returns the agent that runs a job, if there is one.
func (k *killer) ownerOr(other *fleet.Process) *fleet.Process {
	for _, job := range e2e.Shown[openapi.JobList](k.Site, "job", "ls", "--unfinished").Items {
		for _, a := range k.Agents() {
			if job.State == openapi.JobRunning && job.Owner == "agent "+a.ID {
				return a.Process
			}
		}
	}
	return other
}

func (k *killer) restart(some ...*fleet.Process) (names string) {
	for _, p := range some {
		k.OK(p.Kill())
		names += p.Name + " "
	}
	k.nap(time.Second)
	for _, p := range some {
		k.OK(p.Start())
	}
	for _, s := range k.Servers() {
		k.OK(s.Ready(k.Ctx()))
	}
	return names
}

func (k *killer) startGateway() {
	k.gateway = e2e.Start(k.T, nil, "volume", "serve", k.volume, "--api", k.API, "--socket", filepath.Join(k.sockets, "s"), "--migration-listen", "127.0.0.1:0")
}

func (k *killer) awaitGateway() {
	await.Until(k.T, k.gateway.Stderr, func() bool {
		return hasEnded(k.gateway) || strings.Contains(k.gateway.Stdout()+k.gateway.Stderr(), "is ready at")
	})
}

// killGateway starts the next gateway at once, as a service manager does. That gateway ends if the lease has not expired yet.
func (k *killer) killGateway() {
	_ = k.gateway.Signal(syscall.SIGKILL)
	k.gateway.Exit(k.T)
	k.startGateway()
	if k.random.IntN(2) == 0 {
		k.awaitGateway()
	}
}

// stopGateway leaves the volume closed. After a crash, that takes a gateway that has opened the volume.
func (k *killer) stopGateway() {
	for k.gateway != nil {
		k.awaitGateway()
		_ = k.gateway.Signal(syscall.SIGTERM)
		status := k.gateway.Exit(k.T)
		if _, missing := k.Show().TryVolume(k.volume); status == 0 || missing != nil {
			k.gateway = nil
			return
		}
		k.T.Logf("the gateway has ended with %d: %s", status, k.gateway.Stderr())
		k.nap(time.Second)
		k.startGateway()
	}
}
