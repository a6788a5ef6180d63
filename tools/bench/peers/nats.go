package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// jetStream measures a stream with three replicas in files. NATS syncs them every two minutes, or always.
func jetStream(always bool) peer {
	p := peer{name: "NATS JetStream R3", guarantee: "2 of 3 have written it, not synced"}
	if always {
		p.name, p.guarantee = "NATS JetStream R3, sync always", "2 of 3 have synced it"
	}
	p.measure = func(ctx context.Context, dir string, depths []int, d time.Duration) ([]figures, error) {
		clients, err := freePorts()
		if err != nil {
			return nil, err
		}
		routes, err := freePorts()
		if err != nil {
			return nil, err
		}
		m, err := startMembers(func(i int) []string {
			return []string{"serve-nats", strconv.Itoa(i), filepath.Join(dir, strconv.Itoa(i)), strconv.FormatBool(always), strconv.Itoa(clients[i]), join(routes)}
		})
		if err != nil {
			return nil, err
		}
		defer m.stop()
		var conn *nats.Conn
		err = m.until(ctx, "connect to NATS", func(context.Context) (err error) {
			conn, err = nats.Connect("nats://127.0.0.1:" + strconv.Itoa(clients[0]))
			return err
		})
		if err != nil {
			return nil, err
		}
		defer conn.Close()
		js, err := jetstream.New(conn)
		if err != nil {
			return nil, err
		}
		err = m.until(ctx, "create a stream", func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
			defer cancel()
			_, err := js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{
				Name: "log", Subjects: []string{"log"}, Replicas: 3, Storage: jetstream.FileStorage, MaxBytes: 256 << 20,
			})
			return err
		})
		if err != nil {
			return nil, err
		}
		payload := make([]byte, blockSize)
		return measureAll(ctx, depths, d, m, func(ctx context.Context, _ int) error {
			_, err := js.Publish(ctx, "log", payload)
			return err
		})
	}
	return p
}

// measureAll measures each depth, after a short warm-up.
func measureAll(ctx context.Context, depths []int, d time.Duration, m *members, write func(ctx context.Context, worker int) error) ([]figures, error) {
	if _, err := drive(ctx, 8, d/4, m.pids(), write); err != nil {
		return nil, err
	}
	var all []figures
	for _, depth := range depths {
		f, err := drive(ctx, depth, d, m.pids(), write)
		if err != nil {
			return nil, err
		}
		all = append(all, f)
	}
	return all, nil
}

// serveNATS runs a member: number, folder, whether to sync always, its port, and the ports of all routes.
func serveNATS(args []string) error {
	if len(args) != 5 {
		return errors.New("serve-nats is for peers' own use")
	}
	i, _ := strconv.Atoi(args[0])
	port, _ := strconv.Atoi(args[3])
	routes := strings.Split(args[4], ",")
	own, err := strconv.Atoi(routes[i])
	if err != nil {
		return err
	}
	o := &server.Options{
		ServerName: "n" + args[0], Host: "127.0.0.1", Port: port, JetStream: true, StoreDir: args[1], SyncAlways: args[2] == "true", NoSigs: true,
		Cluster: server.ClusterOpts{Name: "peers", Host: "127.0.0.1", Port: own},
	}
	for _, r := range routes {
		o.Routes = append(o.Routes, &url.URL{Scheme: "nats", Host: "127.0.0.1:" + r})
	}
	s, err := server.NewServer(o)
	if err != nil {
		return err
	}
	s.Start()
	waitForEnd()
	s.Shutdown()
	s.WaitForShutdown()
	return nil
}

func waitForEnd() {
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGTERM, syscall.SIGINT)
	<-c
}

// freePorts returns three ports of this host that were free a moment ago.
func freePorts() ([]int, error) {
	var ports []int
	for range 3 {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, fmt.Errorf("find a free port: %w", err)
		}
		defer ln.Close()
		ports = append(ports, ln.Addr().(*net.TCPAddr).Port)
	}
	return ports, nil
}

func join(ports []int) string {
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(ports), " ", ","), "[]")
}
