// Package life tests the rules for backups over the whole lives of volumes, on a cluster with tenants in one process.
//
// A seed chooses the actions of one life: jobs, routes, CSI calls, new owners, standbys, and faults of its two
// targets. Several lives share a cluster, whose etcd is restored in their middle. After each action, a checker reads
// the targets by docs/reference/backup-format.md, without the product's code, and wants that:
//
//  1. A backup goes only if it was told to, or if its policy has a newer one that can be restored.
//  2. A group that had a common moment still has one.
//  3. A standby only moves forward, gets nothing of another owner, and raises no false split.
//
// The actions that cause faults want that status tells of them, and that work outlasts them.
//
// Without -short, some actions run the program against a second cluster, and a default policy ends the lives.
//
// Each kind of job, each changing route on volumes and each CSI call must occur in the first lives, or have a reason
// in exemptions. To add one, list an action in actions.
//
//	go test ./test/life -run TestLives -lives 2000 -timeout 0
//	GRAVEN_SEED=17 go test ./test/life -run TestLives -lives 1 -v
package life
