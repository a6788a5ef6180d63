// Package hostname names this host as the volumes' lists of hosts do.
package hostname
