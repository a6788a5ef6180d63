// Package servicecmd has the commands that run until a signal stops them: `graven server`, `graven
// agent`, `graven dev` and `graven csi`. They turn flags into the options of packages server,
// store, agent and csi. The flags are exported because `graven doctor` checks the same settings.
//
// # What it promises
//
// A server or an agent does not listen beyond loopback without TLS, unless --insecure is set.
//
// # On the medium
//
// `graven dev` has a folder with etcd/, one folder for each agent's pool (d1/, d2/, ...), logs/,
// and dev.lock, which the process and its agents lock while any of them runs.
package servicecmd
