package etcd

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3rpc"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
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
	server.RegisterService(&guardService, nil)
	served := make(chan error, 1)
	go func() { served <- server.Serve(localuser.Guard{Tell: refuseCalls, Logger: log}.Listener(ln)) }()
	e.endpoint = "http://" + ln.Addr().String()
	e.stopPlain = func() {
		server.Stop()
		<-served
	}
	return nil
}

// guardService is what only the listener of servePlain has. Its one method does nothing. It is read-only.
var guardService = grpc.ServiceDesc{ServiceName: "graven.LocalUsers", Methods: []grpc.MethodDesc{{
	MethodName: "Guarded",
	Handler: func(any, context.Context, func(any) error, grpc.UnaryServerInterceptor) (any, error) {
		return &etcdserverpb.StatusRequest{}, nil // an empty message
	},
}}}

// guardTime is how long IsGuarded waits for an answer.
const guardTime = 5 * time.Second

// IsGuarded reports whether an endpoint is that of an embedded member on this machine, which admits only its own users.
func IsGuarded(endpoint string) bool {
	at, err := netip.ParseAddrPort(strings.TrimPrefix(endpoint, "http://"))
	if err != nil || !at.Addr().IsLoopback() {
		return false
	}
	conn, err := grpc.NewClient(at.String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }() // the answer is known
	ctx, cancel := context.WithTimeout(context.Background(), guardTime)
	defer cancel()
	method := "/" + guardService.ServiceName + "/" + guardService.Methods[0].MethodName
	return conn.Invoke(ctx, method, &etcdserverpb.StatusRequest{}, &etcdserverpb.StatusRequest{}) == nil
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
