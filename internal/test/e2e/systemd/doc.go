// Package systemd tests Graven's package and units on a Debian with systemd. `make realtest` runs it.
package systemd
