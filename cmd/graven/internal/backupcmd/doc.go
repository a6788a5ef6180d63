// Package backupcmd has the commands `graven target` and `graven backup`, and `graven volume demote` and `promote`.
//
// A command that needs no volume uses the target itself if this host has the target's file. All other work is a
// job, which the command does only if no agent can.
package backupcmd
