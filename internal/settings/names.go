package settings

import "strings"

// Names returns all settings, sorted, for programs that don't have the commands' flags. A test in
// cmd/graven compares them with the flags.
func Names() []string {
	return strings.Fields(`
		advertise advertise-untried allow-downgrade api api-file audit-log check-rdma collect-rate compress-volumes
		config copy-rate create-rate
		daemons data default-master-key destinations dir durability encrypt-volumes etcd-ca etcd-cert etcd-endpoints
		etcd-insecure etcd-key
		follow-members freeze-socket
		gateway-listen gateways hostname hosts id insecure io-flusher job-store jobs jwt-audience
		jwt-groups-claim jwt-issuer jwt-keys jwt-roles-claim label listen local-time log-level map-only-snapshots
		master-keys media memory-budget metrics-listen metrics-user migration-listen nbd-advertise nbd-listen
		no-deferral no-staging nvme-listen origins
		output page-cache part-size pool pool-size rate-limit rdma-addr rdma-spin read-cache read-cache-size
		recover-bytes replace-after scrub-every scrub-rate socket socket-user store-advertise store-dir store-full
		store-keep-free store-listen store-size store-weight targets tcp-spin thin tls tls-ca tls-cert tls-key
		token-file tokens transfer-listen transit transit-ca transit-token-file ttl via volume-copies volume-store`)
}
