package etcd

import (
	"io"
	"log/slog"
	"strings"
	"testing"

	"go.uber.org/zap"
)

func TestEtcdsLogGoesToSlog(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	log := zapLogger(slog.New(slog.NewTextHandler(&b, &slog.HandlerOptions{Level: slog.LevelDebug}))).With(zap.String("a", "1"))
	log.Warn("careful", zap.Int("b", 2))
	log.Error("broken", zap.Error(io.EOF))
	for _, want := range []string{
		`level=DEBUG msg=careful part=etcd a=1 b=2`,
		`level=ERROR msg=broken part=etcd a=1 error=EOF`,
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("%q is not in\n%s", want, b.String())
		}
	}
	b.Reset()
	zapLogger(slog.New(slog.NewTextHandler(&b, nil))).Warn("careful")
	if b.Len() != 0 {
		t.Errorf("etcd's warnings are loud: %s", b.String())
	}
}
