// Package kubetest keeps objects as the API of Kubernetes would, for tests in one process. It has no controllers,
// checks nothing, and ignores selectors. The tests in test/e2e/kubernetes use the real API.
package kubetest
