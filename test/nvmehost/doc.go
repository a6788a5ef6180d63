// Package nvmehost is a host of NVMe over TCP, for tests. It connects as Linux does, and can misbehave. A [Queue] and a
// [Controller] may be used from any goroutine, and a [Disk] chooses among controllers. [Linux] drives the
// kernel's own initiator instead.
package nvmehost
