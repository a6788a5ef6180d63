// Package mutate builds tests of a weakened source, to show that they notice when a rule is missing.
//
// # What it promises
//
// [Build] applies the patches of rules to copies of the source files and builds the tests of the
// current folder with these; each run chooses a rule. The source itself stays as it is. [BuildWith] takes whole files. [Fit] says quickly
// whether a patch no longer matches the source.
//
// [Worlds.Notice] and [Scenarios.Notice] run the tests without each rule, and fail unless a promise is broken. A panic, a deadlock or a time-out is no
// broken promise. Both also run the true code in the same worlds or scenarios, so that a fault of the test or of the true code can't pass for a detection.
//
// # What it assumes
//
// Each patch's text is in its file exactly once.
//
// # Concurrency
//
// All functions may be called from any test.
//
// # On the wire
//
// Nothing.
package mutate
