// Package nvmetest has Linux's own NVMe initiator use a volume of a cluster of processes, by the lines that
// `graven volume map` prints. Its tests need the virtual machine of `make nvmetest`. Those of package nvmetarget try
// more faults of the network there, with a substitute for the gateway.
package nvmetest
