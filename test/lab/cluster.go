package lab

import "fmt"

// API is the URL of the server that [Lab.StartGraven] starts.
const API = "https://" + Address + ":7070"

// StartEtcd starts an etcd at 127.0.0.1:2379.
func (l *Lab) StartEtcd() {
	l.T.Helper()
	l.Write("etcd.yaml", "data-dir: etcd\nlisten-client-urls: http://127.0.0.1:2379\n"+
		"listen-peer-urls: http://127.0.0.1:2380\nunsafe-no-fsync: true\nlog-level: warn\n")
	l.Start("etcd", "graven etcd --config-file etcd.yaml")
}

// StartGraven starts a server on that etcd, and the agents d1 to d3, with certificates from the folder ca. Later
// scripts are an admin. In agentFlags, $n is the agent's number.
func (l *Lab) StartGraven(agentFlags string) {
	l.T.Helper()
	l.Run(`graven ca init --dir ca
		graven ca issue admin admin --dir ca --group gateways
		graven ca issue server api --dir ca --host ` + Address + `
		for n in 1 2 3; do graven ca issue daemon d$n --dir ca --host ` + Address + `; done`)
	l.Start("server", "graven server --etcd-endpoints http://127.0.0.1:2379 --listen "+Address+":7070"+
		" --etcd-insecure --tls-ca ca/ca.crt --tls-cert api.crt --tls-key api.key")
	l.Setenv("GRAVEN_API", API)
	l.Setenv("GRAVEN_TLS_CA", "ca/ca.crt")
	l.Setenv("GRAVEN_TLS_CERT", "admin.crt")
	l.Setenv("GRAVEN_TLS_KEY", "admin.key")
	l.Await(".*", "graven daemon ls")

	const agent = "graven agent --id d$n --label host=d$n --dir d$n --store-dir d$n/store --pool-size 3GiB --thin" +
		" --listen " + Address + ":0 --tls-cert d$n.crt --tls-key d$n.key "
	for n := 1; n <= 3; n++ {
		l.StartCommand(fmt.Sprint("d", n), l.command(fmt.Sprint("n=", n, "; exec ", agent, agentFlags)))
	}
	l.Await("3", `graven daemon ls -o json | jq '[.items[] | select(.state == "up" and .store)] | length'`)
}
