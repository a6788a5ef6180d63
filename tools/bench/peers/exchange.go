package main

import (
	"bufio"
	"context"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// bareExchange measures tools/bench/exchange.c.
func bareExchange(program string) peer {
	return peer{name: "bare exchange in C", guarantee: "2 of 3 have received it", measure: func(ctx context.Context, _ string, depths []int, d time.Duration) ([]figures, error) {
		var all []figures
		for _, depth := range depths {
			f, err := exchange(ctx, program, depth, d)
			if err != nil {
				return nil, err
			}
			all = append(all, f)
		}
		return all, nil
	}}
}

func exchange(ctx context.Context, program string, depth int, d time.Duration) (figures, error) {
	block := strconv.Itoa(blockSize)
	args := []string{"run", block, strconv.Itoa(depth), strconv.FormatInt(d.Milliseconds(), 10)}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var servers []*exec.Cmd
	for range 3 {
		cmd := exec.CommandContext(ctx, program, "serve", block)
		out, err := cmd.StdoutPipe()
		if err == nil {
			err = cmd.Start()
		}
		if err != nil {
			return figures{}, err
		}
		defer func() { _ = cmd.Process.Kill() }() // unless it has ended with its client
		port, err := bufio.NewReader(out).ReadString('\n')
		if err != nil {
			return figures{}, fmt.Errorf("the port of %s: %w", program, err)
		}
		servers, args = append(servers, cmd), append(args, strings.TrimSpace(port))
	}
	out, err := output(ctx, program, args...)
	if err != nil {
		return figures{}, err
	}
	var f figures
	if _, err := fmt.Sscan(string(out), &f.Rate, &f.P50, &f.P99, &f.CPU); err != nil {
		return figures{}, fmt.Errorf("read the result of %s: %w: %q", program, err, out)
	}
	for _, cmd := range servers { // they end with the client
		if err := cmd.Wait(); err != nil {
			return figures{}, err
		}
		cpu := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
		f.CPU += float64(cpu) / 1e3 / (f.Rate * d.Seconds())
	}
	return f, nil
}
