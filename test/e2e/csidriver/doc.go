// Package csidriver tests the CSI driver and the agent's manifest without Kubernetes.
package csidriver
