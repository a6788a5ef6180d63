package server

import (
	"net/http"

	"github.com/go-chi/chi/v5"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/web"
)

// newRouter returns the router with a route for every operation in the contract.
func (s *Server) newRouter() *chi.Mux {
	ops := s.operations()
	r := chi.NewRouter()
	r.Use(s.identify, linger, s.observe, s.recoverPanic, s.shareWithOrigins, s.guardOrigin, s.route, answerEarly, s.applyPreference, s.admit, s.nameServers, s.requireView, s.validate)
	notFound := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.fail(w, r, errNoPath) })
	page := web.Handler(notFound)
	r.NotFound(notFound)

	r.Get("/v1/daemons", ops.ListDaemons)
	r.Put("/v1/daemons/{daemon_id}", ops.RegisterDaemon)
	r.Get("/v1/daemons/{daemon_id}", ops.GetDaemon)
	r.Delete("/v1/daemons/{daemon_id}", ops.DeleteDaemon)
	r.Post("/v1/daemons/{daemon_id}/heartbeat", ops.HeartbeatDaemon)
	r.Post("/v1/daemons/{daemon_id}/drain", ops.DrainDaemon)
	r.Post("/v1/daemons/{daemon_id}/undrain", ops.UndrainDaemon)
	r.Put("/v1/daemons/{daemon_id}/maintenance", ops.BeginMaintenance)
	r.Delete("/v1/daemons/{daemon_id}/maintenance", ops.EndMaintenance)
	r.Put("/v1/daemons/{daemon_id}/store", ops.ReportStore)
	r.Delete("/v1/daemons/{daemon_id}/store/copies/{copy_id}", ops.RemoveStoredCopy)

	r.Get("/v1/placements", ops.GetPlacement)

	r.Get("/v1/logs", ops.ListLogs)
	r.Post("/v1/logs", ops.CreateLog)
	r.Get("/v1/logs/{log}", ops.GetLog)
	r.Delete("/v1/logs/{log}", ops.DeleteLog)
	r.Post("/v1/logs/{log}/open", ops.OpenLog)
	r.Post("/v1/logs/{log}/grant", ops.GrantRead)
	r.Post("/v1/logs/{log}/renew", ops.RenewLog)
	r.Post("/v1/logs/{log}/close", ops.CloseLog)
	r.Post("/v1/logs/{log}/replicas", ops.ChangeReplicas)
	r.Post("/v1/logs/{log}/replacement", ops.StartReplacement)
	r.Delete("/v1/logs/{log}/replacement", ops.AbandonReplacement)
	r.Post("/v1/logs/{log}/events", ops.RecordLogEvent)

	r.Get("/v1/volumes", ops.ListVolumes)
	r.Post("/v1/volumes", s.withJobs(ops.CreateVolume))
	r.Get("/v1/volumes/{volume}", ops.GetVolume)
	r.Delete("/v1/volumes/{volume}", s.withJobs(ops.DeleteVolume))
	r.Patch("/v1/volumes/{volume}", s.withJobs(ops.UpdateVolume))
	r.Put("/v1/logs/{log}/owner", ops.SetLogOwner)
	r.Put("/v1/volumes/{volume}/store", ops.MoveVolumeStore)
	r.Post("/v1/volumes/{volume}/log", ops.ReplaceVolumeLog)
	r.Post("/v1/volumes/{volume}/retire", ops.RetireVolume)
	r.Post("/v1/volumes/{volume}/report", ops.ReportVolume)
	r.Post("/v1/volumes/{volume}/copies", ops.ChangeCopies)
	r.Post("/v1/volumes/{volume}/copies/move", ops.MoveCopy)
	r.Put("/v1/daemons/{daemon_id}/disks/{number}", ops.DrainDisk)
	r.Delete("/v1/daemons/{daemon_id}/disks/{number}", ops.ForgetDisk)
	r.Put("/v1/volumes/{volume}/copies/policy", withPreference(ops.SetCopyPolicy))
	r.Post("/v1/volumes/{volume}/move", ops.MoveVolume)
	r.Post("/v1/volumes/{volume}/arrived", ops.VolumeArrived)
	r.Post("/v1/volumes/{volume}/flattened", ops.VolumeFlattened)
	r.Post("/v1/volumes/{volume}/reconcile", ops.ReconcileVolume)
	r.Post("/v1/volumes/{volume}/resize", s.withJobs(ops.ResizeVolume))
	r.Post("/v1/volumes/{volume}/rollback", s.withJobs(ops.RollbackVolume))
	r.Get("/v1/volumes/{volume}/backups", s.unhurried(ops.ListVolumeBackups))
	r.Put("/v1/volumes/{volume}/name", withPreference(ops.RenameVolume))
	r.Put("/v1/volumes/{volume}/publication", ops.PublishVolume)
	r.Delete("/v1/volumes/{volume}/publication", ops.UnpublishVolume)
	r.Post(publicationReportPath, ops.ReportPublication)
	r.Get("/v1/volumes/{volume}/clients", ops.GetVolumeClients)
	r.Post("/v1/volumes/{volume}/clients", ops.ChangeVolumeClient)
	r.Put("/v1/volumes/{volume}/mappings/{host}", ops.MapVolume)
	r.Delete("/v1/volumes/{volume}/mappings/{host}", ops.UnmapVolume)
	r.Put(proxyPath, ops.AnnounceProxy)
	r.Get(hostsPath, ops.GetVolumeHosts)
	r.Post(hostsPath, ops.ListHost)
	r.Put(hostsPath+"/{entry_id}", ops.AnnounceGateway)
	r.Delete(hostsPath+"/{entry_id}", ops.ReleaseHost)
	r.Get("/v1/volumes/{volume}/snapshots", ops.ListSnapshots)
	r.Post("/v1/volumes/{volume}/snapshots", s.withJobs(ops.CreateSnapshot))
	r.Delete("/v1/volumes/{volume}/snapshots/{snapshot}", s.withJobs(ops.DeleteSnapshot))
	r.Get("/v1/volumes/{volume}/snapshots/{snapshot}", ops.GetSnapshot)
	r.Post(snapshotTasksPath, ops.NextSnapshotTask)
	r.Get("/v1/volumes/{volume}/snapshots/{snapshot}/content", s.downloading(s.sendSnapshot))
	r.Get("/v1/volumes/{volume}/snapshots/{snapshot}/changes", s.unhurried(ops.ListSnapshotChanges))
	r.Get(uploadPath, s.downloading(s.sendVolume))
	r.Put(uploadPath, s.uploadVolume)
	r.Post("/v1/transfer-claims", ops.ClaimTransfer)

	r.Get("/v1/volumes/{volume}/limits", ops.GetVolumeLimits)
	r.Put("/v1/volumes/{volume}/limits", withPreference(ops.SetVolumeLimits))
	r.Put("/v1/volumes/{volume}/growth", ops.ReserveGrowth)
	r.Get("/v1/master-keys", ops.ListMasterKeys)
	r.Put("/v1/volumes/{volume}/keys", ops.RecordVolumeKeys)
	r.Post("/v1/volumes/{volume}/keys/unwrap", s.confidential(ops.UnwrapVolumeKeys))
	r.Post("/v1/volumes/{volume}/keys/rewrap", ops.RewrapVolumeKeys)
	r.Get("/v1/quotas", ops.ListQuotas)
	r.Get("/v1/quotas/{kind}/{name}", ops.GetQuota)
	r.Put("/v1/quotas/{kind}/{name}", ops.SetQuota)
	r.Delete("/v1/quotas/{kind}/{name}", ops.DeleteQuota)

	r.Get("/v1/policies", ops.ListPolicies)
	r.Get("/v1/policies/{policy}", ops.GetPolicy)
	r.Put("/v1/policies/{policy}", ops.SetPolicy)
	r.Delete("/v1/policies/{policy}", ops.DeletePolicy)
	r.Get("/v1/targets", ops.ListTargets)
	r.Get("/v1/recovery-plan", s.unhurried(ops.PlanRecovery))
	r.Get("/v1/targets/{target}/backups", s.unhurried(ops.ListBackups))
	r.Get("/v1/volumes/{volume}/protection", ops.GetProtection)
	r.Patch("/v1/volumes/{volume}/protection", withPreference(ops.SetProtection))
	r.Post("/v1/volumes/{volume}/protection/report", ops.ReportProtection)

	r.Get(jobsPath, ops.ListJobs)
	r.Post(jobsPath, ops.CreateJob)
	r.Get(jobsPath+"/{job_id}", ops.GetJob)
	r.Delete(jobsPath+"/{job_id}", ops.CancelJob)
	r.Post(jobsPath+"/{job_id}/report", ops.ReportJob)
	r.Post("/v1/job-claims", ops.ClaimJob)

	r.Get("/v1/operators", ops.ListOperators)
	r.Post("/v1/operators/pause", ops.PauseOperators)
	r.Post("/v1/operators/resume", ops.ResumeOperators)
	r.Get("/v1/operators/settings", ops.GetOperatorSettings)
	r.Put("/v1/operators/settings", ops.SetOperatorLimits)
	r.Get("/v1/operators/{operator_id}", ops.GetOperator)
	r.Delete("/v1/operators/{operator_id}", ops.CancelOperator)
	r.Get("/v1/keys", ops.ListKeys)
	r.Post("/v1/keys/rotate", ops.RotateKeys)
	r.Post("/v1/keys/{key_id}/retire", ops.RetireKey)

	r.Get("/v1/destinations", ops.ListDestinations)
	r.Delete("/v1/destinations/{destination}", ops.ForgetDestination)
	r.Post("/v1/destinations/{destination}/test", ops.TestDestination)
	r.Put("/v1/silences/{kind}", ops.BeginSilence)
	r.Delete("/v1/silences/{kind}", ops.EndSilence)

	r.Get("/v1/status", ops.GetStatus)
	r.Get("/v1/space", ops.GetSpace)
	r.Get("/v1/history", ops.GetHistory)
	r.Get("/v1/journal", ops.ListJournal)
	r.Get("/v1/events", ops.GetEvents)

	r.Get("/healthz", ops.GetHealth)
	r.Get("/readyz", ops.GetReady)
	r.Method(http.MethodGet, "/metrics", s.metrics.handler())
	r.Get("/openapi.yaml", serve("application/yaml", openapi.Document()))
	r.Get("/openapi.json", serve("application/json", s.contract.json))

	r.Method(http.MethodGet, "/", page)
	r.Method(http.MethodGet, "/docs", page)
	r.Method(http.MethodGet, "/ui/{file}", page)
	return r
}

// operations returns the server's methods wrapped in the generated decoders.
func (s *Server) operations() *api.ServerInterfaceWrapper {
	return &api.ServerInterfaceWrapper{
		Handler: api.NewStrictHandlerWithOptions(s, []api.StrictMiddlewareFunc{s.gate, keepAuditAttrs},
			api.StrictHTTPServerOptions{
				RequestErrorHandlerFunc:  s.failDecode,
				ResponseErrorHandlerFunc: s.acceptOrFail,
			}),
		ErrorHandlerFunc: s.failDecode,
	}
}

var _ api.StrictServerInterface = (*Server)(nil)

// serve answers with the same body each time.
func serve(mediaType string, body []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", mediaType)
		_, _ = w.Write(body) // An error means that the client has disconnected.
	}
}
