// Package hostpod makes a pod of the Helm chart a host of `graven cluster`. It types the commands that an operator
// would: the manager and the agents do the rest, as on any host.
//
// # What it promises
//
// The pods create a cluster only if there are three, if each has reported that its node has no data, and if
// Kubernetes has neither the driver's Secret nor one of its volumes. The founder first reports its claim, and then
// reads the reports again, so two pods never found a cluster each.
//
// Any other pod asks for a token, and joins. So does a pod whose node has lost its folder or its address, and takes
// its former place, unless that is on another node that exists. No pod deletes data.
//
// One member is the steward (steward.go). It issues the tokens, renews the driver's Secret, hands the operator's
// Secrets to the cluster, and gives up the hosts that will not return (podless.go).
//
// Hosts go down in turns (turns.go). A pod that is deleted keeps its services until it has the turn, unless the chart
// is being uninstalled (stop.go). A drain waits for its turn because of the node's guard pod (guard.go) and the guards'
// disruption budget (budget.go).
//
// A problem that lasts becomes one event of the pod.
//
// # What it assumes
//
// A supervisor runs the host's units. The node's folder outlasts the pod, and is all that the cluster needs:
// everything in Kubernetes can be made again. The services work without Kubernetes.
//
// # Concurrency
//
// [Pod.Run] does all work in its goroutine.
//
// # On the wire
//
// A pod's report is the annotation graven.io/host. The Secret graven-invitations has the steward's answer to each pod,
// and the ConfigMap graven-given-up lists the hosts that it has given up.
package hostpod
