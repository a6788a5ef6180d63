// Package passed leaves out a suite of tests if the same inputs have passed on this machine.
//
// # What it promises
//
// A suite runs unless the user's cache has a record under the hash of its inputs. A record is written only if the suite has passed, and no file of the
// repository has changed since before the suite was compiled. The inputs are:
//
//   - the files of the packages that `go list -deps -test` names, with the tests and the test data of the tested packages;
//   - every file that belongs to no package and is no page of the manual: the Makefile, go.mod, scripts, manifests;
//   - every other file or folder of the repository that a test binary has opened, such as a page whose commands it runs;
//   - the pages of the manual that the caller names;
//   - the command line, and the environment variables of Go and of Graven;
//   - the machine: kernel, CPU, user, Go's version and settings, the programs on the PATH, Debian's list of packages, and the tools that the caller names.
//
// Contents count, and neither the dates of commits nor the place of the clone. The cache keeps the newest 4096 records.
//
// # What it assumes
//
// The repository is a git clone, and files that git ignores are built from the others. A child process of a test reads a page, or builds a package that the
// test does not import, only if the test has opened these files, too.
//
// # Concurrency
//
// Any number of processes may share the records.
//
// # On the medium
//
// A record is a file of JSON in the folder graven/passed of the user's cache. Its name is the hash, and it has the hashes of what the test has opened.
package passed
