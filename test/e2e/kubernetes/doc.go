// Package kubernetes tests the CSI driver and its chart under Kubernetes' own programs. `make realtest`
// runs it without kubelet, and `make kubelettest` with.
package kubernetes
