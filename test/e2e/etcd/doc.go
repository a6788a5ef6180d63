// Command etcd is etcd for tests, in the version that go.mod names. Under the names etcdctl and
// etcdutl, it is these tools.
package main
