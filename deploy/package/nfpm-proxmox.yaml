# What the deb with the plugin for Proxmox VE contains; `make packages` builds it.
name: graven-proxmox
arch: all
version: ${PACKAGE_VERSION}
version_schema: none
section: admin
maintainer: Graven <https://github.com/gravenio/graven>
vendor: Graven
homepage: https://github.com/gravenio/graven
license: Apache-2.0
description: |
  Storage plugin for Proxmox VE that keeps the disks of VMs and containers on Graven's volumes.
  With templates, linked clones, snapshots, live migration and HA.
depends: ["graven (>= ${PACKAGE_VERSION})", "libpve-storage-perl (>= 8.3.5)"]
contents:
  - {src: deploy/proxmox/GravenPlugin.pm, dst: /usr/share/perl5/PVE/Storage/Custom/GravenPlugin.pm, file_info: {mode: 0644}}
  - {src: deploy/proxmox/gateway.conf, dst: /usr/lib/systemd/system/graven-volume@.service.d/proxmox.conf, file_info: {mode: 0644}}
  - {src: deploy/proxmox/disk.conf, dst: /usr/lib/systemd/system/graven-disk@.service.d/proxmox.conf, file_info: {mode: 0644}}
  - {src: deploy/proxmox/freeze, dst: /etc/graven/freeze.d/proxmox, file_info: {mode: 0755}}
  - {src: LICENSE, dst: /usr/share/doc/graven-proxmox/copyright, file_info: {mode: 0644}}
  - {src: docs/integrate/proxmox.md, dst: /usr/share/doc/graven-proxmox/proxmox.md, file_info: {mode: 0644}}
scripts:
  postinstall: deploy/package/reload-units
  postremove: deploy/package/reload-units
deb:
  triggers:
    activate_noawait: [pve-api-updates] # Proxmox's services then load their modules again
