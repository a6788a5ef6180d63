// Package claim has the text by which a volume remembers its claim in Kubernetes. The text is one of the volume's
// options, so backups keep it, and the claim can be made again after the loss of both clusters. It also has the names
// of shares, which are the claims of file systems with ReadWriteMany.
package claim
