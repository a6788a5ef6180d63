// Package jobclient is the client of jobs that package manage, the commands and the CSI driver
// share. They start a job with apiclient.Volumes.Start, and pass it to a [Follower].
//
// # What it promises
//
// A Follower does a job in this process only if no agent or gateway can take it. It never ends a
// job: after an error the job goes on, and the caller gets it as it was last seen.
//
// # What it assumes
//
// A server that answers "not found" for the list of jobs has no jobs.
//
// # Concurrency
//
// A Follower calls its functions on the caller's goroutine.
package jobclient
