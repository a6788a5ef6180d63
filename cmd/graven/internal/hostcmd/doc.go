// Package hostcmd has `graven cluster`, and the services `graven manager` and `graven etcd` of the
// hosts that it sets up. Package manager does their work.
package hostcmd
