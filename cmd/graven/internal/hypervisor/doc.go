// Package hypervisor connects volumes with the programs that run virtual machines. It has the hook
// that libvirt calls when a domain starts, migrates or stops, a parser for the disks in a domain's
// XML, and the commands that tell a guest a new size.
//
// # What it assumes
//
// Gateways run as the systemd units graven-volume@NAME. The hook runs `graven volume` as a child
// process, with the settings of the volume's unit.
//
// # On the medium
//
// The hook records which domain uses a volume in [HookFolder], which is empty after a restart of
// the host.
package hypervisor
