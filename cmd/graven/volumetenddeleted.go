package main

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/mirror"
)

// tendDeleted makes the copies of a volume complete that was deleted before its clones. It opens no log, so the clones' gateways go on.
func (a *app) tendDeleted(ctx context.Context, api *openapi.ClientWithResponses, volumeID string, log *slog.Logger) error {
	reach, err := a.reach(way{via: string(verbs.TCP)})
	if err != nil {
		return err
	}
	store, list, err := a.openCopies(ctx, api, reach, volumeID, mirror.Options{Logger: log, Grace: tendGrace})
	if err != nil {
		return unlessNotFound(err)
	}
	defer func() { _ = store.Close() }() // what it has done is durable
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(tendStall, func() { cancel(errStalled) })
	defer stalled.Stop()
	if err := keepDeleted(ctx, store); err != nil {
		return err
	}
	for last := int64(0); ; {
		if err := sleep(ctx, tendPoll); err != nil || store.Settled() {
			return err
		}
		if left := store.Progress().Bytes; left != last {
			last = left
			stalled.Reset(tendStall)
		}
		_, err := list.Change(ctx, mirror.Change{})
		if p, ok := errors.AsType[*openapi.ProblemError](err); ok && p.Problem.Status < http.StatusInternalServerError { // the last clone is gone, or this daemon's copy
			return unlessNotFound(err)
		}
	}
}

// unlessNotFound returns nil for the error of a volume of which nothing is left.
func unlessNotFound(err error) error {
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil
	}
	return err
}
