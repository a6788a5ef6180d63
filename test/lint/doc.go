// Package lint checks the rules of this repository for which there is no ready-made
// linter: which package may import which, and what our code must not contain.
//
// # What it promises
//
// [Check] reads every Go file of a module and returns one [Finding] for each
// broken rule, ordered by file and line. The rules are:
//
//   - imports: of our packages, a package imports only those in its row of
//     [Table], and every package has a row;
//   - pure: a pure package uses no network, file, clock, global random source
//     or other module, except for a few without I/O, and starts no goroutine;
//   - harness: only tests and other test harnesses import a test harness;
//   - name: a package's name says what it provides: not util, common, ...;
//   - cgo: C is imported only under rdmaio/internal/verbs;
//   - doc: every package has a doc.go with a package comment;
//   - sleep: only tests call time.Sleep;
//   - state: package-level variables never change.
//
// The package's tests also check the manual, and the width and two habits of new lines of Go.
// The linter depguard checks the use of other modules: see .golangci.yml.
//
// # What it assumes
//
// The files parse. It reads syntax, not types, and so needs no build: files of
// every platform and build tag are checked on any machine.
//
// # Concurrency
//
// Check keeps nothing between calls.
package lint
