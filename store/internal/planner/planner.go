package planner

import (
	"cmp"
	"slices"

	"github.com/gravenio/graven/store/placement"
)

// Planner schedules tasks. It remembers since when each condition has held. Make it with New.
type Planner struct {
	seed       uint64
	conditions conditions
	scrubs     map[string]int // how often each scrub has started, as of the previous plan
}

// New returns a planner that has seen no conditions yet. The seed determines the choice between
// daemons that are equally suitable.
func New(seed uint64) *Planner { return &Planner{seed: seed} }

// Plan returns the tasks to start, end and list. now is the reading of a monotonic clock, the same
// one in every call. While paused, no task starts.
func (p *Planner) Plan(v *View, l Limits, paused bool, now Duration) Plan {
	p.conditions.begin(now)
	p.seed++
	r := newRound(p, v, l)
	r.timeBackoffs()
	plan := Plan{Brake: r.brake, Ends: r.ends()}
	wait := ""
	if plan.Brake != "" {
		wait = "daemons to return: " + plan.Brake
	}
	if paused {
		wait = "graven operator resume: tasks are paused"
	}
	plan.Start, plan.Queue = r.take(r.wanted(), wait)
	plan.Drop = r.unlisted(&plan)
	return plan
}

// take starts all steps that can start. For each log of which none starts, it lists the first that
// can't, up to MaxQueue in total. If no daemon is suitable for a log's step, which may take long to
// change, the log's next step may start; if the step only waits for the limits, it may not. wait is
// what all steps wait for, or "".
func (r *round) take(wanted []want, wait string) (start, queue []Step) {
	listed, settled := make(map[string]bool), make(map[string]bool)
	for _, w := range wanted {
		of := cmp.Or(w.LogID, w.ID)
		if r.room.logs[of] || settled[of] {
			continue
		}
		step, fits := w.Step, true
		if step.WaitsFor = cmp.Or(w.lacks, wait); step.WaitsFor == "" {
			step, fits = r.admit(w)
		}
		if step.WaitsFor == "" {
			start = append(start, step)
			continue
		}
		if !listed[of] {
			queue = append(queue, step)
		}
		listed[of], settled[of] = true, fits
	}
	queue = slices.DeleteFunc(queue, func(s Step) bool { return r.room.logs[s.LogID] })
	return start, queue[:min(len(queue), MaxQueue)]
}

// round is the state while one plan is made.
type round struct {
	*Planner
	v       *View
	limits  Limits
	brake   string
	all     []Daemon
	daemons map[string]*Daemon
	logs    map[string]*Log
	ops     map[string]*Operator
	index   *placement.Index // made when a daemon is to be chosen
	room    room
}

func newRound(p *Planner, v *View, l Limits) *round {
	r := &round{
		Planner: p, v: v, limits: l, brake: Brake(v.Daemons, l),
		daemons: make(map[string]*Daemon, len(v.Daemons)),
		logs:    make(map[string]*Log, len(v.Logs)),
		ops:     make(map[string]*Operator, len(v.Operators)),
	}
	r.all = slices.Clone(v.Daemons) // chosen replicas reserve their space in this copy
	for i := range r.all {
		d := &r.all[i]
		r.daemons[d.ID] = d
	}
	for i := range v.Logs {
		r.logs[v.Logs[i].ID] = &v.Logs[i]
	}
	for i := range v.Operators {
		r.ops[v.Operators[i].ID] = &v.Operators[i]
	}
	r.room = newRoom(r)
	return r
}

// candidates are the daemons, with what room they have left.
func (r *round) candidates() *placement.Index {
	if r.index == nil {
		r.index = placement.NewIndex()
		for i := range r.all {
			r.index.Put(r.all[i].Daemon)
		}
	}
	return r.index
}

// want is a step with its place in the queue.
type want struct {
	Step

	log    *Log
	lacks  string   // why it could not finish, as text for users, or ""
	urgent int      // lower is more urgent
	spare  int      // number of copies that the log can still lose
	waited Duration // since the daemon's last scrub
}

// wanted returns all steps that have a reason, the most urgent first. Steps that could not finish
// come last.
func (r *round) wanted() []want {
	var ws []want
	for i := range r.v.Logs {
		ws = append(ws, r.wantsForLog(&r.v.Logs[i])...)
	}
	ws = append(ws, r.wantScrubs()...)
	slices.SortStableFunc(ws, func(a, b want) int {
		return cmp.Or(cmp.Compare(a.order(), b.order()), cmp.Compare(a.spare, b.spare), cmp.Compare(b.waited, a.waited), cmp.Compare(a.ID, b.ID))
	})
	return ws
}

// unlisted returns the planned tasks that are no longer wanted.
func (r *round) unlisted(p *Plan) []string {
	stays := make(map[string]bool, len(p.Start)+len(p.Queue))
	for _, s := range slices.Concat(p.Start, p.Queue) {
		stays[s.ID] = true
	}
	var drop []string
	for i := range r.v.Operators {
		if o := &r.v.Operators[i]; o.State == Planned && !stays[o.ID] {
			drop = append(drop, o.ID)
		}
	}
	return drop
}
