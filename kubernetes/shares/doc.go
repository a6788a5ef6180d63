// Package shares runs the NFS servers of claims with ReadWriteMany, as objects of Kubernetes.
//
// # What it promises
//
// A share has a server while a node uses it: a StatefulSet with one pod, which has the share's volume through a
// PersistentVolume and a claim of its own. So Kubernetes moves the server, and the CSI driver fences its former node,
// as for any other pod. The nodes mount the address of a Service, which outlasts the server.
//
// A server admits only the nodes that have its share attached, by their addresses; so does the share's NetworkPolicy.
//
// An object that is deleted comes back within 30 s, and the Service gets its former address. The objects go with the
// share's PersistentVolume. A server is restarted when its variable CONFIGURATION differs from the template's,
// or when it does not run and the template has changed.
//
// # What it assumes
//
// The namespace has the PodTemplate graven-share, whose containers mount a volume named export, and follow the
// pod's annotation graven.io/clients.
//
// # Concurrency
//
// One process has the [Servers] of a cluster. Its methods may be called from any goroutine.
//
// # On the wire
//
// A share's objects are named graven-share- and a hash of the volume's name.
package shares
