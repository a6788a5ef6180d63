// Package idle times the loops that poll in an idle process, so that they wake it together. A
// wake-up costs more than their work.
//
// # What it promises
//
// Beats coincide if one period is a multiple of the other. Each process has its own phase, so the
// gateways of a host don't wake at once.
//
// # What it assumes
//
// A loop tolerates a turn that is shorter than its period.
//
// # Concurrency
//
// All functions may be called from any goroutine.
package idle
