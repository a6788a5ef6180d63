// Package publisher is an agent's part in published volumes: it is a proxy for all of them, and runs
// the gateways that are assigned to it.
//
// # What it promises
//
// A client opens only the volumes that it may use by the API. Its connection ends when it loses that right, or when the volume has another gateway.
// Without the control plane, the last known routes and rights apply. If the agent can't reach a gateway, it connects through another agent's proxy.
// If these can't reach the gateway either, it tells the control plane. Each gateway is a process of its own, which is restarted while it is assigned, and ends with the agent.
//
// With [Options].NVMe, the agent also offers mapped volumes to NVMe hosts, by the same routes.
//
// # What it assumes
//
// A gateway exits by itself when it is no longer needed. A missing route is no proof of that, since etcd may have been restored.
//
// # Concurrency
//
// Call [Run] once for each listener.
package publisher
