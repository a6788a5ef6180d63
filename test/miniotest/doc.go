// Package miniotest runs MinIO, an S3 server, for tests.
//
// # What it promises
//
// [Start] starts a server with keys and a data folder of its own, and returns when it answers. The server
// ends with the test, or with the test process if that is killed. Without the program minio on the PATH or in
// .tools, where tools/prereqs installs it, the test is skipped; under GRAVEN_REQUIRE=all it fails.
//
// # What it assumes
//
// The test runs in a folder of this repository. The server listens on the loopback interface only, and asks
// no other host for updates.
//
// # Concurrency
//
// Each test may have servers of its own. The methods of a [Server] are called one after the other.
//
// # On the wire
//
// The S3 protocol, over HTTP.
package miniotest
