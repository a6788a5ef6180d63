package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
)

// etcd measures puts to a cluster of three members, which sync them.
func etcd() peer {
	return peer{name: "etcd", guarantee: "2 of 3 have synced it", measure: func(ctx context.Context, dir string, depths []int, d time.Duration) ([]figures, error) {
		clients, err := freePorts()
		if err != nil {
			return nil, err
		}
		between, err := freePorts()
		if err != nil {
			return nil, err
		}
		m, err := startMembers(func(i int) []string {
			return []string{"serve-etcd", strconv.Itoa(i), filepath.Join(dir, strconv.Itoa(i)), strconv.Itoa(clients[i]), join(between)}
		})
		if err != nil {
			return nil, err
		}
		defer m.stop()
		c, err := clientv3.New(clientv3.Config{Endpoints: []string{"http://127.0.0.1:" + strconv.Itoa(clients[0])}, DialTimeout: 10 * time.Second})
		if err != nil {
			return nil, err
		}
		defer c.Close()
		payload := string(make([]byte, blockSize))
		put := func(ctx context.Context, worker int) error {
			_, err := c.Put(ctx, "log/"+strconv.Itoa(worker), payload)
			return err
		}
		err = m.until(ctx, "write to etcd", func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
			defer cancel()
			return put(ctx, 0)
		})
		if err != nil {
			return nil, err
		}
		return measureAll(ctx, depths, d, m, put)
	}}
}

// serveEtcd runs a member: number, folder, its port for clients, and the ports of all for each other.
func serveEtcd(args []string) error {
	if len(args) != 4 {
		return errors.New("serve-etcd is for peers' own use")
	}
	i, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	var cluster []string
	ports := strings.Split(args[3], ",")
	for n, p := range ports {
		cluster = append(cluster, fmt.Sprintf("e%d=http://127.0.0.1:%s", n, p))
	}
	cfg := embed.NewConfig()
	cfg.Name, cfg.Dir, cfg.LogLevel = "e"+args[0], args[1], "error"
	client, peer := url.URL{Scheme: "http", Host: "127.0.0.1:" + args[2]}, url.URL{Scheme: "http", Host: "127.0.0.1:" + ports[i]}
	cfg.ListenClientUrls, cfg.AdvertiseClientUrls = []url.URL{client}, []url.URL{client}
	cfg.ListenPeerUrls, cfg.AdvertisePeerUrls = []url.URL{peer}, []url.URL{peer}
	cfg.InitialCluster = strings.Join(cluster, ",")
	cfg.QuotaBackendBytes = 8 << 30
	e, err := embed.StartEtcd(cfg)
	if err != nil {
		return err
	}
	waitForEnd()
	e.Close()
	return nil
}
