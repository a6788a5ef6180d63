package etcd

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"

	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"

	"github.com/gravenio/graven/internal/network/localuser"
)

// servePlain serves the clients of a member without TLS. etcd's own listeners would admit each user of this machine,
// and can't be wrapped. A single member needs no listener for peers, through which a user could also change all data.
func (e *Embedded) servePlain(config *embed.Config, log *slog.Logger) error {
	ln, err := net.Listen("tcp", config.AdvertiseClientUrls[0].Host)
	if err != nil {
		return err
	}
	pings := grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: config.GRPCKeepAliveMinTime})
	server := v3rpc.Server(e.etcd.Server, nil, nil, pings, grpc.WaitForHandlers(true))
	served := make(chan error, 1)
	go func() { served <- server.Serve(localuser.Guard{Tell: refuseCalls, Logger: log}.Listener(ln)) }()
	e.endpoint = "http://" + ln.Addr().String()
	e.stopPlain = func() {
		server.Stop()
		<-served
	}
	return nil
}

// refuseCalls answers each call of gRPC with the cause.
func refuseCalls(conn net.Conn, cause error) {
	refuse := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Grpc-Status", fmt.Sprint(int(codes.PermissionDenied)))
		w.Header().Set("Grpc-Message", cause.Error())
	}
	//nolint:staticcheck // net/http serves only listeners, and this is one connection
	new(http2.Server).ServeConn(conn, &http2.ServeConnOpts{Handler: http.HandlerFunc(refuse)})
}
