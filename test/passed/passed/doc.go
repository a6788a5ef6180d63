// Command passed runs a suite of tests unless the same inputs have passed on this machine. Package passed says what the inputs are.
//
//	passed state                          prints the value of PASSED_STATE, before go test compiles
//	passed binary NAME BINARY ARGS...     runs the tests of a package, as go test -exec 'passed binary NAME'
//	passed suite [-tests PACKAGES] [-programs PACKAGES] NAME COMMAND...
//
// PASSED_TOOLS lists, as the PATH does, the tools that are not on the PATH. The names of suites that are left out are added to the file PASSED_LEFT_OUT.
package main
