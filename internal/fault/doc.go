// Package fault adds two things to an error without changing its text: a kind, by which programs
// decide, and a hint, which tells the user of the command line what to do next.
//
// A hint is written where the error arises, because only that code knows the cause. The hint is
// not part of the error's text, so programs and Kubernetes never show advice about commands that
// their users don't have.
package fault
