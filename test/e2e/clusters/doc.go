// Package clusters tests what concerns a whole cluster: `graven dev`, certificates, tokens, a full etcd,
// and the soak test.
package clusters
