// Package systemd tests Graven's package and units. The tests on a Debian with systemd run in
// `make realtest`; those that only read the units run always.
package systemd
