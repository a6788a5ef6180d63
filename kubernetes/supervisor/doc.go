// Package supervisor runs Graven's units in a container, in place of systemd. It reads the package's unit files, so
// each service is described in one place.
//
// # What it promises
//
// It takes the verbs start, stop, restart, enable, disable, is-active, is-enabled and daemon-reload from package
// systemctl. A service that ends is started again. Services start in the order of After=, and stop in reverse.
//
// One supervisor at a time uses a folder, and the next one waits for it. That one starts the units that are enabled,
// and those that were started and not stopped. So a pod can be replaced while its services are needed.
//
// # What it assumes
//
// All units have Type=notify and Restart=always. The container confines the services and limits their resources, so
// the supervisor ignores such settings, and drop-ins. A restart of the host empties the supervisor's folder.
//
// # Concurrency
//
// Requests run concurrently. A unit has one process at a time.
//
// # On the medium
//
// The folder has the socket, a lock, and in started an empty file for each unit. The enabled units have such a file
// in /etc/systemd/system.
package supervisor
