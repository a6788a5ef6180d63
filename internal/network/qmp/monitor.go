package qmp

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"time"
)

// Timeout is how long a command of QEMU's monitor may take.
const Timeout = 30 * time.Second

// Monitor sends commands to QEMU, in its machine protocol (QMP).
type Monitor struct {
	Exchange func(ctx context.Context, request []byte) (*Reply, error)
	Close    func()
}

// Reply is the response to a command.
type Reply struct {
	Return json.RawMessage `json:"return"`
	Error  *struct {
		Desc string `json:"desc"`
	} `json:"error"`
}

// Call decodes the command's result into result, unless that is nil.
func (m *Monitor) Call(ctx context.Context, command string, arguments map[string]any, result any) error {
	request, err := json.Marshal(struct {
		Execute   string         `json:"execute"`
		Arguments map[string]any `json:"arguments,omitempty"`
	}{command, arguments})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, Timeout, fmt.Errorf("no answer within %v", Timeout))
	defer cancel()
	r, err := m.Exchange(ctx, request)
	switch {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("QEMU's %s: %w", command, context.Cause(ctx))
	case err != nil:
		return fmt.Errorf("QEMU's %s: %w", command, err)
	case r.Error != nil:
		return fmt.Errorf("QEMU refuses %s: %s", command, r.Error.Desc)
	case result == nil:
		return nil
	}
	return json.Unmarshal(r.Return, result)
}

// Dial connects to a unix socket of QEMU's option -qmp.
func Dial(ctx context.Context, path string) (*Monitor, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", path)
	if err != nil {
		return nil, err
	}
	in := json.NewDecoder(conn)
	m := &Monitor{Close: func() { _ = conn.Close() }}
	m.Exchange = func(ctx context.Context, request []byte) (*Reply, error) {
		defer context.AfterFunc(ctx, m.Close)()
		_, err := conn.Write(append(request, '\n'))
		for err == nil {
			var r Reply
			if err = in.Decode(&r); err == nil && (r.Return != nil || r.Error != nil) { // and not the greeting, or an event
				return &r, nil
			}
		}
		return nil, err
	}
	if err := m.Call(ctx, "qmp_capabilities", nil, nil); err != nil {
		m.Close()
		return nil, err
	}
	return m, nil
}
