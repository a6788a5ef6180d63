package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
)

// keyPoll is the interval between checks of the keys while daemons store a new one.
const keyPoll = 200 * time.Millisecond

func newKey(a *app) *cobra.Command {
	return group("key", "Show and rotate the keys that sign grants",
		`Show and rotate the keys that sign grants. A grant allows a writer to write a
log; the API servers issue it, and daemons verify it. All servers share the
private key. See docs/operate/security.md.`,
		newKeyLs(a), newKeyRotate(a), newKeyRetire(a))
}

func newKeyLs(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     "ls",
		Short:   "List the keys, the newest last",
		Example: `  graven key ls`,
		Args:    exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := a.client()
			if err != nil {
				return err
			}
			rsp, err := checked(api.ListKeysWithResponse(cmd.Context()))
			if err != nil {
				return err
			}
			return a.showKeys(rsp.Body)
		},
	}
}

func (a *app) showKeys(body []byte) error {
	ring, err := decoded[openapi.KeyRing](body)
	if err != nil {
		return err
	}
	return a.show(body, func(t *table) {
		t.row("KEY", "STATE", "CREATED", "PUBLIC KEY")
		for _, k := range ring.Items {
			t.row(k.KeyID, k.State, t.stamp(k.CreatedAt), k.PublicKey)
		}
	})
}

func newKeyRotate(a *app) *cobra.Command {
	var noWait bool
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "rotate",
		Short: "Create a key, and use it when every live daemon has stored it",
		Long: `Create a key, and sign with it when every live daemon has stored it on its
disk. Writers are not affected: each gets a grant with the new key when it
renews its lease. The previous key stays valid until ` + "`graven key retire`" + `.

The rotation continues if this command is interrupted, or with --no-wait. If
you run the command again, it waits for the same key.`,
		Example: `  graven key rotate
  graven key rotate --timeout 1m`,
		Args: exactly(),
	}
	cmd.Flags().BoolVar(&noWait, "no-wait", false, "return as soon as the key is published")
	timeoutFlag(cmd.Flags(), &timeout)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		ctx, cancel, err := withTimeout(cmd.Context(), timeout)
		if err != nil {
			return err
		}
		defer cancel()
		return a.rotateKeys(ctx, noWait)
	}
	return cmd
}

func (a *app) rotateKeys(ctx context.Context, noWait bool) error {
	api, err := a.client()
	if err != nil {
		return err
	}
	rsp, err := checked(api.RotateKeysWithResponse(ctx))
	if openapi.IsProblem(err, openapi.ProblemKeyInUse) {
		return withHint(err, "list the keys with `graven key ls`, and retire old ones with `graven key retire KEY`")
	}
	if err != nil {
		return err
	}
	body := rsp.Body
	for told := ""; ; {
		ring, err := decoded[openapi.KeyRing](body)
		if err != nil {
			return err
		}
		if noWait || !published(&ring) {
			return a.showKeys(body)
		}
		if now := strings.Join(ring.Waiting, ", "); now != told && now != "" {
			told = now
			note(a.err, "waiting for %s to store the new key", now)
		}
		select {
		case <-time.After(keyPoll):
		case <-ctx.Done():
			return withHint(fmt.Errorf("the new key is not in use yet, %s: %w", waitingText(told), context.Cause(ctx)),
				"it will be when those daemons have stored it or are down; check with `graven key ls`")
		}
		now, err := checked(api.ListKeysWithResponse(ctx))
		if err != nil && ctx.Err() == nil {
			return err
		}
		if err == nil {
			body = now.Body
		}
	}
}

func published(r *openapi.KeyRing) bool {
	for _, k := range r.Items {
		if k.State == openapi.KeyPublished {
			return true
		}
	}
	return false
}

func waitingText(daemons string) string {
	if daemons == "" {
		return "although every live daemon has stored it"
	}
	return "it waits for " + daemons
}

func newKeyRetire(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "retire KEY",
		Short: "Invalidate an old key, such as one that has leaked",
		Long: `Invalidate an old key, such as one that has leaked: daemons refuse new writers
whose grants it has signed. Writers that a daemon already serves can continue
and reconnect. All other writers get a new grant within seconds, when they renew
their lease.`,
		Example: `  graven key retire 9f86d081884c7d65`,
		Args:    exactly("KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			api, err := a.client()
			if err != nil {
				return err
			}
			rsp, err := checked(api.RetireKeyWithResponse(cmd.Context(), args[0]))
			if openapi.IsProblem(err, openapi.ProblemKeyInUse) {
				return withHint(err, "rotate the keys first, with `graven key rotate`")
			}
			if openapi.IsProblem(err, openapi.ProblemNotFound) {
				return withHint(err, "list the keys with `graven key ls`")
			}
			if err != nil {
				return err
			}
			return a.showKeys(rsp.Body)
		},
	}
}
