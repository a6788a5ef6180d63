package life

import (
	"cmp"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/getkin/kin-openapi/openapi3"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/testseed"
)

// Read-only after flag.Parse.
var lives = flag.Int("lives", 0, "how many seeds TestLives plays")

const (
	livesPerWorld = 12
	// The lives of the first seeds are dealt all actions. Later lives draw theirs.
	drawnActions = 3
)

func actions() []func(*life) {
	return []func(*life){
		(*life).slowMember, (*life).loseFile, (*life).rotPiece, (*life).giveAway, (*life).split, (*life).switchSites,
		(*life).deleteClaim, (*life).deleteNewest, (*life).lockBackups, (*life).archive, (*life).wrongKeys,
		(*life).secondTarget, (*life).rollBack, (*life).resize, (*life).rename, (*life).clone, (*life).move,
		(*life).upload, (*life).maintain, (*life).configure, (*life).pin, (*life).restore, (*life).deleteSnapshot,
		(*life).changePolicy, (*life).deleteVolume, (*life).publish, (*life).serve, (*life).verify, (*life).tick,
		(*life).reconfigure,
		(*life).rollBackByRoute, (*life).restoreInPlace, (*life).salvage, (*life).serveBackup,
		(*life).keepSnapshots, (*life).freezeGuest, (*life).verifyByPolicy, (*life).restoreSite, (*life).followSite,
		(*life).deleteShare, (*life).compact, (*life).mapToHost,
	}
}

// exemptions says why something takes no part.
func exemptions() map[string]string {
	const copies = "it changes where the blocks lie, which no backup sees"
	return map[string]string{
		"moveCopy": copies, "changeCopies": copies, "moveVolumeStore": copies,
		"changeVolumeClient": "it admits clients of a proxy, and changes neither the disk nor its rights",
		"announceGateway":    "it names a gateway's address for a live migration",
	}
}

func TestLives(t *testing.T) {
	first, n := testseed.New(t), 4*livesPerWorld
	var program string
	if testing.Short() {
		n = livesPerWorld
	} else {
		program = e2e.InstallIn(t, t.TempDir())
	}
	n = cmp.Or(*lives, n)
	for done := 0; done < n; done += livesPerWorld {
		t.Run(fmt.Sprint("world-", done/livesPerWorld), func(t *testing.T) {
			t.Parallel()
			playWorld(t, program, first+uint64(done), min(livesPerWorld, n-done))
		})
	}
}

func playWorld(t *testing.T, program string, first uint64, n int) {
	w := newWorld(t)
	w.program = program
	var all []*life
	for seed := first; seed < first+uint64(n); seed++ {
		all = append(all, w.newLife(t, seed))
	}
	each := func(name string, phase func(*life)) {
		var running sync.WaitGroup
		for _, l := range where(all, func(l *life) bool { return !l.hasFailed }) {
			running.Go(func() { l.play(t, name, phase) })
		}
		running.Wait()
	}

	each("youth", (*life).youth)
	saved := w.Backup(t)
	each("forgotten", (*life).forgotten)
	w.Restore(t, saved)
	w.EndRestoreGrace(t)
	each("restored", (*life).restored)
	if !testing.Short() && !t.Failed() { // a volume gets a default policy after 10 s
		w.newLife(t, first+livesPerWorld).play(t, "default", func(l *life) { l.becomeDefault(all) })
		each("end", func(l *life) { l.check() })
	}
	if first == 1 && n == livesPerWorld && !t.Failed() {
		w.wantAllUsed(t)
	}
}

func (l *life) play(t *testing.T, name string, phase func(*life)) {
	l.hasFailed = !t.Run(fmt.Sprintf("seed-%d-%s", l.seed, name), func(t *testing.T) {
		l.T = t
		phase(l)
	})
}

func (l *life) isDealt() bool { return l.seed <= livesPerWorld }

func (l *life) youth() {
	var hand []func(*life)
	for i, action := range actions() {
		if l.isDealt() && uint64(i)%livesPerWorld == l.seed%livesPerWorld {
			hand = append(hand, action)
		}
	}
	for i := 0; i < drawnActions && !l.isDealt(); i++ {
		hand = append(hand, pick(l, actions()))
	}
	l.random.Shuffle(len(hand), func(i, j int) { hand[i], hand[j] = hand[j], hand[i] })

	l.begin()
	for _, action := range hand {
		l.act(action)
	}
	l.settle()
}

// forgotten does what the restore of etcd will forget.
func (l *life) forgotten() {
	switch l.seed % 4 {
	case 0:
		l.orphan = l.create()
		l.write(l.orphan)
		l.backUp(l.orphan, l.main)
	case 1:
		l.setPolicy(100)
		l.tick()
	}
	l.settle()
	l.check()
}

func (l *life) restored() {
	l.isPaused = true
	for _, v := range where([]*volume{l.primary, l.partner, l.standby}, func(v *volume) bool { return v != nil }) {
		await.NoError(l, func() error {
			time.Sleep(pollPause)
			return errorOf(l.admin.Reconcile(l.Context(), v.id))
		})
	}
	l.awaitTargets()
	if l.orphan != nil {
		l.act((*life).adopt)
	} else if l.seed%4 == 1 {
		l.act((*life).tick)
	}
	l.wantAlarm(openapi.AlarmRetentionStopped, l.primary, true)

	l.setPolicy(l.keeps)
	l.isPaused = false
	l.wantAlarm(openapi.AlarmRetentionStopped, l.primary, false)
	if !l.isDealt() && l.seed%4 > 1 {
		l.act(pick(l, actions()))
	}
}

func (w *world) wantAllUsed(t *testing.T) {
	contract := get(openapi3.NewLoader().LoadFromData(openapi.Document()))(t)
	var all []string
	for _, kind := range contract.Components.Schemas["JobKind"].Value.Enum {
		all = append(all, fmt.Sprint(kind))
	}
	for route, item := range contract.Paths.Map() {
		for method, o := range item.Operations() {
			// Gateways and jobs send their reports all the time, so the audit log leaves these out.
			isReport := o.Extensions["x-audit"] == "refusals"
			isOurs := strings.HasPrefix(route, "/v1/volumes") || strings.HasPrefix(route, "/v1/policies")
			if isOurs && method != http.MethodGet && method != http.MethodHead && !isReport {
				all = append(all, o.OperationID)
			}
		}
	}
	for _, m := range slices.Concat(spec.Controller_ServiceDesc.Methods, spec.GroupController_ServiceDesc.Methods) {
		has := func(verb string) bool { return strings.Contains(m.MethodName, verb) }
		if !has("Get") && !has("List") && !has("Validate") {
			all = append(all, m.MethodName)
		}
	}

	for _, name := range all {
		if _, used := w.used.Load(name); !used && exemptions()[name] == "" {
			t.Errorf("%s takes no part in the lives: add an action, or an exemption with its reason", name)
		}
	}
}
