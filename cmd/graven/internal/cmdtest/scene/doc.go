// Package scene is a control plane whose daemons and gateways a test plays, for the tests of
// commands that look at a cluster. It starts no process.
package scene
