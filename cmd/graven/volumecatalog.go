package main

import (
	"cmp"
	"context"
	"errors"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/poolcmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/adoption"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/objects"
)

// knownVolumes returns all volumes of the cluster, with what can be adopted.
func knownVolumes(ctx context.Context, api *openapi.ClientWithResponses) (all openapi.VolumeList, err error) {
	for params := (openapi.ListVolumesParams{Unlisted: new(true)}); ; {
		rsp, err := ui.Checked(api.ListVolumesWithResponse(ctx, &params))
		if openapi.IsProblem(err, openapi.ProblemInvalidRequest) {
			return all, errors.New("an API server older than 0.7.0 answers, which can't adopt volumes: upgrade all API servers")
		}
		if err != nil {
			return all, err
		}
		page, err := ui.Decoded[openapi.VolumeList](rsp.Body)
		all.Items, all.Unlisted, all.Retired = append(all.Items, page.Items...), page.Unlisted, page.Retired
		if err != nil || page.Continue == "" {
			return all, err
		}
		params.Continue = &page.Continue
	}
}

// errIsDisk comes with the catalog of a store disk's folder, from which nothing can be adopted.
var errIsDisk = errors.New("the folder is a store disk")

// readCatalog returns the volumes in a place, and the store as a volume's record names it.
func (a *app) readCatalog(ctx context.Context, api *openapi.ClientWithResponses, known *openapi.VolumeList, place string) (*adoption.Catalog, openapi.VolumeStore, error) {
	defer a.ShowWhile(func() string { return "looking for volumes" })()
	c, at := adoption.NewCatalog(known), openapi.VolumeStore{StoreID: uuid.NewString(), URL: clusterStore}
	if place == clusterStore {
		reach, err := a.Daemons(ui.TransportFlags{Via: string(verbs.TCP)})
		if err != nil {
			return nil, at, err
		}
		key, config := reach.Proof()
		return c, at, c.ReadDisks(ctx, adoption.Disks{TLS: config, Copies: func(ctx context.Context, id string) (*openapi.CopySet, error) {
			rsp, err := ui.Checked(api.ChangeCopiesWithResponse(apiclient.Repeatable(ctx), id, openapi.ChangeCopiesRequest{ClientKey: key, Unlisted: true}))
			if err != nil {
				return nil, err
			}
			set, err := ui.Decoded[openapi.CopySet](rsp.Body)
			return &set, err
		}}, known.Unlisted)
	}
	where, _, err := parseStore(place)
	if err != nil {
		return nil, at, err
	}
	store, id, err := objects.Find(ctx, where)
	if errors.Is(err, objects.ErrNoStore) {
		if where.Dir != "" {
			if err := c.ReadDisk(ctx, where.Dir); !errors.Is(err, copies.ErrNoDisk) {
				return c, at, cmp.Or(err, errIsDisk)
			}
		}
		return nil, at, ui.WithHint(err, "name the folder or the prefix that the volumes were created in, and check that it is mounted")
	}
	if err != nil {
		return nil, at, err
	}
	defer func() { _ = store.Close() }() // it was only read
	return c, openapi.VolumeStore{StoreID: id, URL: where.String()}, c.ReadStore(ctx, store)
}

// catalogs returns the functions that `store ls` needs.
func (a *app) catalogs() poolcmd.Catalogs {
	return poolcmd.Catalogs{Known: knownVolumes, Read: func(ctx context.Context, api *openapi.ClientWithResponses, known *openapi.VolumeList, place string) (*adoption.Catalog, error) {
		c, _, err := a.readCatalog(ctx, api, known, place)
		if errors.Is(err, errIsDisk) {
			err = nil
		}
		return c, err
	}}
}
