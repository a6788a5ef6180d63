package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// gravenOn measures a log on a medium, with the program's own benchmark.
func gravenOn(program, media string) peer {
	guarantee := "2 of 3 have synced it"
	if media == "volatile" {
		guarantee = "2 of 3 have it in memory"
	}
	return peer{name: "Graven, " + media, guarantee: guarantee, measure: func(ctx context.Context, dir string, depths []int, d time.Duration) ([]figures, error) {
		var texts []string
		for _, depth := range depths {
			texts = append(texts, strconv.Itoa(depth))
		}
		out, err := output(ctx, program, "bench", "log", "-o", "json", "--media", media, "--dir", dir, "--rounds", "1",
			"--depth", strings.Join(texts, ","), "--duration", d.String(), "--block", strconv.Itoa(blockSize))
		if err != nil {
			return nil, err
		}
		var result struct {
			Items []struct {
				Log struct {
					Rate float64 `json:"ops_per_second"`
					P50  float64 `json:"p50_seconds"`
					P99  float64 `json:"p99_seconds"`
					CPU  float64 `json:"cpu_seconds_per_op"`
				} `json:"log"`
			} `json:"items"`
		}
		if err := json.Unmarshal(out, &result); err != nil || len(result.Items) != len(depths) {
			return nil, fmt.Errorf("read the result of %s: %w: %.200s", program, err, out)
		}
		var all []figures
		for _, i := range result.Items {
			all = append(all, figures{Rate: i.Log.Rate, P50: 1e6 * i.Log.P50, P99: 1e6 * i.Log.P99, CPU: 1e6 * i.Log.CPU})
		}
		return all, nil
	}}
}

// output runs a program and returns what it prints. An error has what it wrote to stderr.
func output(ctx context.Context, program string, args ...string) ([]byte, error) {
	out, err := exec.CommandContext(ctx, program, args...).Output()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return nil, fmt.Errorf("%s: %w: %s", program, err, strings.TrimSpace(string(exit.Stderr)))
	}
	return out, err
}
