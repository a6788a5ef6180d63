// Package vmtest tests a whole cluster where `make vmtest` runs it: in a virtual machine
// with persistent memory, an RDMA card, and power that can be cut.
//
// # What it promises
//
// The programs are the real ones: etcd, and `graven` as a server, as agents on
// device-dax, and as the writers. Each record holds the name of its writer and its number,
// so that a test notices a missing, repeated or misplaced record.
//
// # What it assumes
//
// Nothing else uses the machine: the tests overwrite its persistent memory, set its link
// down and cut its power. So they run only if GRAVEN_TEST_VM is set, as tools/vm/init
// does.
//
// # Concurrency
//
// One test runs at a time.
//
// # On media and on the wire
//
// Nothing of its own.
package vmtest
