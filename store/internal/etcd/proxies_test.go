package etcd

import (
	"context"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/test/testport"
)

func TestRequestOutlastsManyAnswersOfAProxy(t *testing.T) {
	t.Parallel()
	// The request below calls no member, so nothing needs to listen.
	members := []string{testport.Reserve(t), testport.Reserve(t)}
	client, err := clientv3.New(clientv3.Config{Endpoints: members, Logger: zap.NewNop()})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	c, sends := &Client{client: client, opts: Options{CallTimeout: time.Hour}}, 0
	_, err = OnAnyMember(t.Context(), c, func(context.Context) (int, error) {
		if sends++; sends <= maxSends {
			return 0, status.Error(codes.Unimplemented, "404")
		}
		return 0, nil
	})
	if err != nil {
		t.Errorf("after %d sends: %v", sends, err)
	}
}
