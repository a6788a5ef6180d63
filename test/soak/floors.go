package soak

import (
	"fmt"
	"time"
)

// floor is what a soak must have done to prove anything, if it ran for at least the given
// time. The times are long enough that neither chance nor a slow machine explains a missing
// event: what is chosen every few seconds is required only after minutes.
type floor struct {
	after  time.Duration
	counts *counts
	what   []string
}

func (r *run) floors() []floor {
	return []floor{
		{10 * time.Second, &r.done, []string{"create", "append", "close"}},
		{2 * time.Minute, &r.done, []string{"open", "delete", "takeover", "records read", "replace", "trim", "pause", "resume", "drain"}},
		{2 * time.Minute, &r.kills, []string{"etcd leader chosen", "agent killed", "server killed", "etcd killed"}},
		{5 * time.Minute, &r.done, []string{"drained", "abandon", "cancel"}},
		{5 * time.Minute, &r.kills, []string{
			"agent hung", "agent stopped", "server hung", "server stopped", "etcd hung", "etcd stopped",
		}},
		{10 * time.Minute, &r.done, []string{"rm", "rm lost", "return refused"}},
		{10 * time.Minute, &r.book.operators, []string{
			"drain draining done", "replace down done", "replace requested done", "scrub due done",
		}},
	}
}

// idle lists the required events that have not happened.
func (r *run) idle() []string {
	var out []string
	for _, f := range r.floors() {
		for _, what := range f.what {
			if r.o.For >= f.after && f.counts.of(what) == 0 {
				out = append(out, fmt.Sprintf("%q never happened in %v: the soak proves nothing about it", what, r.o.For))
			}
		}
	}
	if _, revisions := r.book.result(); revisions == 0 {
		out = append(out, "no revision of etcd was audited")
	}
	return out
}
