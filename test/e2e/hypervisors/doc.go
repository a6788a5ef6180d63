// Package hypervisors tests volumes under QEMU, libvirt's hook and the plugin for Proxmox VE.
package hypervisors
