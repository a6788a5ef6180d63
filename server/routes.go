package server

import (
	"net/http"

	"github.com/go-chi/chi/v5"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/openapi/manageops"
	"github.com/gravenio/graven/openapi/volumeops"
	"github.com/gravenio/graven/web"
)

// newRouter returns the router with a route for every operation in the contract.
func (s *Server) newRouter() *chi.Mux {
	api, volumeAPI, manageAPI, api11 := s.operations(), s.volumeOps(), s.manageOps(), s.api11()
	r := chi.NewRouter()
	r.Use(s.identify, linger, s.observe, s.recoverPanic, s.shareWithOrigins, s.guardOrigin, s.route, answerEarly, s.applyPreference, s.admit, s.nameServers, s.requireView, s.validate)
	notFound := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.fail(w, r, errNoPath) })
	page := web.Handler(notFound)
	r.NotFound(notFound)

	r.Get("/v1/daemons", api.ListDaemons)
	r.Put("/v1/daemons/{daemon_id}", api.RegisterDaemon)
	r.Get("/v1/daemons/{daemon_id}", api.GetDaemon)
	r.Delete("/v1/daemons/{daemon_id}", api.DeleteDaemon)
	r.Post("/v1/daemons/{daemon_id}/heartbeat", api.HeartbeatDaemon)
	r.Post("/v1/daemons/{daemon_id}/drain", api.DrainDaemon)
	r.Post("/v1/daemons/{daemon_id}/undrain", api.UndrainDaemon)
	r.Put("/v1/daemons/{daemon_id}/maintenance", manageAPI.BeginMaintenance)
	r.Delete("/v1/daemons/{daemon_id}/maintenance", manageAPI.EndMaintenance)
	r.Put("/v1/daemons/{daemon_id}/store", api.ReportStore)
	r.Delete("/v1/daemons/{daemon_id}/store/copies/{copy_id}", api.RemoveStoredCopy)

	r.Get("/v1/placements", api.GetPlacement)

	r.Get("/v1/logs", api.ListLogs)
	r.Post("/v1/logs", api.CreateLog)
	r.Get("/v1/logs/{log}", api.GetLog)
	r.Delete("/v1/logs/{log}", api.DeleteLog)
	r.Post("/v1/logs/{log}/open", api.OpenLog)
	r.Post("/v1/logs/{log}/grant", api.GrantRead)
	r.Post("/v1/logs/{log}/renew", api.RenewLog)
	r.Post("/v1/logs/{log}/close", api.CloseLog)
	r.Post("/v1/logs/{log}/replicas", api.ChangeReplicas)
	r.Post("/v1/logs/{log}/replacement", api.StartReplacement)
	r.Delete("/v1/logs/{log}/replacement", api.AbandonReplacement)
	r.Post("/v1/logs/{log}/events", api.RecordLogEvent)

	r.Get("/v1/volumes", api.ListVolumes)
	r.Post("/v1/volumes", s.withJobs(api.CreateVolume))
	r.Get("/v1/volumes/{volume}", api.GetVolume)
	r.Delete("/v1/volumes/{volume}", s.withJobs(api.DeleteVolume))
	r.Patch("/v1/volumes/{volume}", s.withJobs(manageAPI.UpdateVolume))
	r.Put("/v1/logs/{log}/owner", api.SetLogOwner)
	r.Put("/v1/volumes/{volume}/store", api.MoveVolumeStore)
	r.Post("/v1/volumes/{volume}/log", api.ReplaceVolumeLog)
	r.Post("/v1/volumes/{volume}/retire", api.RetireVolume)
	r.Post("/v1/volumes/{volume}/report", api.ReportVolume)
	r.Post("/v1/volumes/{volume}/copies", api.ChangeCopies)
	r.Post("/v1/volumes/{volume}/copies/move", volumeAPI.MoveCopy)
	r.Put("/v1/daemons/{daemon_id}/disks/{number}", volumeAPI.DrainDisk)
	r.Delete("/v1/daemons/{daemon_id}/disks/{number}", volumeAPI.ForgetDisk)
	r.Put("/v1/volumes/{volume}/copies/policy", withPreference(volumeAPI.SetCopyPolicy))
	r.Post("/v1/volumes/{volume}/move", api.MoveVolume)
	r.Post("/v1/volumes/{volume}/arrived", api.VolumeArrived)
	r.Post("/v1/volumes/{volume}/flattened", volumeAPI.VolumeFlattened)
	r.Post("/v1/volumes/{volume}/reconcile", volumeAPI.ReconcileVolume)
	r.Post("/v1/volumes/{volume}/resize", s.withJobs(api.ResizeVolume))
	r.Post("/v1/volumes/{volume}/rollback", s.withJobs(api11.RollbackVolume))
	r.Get("/v1/volumes/{volume}/backups", s.unhurried(api11.ListVolumeBackups))
	r.Put("/v1/volumes/{volume}/name", withPreference(api.RenameVolume))
	r.Put("/v1/volumes/{volume}/publication", volumeAPI.PublishVolume)
	r.Delete("/v1/volumes/{volume}/publication", volumeAPI.UnpublishVolume)
	r.Post(publicationReportPath, volumeAPI.ReportPublication)
	r.Get("/v1/volumes/{volume}/clients", volumeAPI.GetVolumeClients)
	r.Post("/v1/volumes/{volume}/clients", volumeAPI.ChangeVolumeClient)
	r.Put("/v1/volumes/{volume}/mappings/{host}", s.api12().MapVolume)
	r.Delete("/v1/volumes/{volume}/mappings/{host}", s.api12().UnmapVolume)
	r.Put(proxyPath, volumeAPI.AnnounceProxy)
	r.Get(hostsPath, api.GetVolumeHosts)
	r.Post(hostsPath, api.ListHost)
	r.Put(hostsPath+"/{entry_id}", api.AnnounceGateway)
	r.Delete(hostsPath+"/{entry_id}", api.ReleaseHost)
	r.Get("/v1/volumes/{volume}/snapshots", api.ListSnapshots)
	r.Post("/v1/volumes/{volume}/snapshots", s.withJobs(api.CreateSnapshot))
	r.Delete("/v1/volumes/{volume}/snapshots/{snapshot}", s.withJobs(api.DeleteSnapshot))
	r.Get("/v1/volumes/{volume}/snapshots/{snapshot}", manageAPI.GetSnapshot)
	r.Post(snapshotTasksPath, api.NextSnapshotTask)
	r.Get("/v1/volumes/{volume}/snapshots/{snapshot}/content", s.downloading(s.sendSnapshot))
	r.Get("/v1/volumes/{volume}/snapshots/{snapshot}/changes", s.unhurried(volumeAPI.ListSnapshotChanges))
	r.Get(uploadPath, s.downloading(s.sendVolume))
	r.Put(uploadPath, s.uploadVolume)
	r.Post("/v1/transfer-claims", volumeAPI.ClaimTransfer)

	r.Get("/v1/volumes/{volume}/limits", manageAPI.GetVolumeLimits)
	r.Put("/v1/volumes/{volume}/limits", withPreference(manageAPI.SetVolumeLimits))
	r.Put("/v1/volumes/{volume}/growth", manageAPI.ReserveGrowth)
	r.Get("/v1/master-keys", manageAPI.ListMasterKeys)
	r.Put("/v1/volumes/{volume}/keys", manageAPI.RecordVolumeKeys)
	r.Post("/v1/volumes/{volume}/keys/unwrap", s.confidential(manageAPI.UnwrapVolumeKeys))
	r.Post("/v1/volumes/{volume}/keys/rewrap", manageAPI.RewrapVolumeKeys)
	r.Get("/v1/quotas", manageAPI.ListQuotas)
	r.Get("/v1/quotas/{kind}/{name}", manageAPI.GetQuota)
	r.Put("/v1/quotas/{kind}/{name}", manageAPI.SetQuota)
	r.Delete("/v1/quotas/{kind}/{name}", manageAPI.DeleteQuota)

	r.Get("/v1/policies", manageAPI.ListPolicies)
	r.Get("/v1/policies/{policy}", manageAPI.GetPolicy)
	r.Put("/v1/policies/{policy}", manageAPI.SetPolicy)
	r.Delete("/v1/policies/{policy}", manageAPI.DeletePolicy)
	r.Get("/v1/targets", manageAPI.ListTargets)
	r.Get("/v1/recovery-plan", s.unhurried(s.api12().PlanRecovery))
	r.Get("/v1/targets/{target}/backups", s.unhurried(manageAPI.ListBackups))
	r.Get("/v1/volumes/{volume}/protection", manageAPI.GetProtection)
	r.Patch("/v1/volumes/{volume}/protection", withPreference(manageAPI.SetProtection))
	r.Post("/v1/volumes/{volume}/protection/report", manageAPI.ReportProtection)

	r.Get(jobsPath, volumeAPI.ListJobs)
	r.Post(jobsPath, volumeAPI.CreateJob)
	r.Get(jobsPath+"/{job_id}", volumeAPI.GetJob)
	r.Delete(jobsPath+"/{job_id}", volumeAPI.CancelJob)
	r.Post(jobsPath+"/{job_id}/report", volumeAPI.ReportJob)
	r.Post("/v1/job-claims", volumeAPI.ClaimJob)

	r.Get("/v1/operators", api.ListOperators)
	r.Post("/v1/operators/pause", api.PauseOperators)
	r.Post("/v1/operators/resume", api.ResumeOperators)
	r.Get("/v1/operators/settings", api.GetOperatorSettings)
	r.Put("/v1/operators/settings", api.SetOperatorLimits)
	r.Get("/v1/operators/{operator_id}", api.GetOperator)
	r.Delete("/v1/operators/{operator_id}", api.CancelOperator)
	r.Get("/v1/keys", api.ListKeys)
	r.Post("/v1/keys/rotate", api.RotateKeys)
	r.Post("/v1/keys/{key_id}/retire", api.RetireKey)

	r.Get("/v1/destinations", api11.ListDestinations)
	r.Delete("/v1/destinations/{destination}", api11.ForgetDestination)
	r.Post("/v1/destinations/{destination}/test", api11.TestDestination)
	r.Put("/v1/silences/{kind}", api11.BeginSilence)
	r.Delete("/v1/silences/{kind}", api11.EndSilence)

	r.Get("/v1/status", api.GetStatus)
	r.Get("/v1/space", volumeAPI.GetSpace)
	r.Get("/v1/history", api.GetHistory)
	r.Get("/v1/journal", api.ListJournal)
	r.Get("/v1/events", api.GetEvents)

	r.Get("/healthz", api.GetHealth)
	r.Get("/readyz", api.GetReady)
	r.Method(http.MethodGet, "/metrics", s.metrics.handler())
	r.Get("/openapi.yaml", serve("application/yaml", openapi.Document()))
	r.Get("/openapi.json", serve("application/json", s.contract.json))

	r.Method(http.MethodGet, "/", page)
	r.Method(http.MethodGet, "/docs", page)
	r.Method(http.MethodGet, "/ui/{file}", page)
	return r
}

// operations returns the server's methods wrapped in the generated decoders.
func (s *Server) operations() *openapi.ServerInterfaceWrapper {
	return &openapi.ServerInterfaceWrapper{
		Handler: openapi.NewStrictHandlerWithOptions(s, []openapi.StrictMiddlewareFunc{keepAuditAttrs}, openapi.StrictHTTPServerOptions{
			RequestErrorHandlerFunc:  s.failDecode,
			ResponseErrorHandlerFunc: s.acceptOrFail,
		}),
		ErrorHandlerFunc: s.failDecode,
	}
}

// volumeOps is operations for those of package volumeops.
func (s *Server) volumeOps() *volumeops.ServerInterfaceWrapper {
	audit := func(next volumeops.StrictHandlerFunc, id string) volumeops.StrictHandlerFunc {
		return volumeops.StrictHandlerFunc(keepAuditAttrs(openapi.StrictHandlerFunc(next), id))
	}
	return &volumeops.ServerInterfaceWrapper{
		Handler: volumeops.NewStrictHandlerWithOptions(volumeOps{s}, []volumeops.StrictMiddlewareFunc{audit}, volumeops.StrictHTTPServerOptions{
			RequestErrorHandlerFunc:  s.failDecode,
			ResponseErrorHandlerFunc: s.acceptOrFail,
		}),
		ErrorHandlerFunc: s.failDecode,
	}
}

// manageOps implements manageops.StrictServerInterface.
type manageOps struct{ *Server }

// manageOps is operations for those of package manageops.
func (s *Server) manageOps() *manageops.ServerInterfaceWrapper {
	audit := func(next manageops.StrictHandlerFunc, id string) manageops.StrictHandlerFunc {
		return manageops.StrictHandlerFunc(keepAuditAttrs(openapi.StrictHandlerFunc(next), id))
	}
	return &manageops.ServerInterfaceWrapper{
		Handler: manageops.NewStrictHandlerWithOptions(manageOps{s}, []manageops.StrictMiddlewareFunc{audit},
			manageops.StrictHTTPServerOptions{
				RequestErrorHandlerFunc:  s.failDecode,
				ResponseErrorHandlerFunc: s.acceptOrFail,
			}),
		ErrorHandlerFunc: s.failDecode,
	}
}

var _ openapi.StrictServerInterface = (*Server)(nil)

// serve answers with the same body each time.
func serve(mediaType string, body []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", mediaType)
		_, _ = w.Write(body) // An error means that the client has disconnected.
	}
}
