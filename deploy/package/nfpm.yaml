# What the deb and the rpm contain; `make packages` builds them.
name: graven
arch: ${ARCH}
version: ${PACKAGE_VERSION}
version_schema: none
section: admin
maintainer: Graven <https://github.com/gravenio/graven>
vendor: Graven
homepage: https://github.com/gravenio/graven
license: Apache-2.0
description: |
  Replicated logs and block volumes for disk writes.
  A write is acknowledged when enough hosts have made it persistent.
recommends: [ca-certificates] # for S3
overrides:
  deb: {depends: ["${DEB_LIBC}"], suggests: [libibverbs1, ibverbs-providers]}
  rpm: {depends: ["${RPM_LIBC}"], suggests: [libibverbs]}
contents:
  - {src: "${FILES}/graven", dst: /usr/bin/graven, file_info: {mode: 0755}, expand: true}
  - {src: deploy/systemd/graven-server.service, dst: /usr/lib/systemd/system/graven-server.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/graven-agent.service, dst: /usr/lib/systemd/system/graven-agent.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/graven-etcd.service, dst: /usr/lib/systemd/system/graven-etcd.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/graven-manager.service, dst: /usr/lib/systemd/system/graven-manager.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/graven-volume@.service, dst: /usr/lib/systemd/system/graven-volume@.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/graven-disk@.service, dst: /usr/lib/systemd/system/graven-disk@.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/graven-freezer.service, dst: /usr/lib/systemd/system/graven-freezer.service, file_info: {mode: 0644}}
  - {src: deploy/systemd/graven-freezer.socket, dst: /usr/lib/systemd/system/graven-freezer.socket, file_info: {mode: 0644}}
  - {src: deploy/libvirt/freeze, dst: /etc/graven/freeze.d/libvirt, file_info: {mode: 0755}}
  - {src: deploy/pacemaker/fence_graven, dst: /usr/sbin/fence_graven, file_info: {mode: 0755}}
  - {src: deploy/libvirt/hook, dst: /etc/libvirt/hooks/qemu.d/graven, file_info: {mode: 0755}}
  - {src: deploy/package/needrestart.conf, dst: /etc/needrestart/conf.d/graven.conf, type: config|noreplace, file_info: {mode: 0644}}
  # dpkg would ask about each edited settings file at an upgrade, so postinstall copies these.
  - {src: "${FILES}/etc/*.yaml", dst: /usr/share/graven/, file_info: {mode: 0644}, expand: true}
  - {src: "${FILES}/etc/server.yaml", dst: /etc/graven/server.yaml, type: config|noreplace, packager: rpm, file_info: {mode: 0640, group: graven}, expand: true}
  - {src: "${FILES}/etc/agent.yaml", dst: /etc/graven/agent.yaml, type: config|noreplace, packager: rpm, file_info: {mode: 0640, group: graven}, expand: true}
  - {src: "${FILES}/man/*.1.gz", dst: /usr/share/man/man1/, expand: true}
  - {src: "${FILES}/completion/graven.bash", dst: /usr/share/bash-completion/completions/graven, expand: true}
  - {src: "${FILES}/completion/_graven", dst: /usr/share/zsh/vendor-completions/_graven, expand: true}
  - {src: "${FILES}/completion/graven.fish", dst: /usr/share/fish/vendor_completions.d/graven.fish, expand: true}
  - {src: LICENSE, dst: /usr/share/doc/graven/copyright, file_info: {mode: 0644}}
  - {src: README.md, dst: /usr/share/doc/graven/README.md, file_info: {mode: 0644}}
  - {src: CHANGELOG.md, dst: /usr/share/doc/graven/CHANGELOG.md, file_info: {mode: 0644}}
  - {src: docs, dst: /usr/share/doc/graven/docs, type: tree}
scripts:
  preinstall: deploy/package/preinstall
  postinstall: deploy/package/postinstall
  preremove: deploy/package/preremove
  postremove: deploy/package/postremove
