openapi: 3.0.3
info:
  title: Graven
  version: v1
  license:
    name: Apache-2.0
    url: https://www.apache.org/licenses/LICENSE-2.0
  description: |
    The API of Graven's control plane. The control plane knows the daemons, places the replicas of each log on them, and
    lets one client at a time write a log. Log data does not pass through this API: writers send it to the daemons.

    **Conventions.** Bodies are JSON. Sizes are in bytes, durations in whole seconds, times in RFC 3339 and UTC. An LSN
    (log sequence number) is a byte position in a log. IDs match `[a-z0-9][a-z0-9._-]{0,62}`; an encoded slash (`%2F`) in a
    path is refused. Lists are `{"items": [...], "continue": "..."}`: repeat the request with `continue` for the next page.
    Single objects carry an `ETag`; writes that take `If-Match` answer 412 if the object has changed since. A create, open,
    replacement, upload or event that is repeated with the same `Idempotency-Key` returns the first answer again. Repeat a `DELETE`
    whose answer was lost: 404 `not-found` then means that the object is deleted.

    **Jobs.** The routes that create, snapshot, resize and delete volumes create a job, which the volume's gateway or an agent does.
    The answer is the result, the job's problem, or after 5 seconds 202 with the job. `Prefer: wait=N` changes only that time.
    `/v1/jobs` has the other changes, such as rollbacks.

    **Content.** A disk or a snapshot can be downloaded, and a disk can be uploaded. The server streams such data from or to an agent or
    the volume's gateway, and keeps none.

    **Servers.** With `--follow-members`, a server's answers have the header `Graven-Servers`: the URLs of all servers, separated by
    commas. A client that runs for long can add these to its list.

    **Methods.** Every path that takes `GET` takes `HEAD`. `OPTIONS` lists a path's methods in `Allow` and needs no
    authentication. On `/readyz` it answers 503 whenever `GET` would, because some load balancers check with `OPTIONS`.

    **Authentication and roles.** A server that runs with identities (TLS) authenticates every client: by the certificate of
    its connection, or by a bearer token in `Authorization`. `x-roles` of each operation lists the roles that may call it:
    viewer, client, daemon, admin. An admin may call every operation; `anybody` means that no authentication is needed. In
    addition, a log can be used only by its owner and the owner's groups, and a daemon ID only by the certificate name that
    registered it. A server without identities treats every client as an admin.

    **Internal operations** (`x-internal`) are steps of the protocols of gateways, agents and the writers of logs. They stay
    compatible like all others, but users don't need them, and code generators can leave them out.

    **Audit log.** The server records every call that could change something, whether it succeeded or was refused: the
    client, the operation, and the client's address. Of the two operations that renew leases (`x-audit: refusals`) it
    records only refused calls. The journal also keeps the events that an operator may need to look up later.

    **Unknown members** of a body are refused, since they may be typing errors. Daemons, writers and gateways may be newer than
    the server: in their operations (`x-ignores-unknown`), it ignores members that it doesn't know.

    **Errors** are `application/problem+json` (RFC 9457). Branch on `type`, never on `title` or `detail`:

    | type | status | cause, and what to do |
    | --- | --- | --- |
    | `about:blank` | any | see the status; a 500 carries only the request ID, which finds the error in the server's log |
    | `urn:graven:problem:invalid-request` | 400 | `fields` lists each wrong field and the rule it breaks |
    | `urn:graven:problem:ttl-too-short` | 400 | the requested lease is shorter than the server supports; `detail` names the minimum |
    | `urn:graven:problem:upload-incomplete` | 400 | the upload has stalled or was cut off; `detail` says what has become of the disk |
    | `urn:graven:problem:unauthenticated` | 401 | the client sent neither a certificate nor a token, or its certificate has no name; see `WWW-Authenticate` |
    | `urn:graven:problem:token-invalid` | 401 | the token is malformed, belongs to another cluster, or is signed with an unknown key |
    | `urn:graven:problem:token-expired` | 401 | the token has expired: get a new one |
    | `urn:graven:problem:forbidden` | 403 | none of the client's roles may call this operation; `detail` names those that may |
    | `urn:graven:problem:foreign-daemon` | 403 | the daemon ID is bound to the name of another certificate |
    | `urn:graven:problem:foreign-log` | 403 | the log has another owner, or the calling daemon has no replica of it |
    | `urn:graven:problem:forbidden-origin` | 403 | the request names a host that the server does not serve, or comes from another site's web page |
    | `urn:graven:problem:not-found` | 404 | no such path, daemon or log |
    | `urn:graven:problem:lease-expired` | 404 | the lease has expired: a daemon must register again, a writer must open the log again |
    | `urn:graven:problem:method-not-allowed` | 405 | the path does not take this method; see `Allow` |
    | `urn:graven:problem:address-in-use` | 409 | another live daemon uses this address in the TCP or the RDMA network |
    | `urn:graven:problem:conflict` | 409 | the object was changed at the same time, or its state forbids this request; read it again |
    | `urn:graven:problem:daemon-in-use` | 409 | the daemon is live, or holds replicas or bytes not yet freed |
    | `urn:graven:problem:set-behind` | 409 | etcd was rolled back: the replicas name a newer replica set than etcd, and some of its members have not been found; start their daemons |
    | `urn:graven:problem:last-copies` | 409 | without this daemon a log would have too few complete replicas to be opened, or a volume no complete copy; recover or delete these first |
    | `urn:graven:problem:key-in-use` | 409 | the control plane signs grants with this key, or is about to; rotate the keys first |
    | `urn:graven:problem:log-in-use` | 409 | another writer has the log open; `writer` names it; wait, or open with `takeover` |
    | `urn:graven:problem:daemon-of-host` | 409 | the daemon belongs to a host of `graven cluster`, and can be deleted only with that host, by `graven cluster remove` |
    | `urn:graven:problem:log-of-volume` | 409 | the log belongs to a volume, and can be opened only by its gateway and deleted only with the volume |
    | `urn:graven:problem:name-taken` | 409 | another log or volume has this name |
    | `urn:graven:problem:other-host` | 409 | the volume is on another host, which `detail` names; `graven volume takeover` takes it from there |
    | `urn:graven:problem:not-served` | 409 | no gateway serves the volume, and no agent can do this in its place; see `detail` |
    | `urn:graven:problem:gateway-silent` | 409 | the volume's gateway has not answered in time: it has crashed, or its log is not available; the change may still be made |
    | `urn:graven:problem:job-conflict` | 409 | another job of the volume has not ended; `job_id` names that job: wait for it, or cancel it |
    | `urn:graven:problem:job-lost` | 409 | the caller no longer owns the job: stop working on it |
    | `urn:graven:problem:job-failed` | 409 | the job has failed for a reason that has no other type; see `detail` |
    | `urn:graven:problem:job-cancelled` | 409 | a client has cancelled the job |
    | `urn:graven:problem:job-expired` | 409 | the snapshot was not taken before the job's deadline |
    | `urn:graven:problem:outcome-unknown` | 409 | the job was abandoned, or etcd was restored, so its work may be done wholly, partly or not at all; look at the volume |
    | `urn:graven:problem:jobs-unavailable` | 409 | the volume's gateway takes no such job, or etcd was restored less than a minute ago |
    | `urn:graven:problem:loses-data` | 409 | the job would destroy data, and the request does not allow that |
    | `urn:graven:problem:store-full` | 409 | the volume's store has no room |
    | `urn:graven:problem:volume-damaged` | 409 | objects of the volume are damaged or missing |
    | `urn:graven:problem:store-unreachable` | 409 | no agent or gateway that reaches the volume's store is free, or the server can't connect to any; see `detail` |
    | `urn:graven:problem:transfer-failed` | 409 | the agent or gateway could not read the snapshot; see `detail` |
    | `urn:graven:problem:quota-exceeded` | 409 | the owner or a group would exceed its quota; `detail` has the quota and its use |
    | `urn:graven:problem:key-unusable` | 409 | a master key is missing or wrong, or a volume's wrapped keys are damaged |
    | `urn:graven:problem:no-placement` | 409 | too few daemons meet the placement rules; `placement` names the rule and has the counts |
    | `urn:graven:problem:incarnation-ahead` | 409 | the incarnation is implausibly far above the recorded one |
    | `urn:graven:problem:pool-cloned` | 409 | a daemon with the same pool and incarnation is live at another address: stop this one |
    | `urn:graven:problem:pool-mismatch` | 409 | the pool is bound to another daemon ID |
    | `urn:graven:problem:pool-rolled-back` | 409 | the pool is older than the control plane's record of it: the disk was restored or cloned |
    | `urn:graven:problem:pool-wiped` | 409 | this daemon ID is bound to another pool, and this pool is unknown: the disk is new or was wiped |
    | `urn:graven:problem:replacement-abandoned` | 409 | the learner was removed from the log and can't be promoted any more; continue without it |
    | `urn:graven:problem:replacement-in-progress` | 409 | another replica of the log is being replaced; wait, or abandon that replacement |
    | `urn:graven:problem:stale-incarnation` | 409 | a newer process of this daemon has registered: stop this one |
    | `urn:graven:problem:superseded` | 409 | another writer has opened the log since: stop writing |
    | `urn:graven:problem:daemon-gone` | 410 | the daemon was deleted: stop |
    | `urn:graven:problem:events-gap` | 410 | the requested events are no longer kept: read the lists, then follow new events |
    | `urn:graven:problem:precondition-failed` | 412 | `If-Match` names another version |
    | `urn:graven:problem:too-large` | 413 | the body is over 4 MiB, or an upload is larger than its volume may be |
    | `urn:graven:problem:unsupported-media-type` | 415 | the body is not declared as JSON |
    | `urn:graven:problem:range-not-satisfiable` | 416 | the range begins after the snapshot's end; `Content-Range` has the size |
    | `urn:graven:problem:not-a-disk` | 422 | the upload is neither a whole raw image nor an intact export; `detail` says what it is |
    | `urn:graven:problem:idempotency-mismatch` | 422 | the idempotency key was used for another request, or for a log that has been deleted since |
    | `urn:graven:problem:rate-limited` | 429 | the client exceeds the server's request rate for one client; retry after `Retry-After` |
    | `urn:graven:problem:too-many-jobs` | 429 | the cluster has 10,000 unfinished jobs, or the volume has 256; retry when some have ended |
    | `urn:graven:problem:etcd-no-space` | 503 | etcd has reached its quota and refuses writes; this write may have been made; free space in etcd first |
    | `urn:graven:problem:key-unavailable` | 503 | the key service does not work; retry after `Retry-After` |
    | `urn:graven:problem:unavailable` | 503 | etcd can't be reached; retry after `Retry-After` |
servers:
  - url: /
security:
  - token: []
  - {}
tags:
  - name: daemons
    description: Daemons, their leases and their replicas.
  - name: placements
    description: Finds daemons for a new log, without reserving space.
  - name: logs
    description: Replicated logs and their writers.
  - name: volumes
    description: Block volumes, which keep a disk in a log and a store.
  - name: jobs
    description: Changes of volumes, which the volume's gateway or an agent carries out.
  - name: protection
    description: Policies for snapshots and backups, backup targets, and standbys.
  - name: quotas
    description: Bounds on the size and the number of an owner's or a group's volumes.
  - name: encryption
    description: Master keys, and the keys of encrypted volumes.
  - name: operators
    description: Tasks that the control plane schedules, and their limits.
  - name: keys
    description: The keys that sign grants.
  - name: notifications
    description: Destinations that are told of incidents, and silences.
  - name: cluster
    description: Summary of the cluster, its journal and its events.
  - name: operations
    description: Health, metrics and this contract.
  - name: raw
    description: Operations with other bodies than JSON; the generated Go clients leave them out.
paths:
  /v1/daemons:
    get:
      operationId: listDaemons
      x-roles: [viewer, client, daemon]
      tags: [daemons]
      summary: List the daemons, ordered by ID
      parameters:
        - name: state
          in: query
          x-go-type-skip-optional-pointer: false
          description: Only daemons in this state.
          schema: {$ref: '#/components/schemas/DaemonState'}
        - $ref: '#/components/parameters/SearchFilter'
        - $ref: '#/components/parameters/TroubledFilter'
        - $ref: '#/components/parameters/LabelFilter'
        - $ref: '#/components/parameters/MediaFilter'
        - $ref: '#/components/parameters/TransportFilter'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Continue'
      responses:
        '200':
          description: A page of daemons.
          headers:
            Graven-Revision: {$ref: '#/components/headers/Revision'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DaemonList'}
              examples: {DaemonList: {$ref: '#/components/examples/DaemonList'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        default: {$ref: '#/components/responses/Other'}
  /v1/daemons/{daemon_id}:
    parameters:
      - $ref: '#/components/parameters/DaemonRef'
    put:
      operationId: registerDaemon
      x-internal: true
      x-ignores-unknown: true
      x-roles: [daemon]
      tags: [daemons]
      summary: Register a daemon, or register it again after a restart or an expired lease
      description: |
        The daemon must persist `incarnation` in its pool before it registers. The first registration binds the ID to
        the pool. The answer has an action for each replica in the inventory: `keep` it; `remove` it and report the
        removal in a heartbeat; or `quarantine` it, which keeps it and counts its space until an operator removes it. A
        replica that differs from the control plane's record, such as one of another log or size, is quarantined; the
        replica in the record is then `missing`.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RegisterRequest'}
      responses:
        '200':
          description: Registered; the lease starts now.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Registration'}
              examples: {Registration: {$ref: '#/components/examples/Registration'}}
        '400':
          description: The request is invalid, or the requested lease is too short.
          x-problem-types: [invalid-request, ttl-too-short]
          content: &problem
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
        '409':
          description: |
            The pool is wiped, cloned, rolled back or bound to another daemon, the incarnation is implausible, or another
            daemon has the address.
          x-problem-types: [pool-wiped, pool-mismatch, pool-cloned, pool-rolled-back, incarnation-ahead, address-in-use, conflict]
          content: *problem
        '410':
          description: The daemon was deleted as lost.
          x-problem-types: [daemon-gone]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    get:
      operationId: getDaemon
      x-roles: [viewer, client, daemon]
      tags: [daemons]
      summary: Show a daemon
      responses:
        '200':
          description: The daemon.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Graven-Revision: {$ref: '#/components/headers/Revision'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Daemon'}
              examples: {Daemon: {$ref: '#/components/examples/Daemon'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: deleteDaemon
      x-roles: [admin]
      tags: [daemons]
      summary: Delete a daemon that is down and holds no replicas
      parameters:
        - name: lost
          in: query
          x-go-type-skip-optional-pointer: false
          description: |
            Delete the daemon although it holds replicas, because its host will never return. The daemon must still be
            down. Its replicas are given up, and their logs are degraded until each has a new replica. The request is
            refused if a log or a volume could not be opened without this daemon. If the daemon does return with this pool, it is
            refused with `daemon-gone`, and the pool keeps its data.

            If the daemon has copies of volumes, the daemons with the other copies first check that these have every object that the volumes
            need. That takes some seconds. If the checks have not ended after 8 seconds, the answer is `conflict`: repeat the request.
          schema: {type: boolean, default: false}
        - name: accept_data_loss
          in: query
          x-go-type-skip-optional-pointer: false
          description: |
            With `lost`: delete the daemon although the remaining copy of a volume has damaged or missing objects, which the daemon's disk may
            have intact. Reads of their blocks fail until the blocks are written again.
          schema: {type: boolean, default: false}
        - name: Graven-Removes-Host
          in: header
          x-go-name: RemovesHost
          x-go-type-skip-optional-pointer: false
          description: |
            The caller also removes the daemon's host from `graven cluster`, as `graven cluster remove` does. Otherwise the daemon of such a
            host is refused with `daemon-of-host`, because the host would keep its seat in etcd and its certificates.
          schema: {type: boolean, default: false}
        - $ref: '#/components/parameters/IfMatch'
      responses:
        '204':
          description: Deleted.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The daemon is live, belongs to a host of `graven cluster`, has reserved or condemned replicas, or a log or a volume could not be opened without it.
          x-problem-types: [daemon-in-use, daemon-of-host, last-copies, conflict]
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/daemons/{daemon_id}/heartbeat:
    parameters:
      - $ref: '#/components/parameters/DaemonRef'
    post:
      operationId: heartbeatDaemon
      x-internal: true
      x-ignores-unknown: true
      x-audit: refusals
      x-roles: [daemon]
      tags: [daemons]
      summary: Renew a daemon's lease, report its state, and fetch its tasks
      description: |
        The daemon sends it every `renew_every_seconds`. Each answer repeats a task until a heartbeat reports its result,
        so tasks must be idempotent.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/HeartbeatRequest'}
      responses:
        '200':
          description: Renewed; the lease starts anew.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/HeartbeatAnswer'}
              examples: {HeartbeatAnswer: {$ref: '#/components/examples/HeartbeatAnswer'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404':
          description: The lease has expired (register again), or the daemon never registered.
          x-problem-types: [lease-expired, not-found]
          content: *problem
        '409':
          description: A newer process of this daemon has registered.
          x-problem-types: [stale-incarnation, conflict]
          content: *problem
        '410':
          description: The daemon was deleted.
          x-problem-types: [daemon-gone]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/daemons/{daemon_id}/drain:
    parameters:
      - $ref: '#/components/parameters/DaemonRef'
    post:
      operationId: drainDaemon
      tags: [daemons]
      summary: Drain a daemon, which moves its replicas to other daemons and places no new replicas on it
      x-roles: [admin]
      description: |
        The daemon stays in this state until it is undrained. Tasks move its replicas one by one, within the limits, and the volumes' gateways move
        its copies; the daemon is empty when its `reserved_bytes` and `store.volume_count` are 0. Draining a draining daemon
        changes nothing.
      parameters:
        - $ref: '#/components/parameters/IfMatch'
      responses: &drained
        '200':
          description: The changed daemon.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Daemon'}
              examples: {Daemon: {$ref: '#/components/examples/Daemon'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The daemon was changed at the same time; retry.
          x-problem-types: [conflict]
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/daemons/{daemon_id}/undrain:
    parameters:
      - $ref: '#/components/parameters/DaemonRef'
    post:
      operationId: undrainDaemon
      tags: [daemons]
      summary: Stop draining a daemon and place replicas on it again
      x-roles: [admin]
      description: Running moves off the daemon are cancelled. Replicas that have been moved stay where they are.
      parameters:
        - $ref: '#/components/parameters/IfMatch'
      responses: *drained
  /v1/daemons/{daemon_id}/maintenance:
    parameters:
      - $ref: '#/components/parameters/DaemonRef'
    put:
      operationId: beginMaintenance
      tags: [daemons]
      summary: Put a daemon into maintenance for a limited time
      x-roles: [admin]
      description: |
        The gateways of published volumes move to other agents. The daemon keeps its replicas and copies, and gets new ones only if
        no other daemon can take them. While it is down, they are not rebuilt, unless their log or volume loses another replica or copy.
        The maintenance ends by itself. A repeated request sets a new end.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/MaintenanceRequest'}
      responses: &maintained
        '200':
          description: The changed daemon.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Daemon'}
              examples: {Daemon: {$ref: '#/components/examples/Daemon'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The daemon was changed at the same time.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: endMaintenance
      tags: [daemons]
      summary: End the maintenance of a daemon
      x-roles: [admin]
      description: If the daemon has been down for the grace time, rebuilds start at once. Gateways don't move back. Without a maintenance, nothing changes.
      responses: *maintained
  /v1/daemons/{daemon_id}/store:
    parameters:
      - $ref: '#/components/parameters/DaemonRef'
    put:
      operationId: reportStore
      x-internal: true
      x-ignores-unknown: true
      x-audit: refusals
      x-roles: [daemon]
      tags: [daemons]
      summary: Report the disk that a daemon offers for copies of volumes
      description: |
        A daemon with such a disk sends it after its registration, then every `report_every_seconds`, and at once when something is wrong.
        The answer repeats what is to be removed until a report no longer lists it.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReportStoreRequest'}
      responses:
        '200':
          description: Recorded.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/StoreTasks'}
              examples: {StoreTasks: {$ref: '#/components/examples/StoreTasks'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404':
          description: The daemon has no lease (register first), or never registered.
          x-problem-types: [lease-expired, not-found]
          content: *problem
        '409':
          description: A newer process of this daemon has registered, or another daemon has the disk.
          x-problem-types: [stale-incarnation, conflict]
          content: *problem
        '410':
          description: The daemon was deleted.
          x-problem-types: [daemon-gone]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/daemons/{daemon_id}/store/copies/{copy_id}:
    parameters:
      - $ref: '#/components/parameters/DaemonRef'
      - name: copy_id
        in: path
        required: true
        description: The copy.
        schema: {$ref: '#/components/schemas/UUID'}
    delete:
      operationId: removeStoredCopy
      x-roles: [admin]
      tags: [daemons]
      summary: Have a daemon remove a copy of a volume that no volume lists
      description: |
        Such copies are in `store.unlisted`. They are left by a restore of etcd, or by a disk that was unavailable while its volume was deleted, and
        are removed only on request. The daemon removes the copy after its next report.
      responses:
        '204':
          description: The daemon has to remove it.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: A volume lists the copy, or may need it since etcd was restored.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/daemons/{daemon_id}/disks/{number}:
    parameters:
      - $ref: '#/components/parameters/DaemonRef'
      - name: number
        in: path
        required: true
        description: The number of the store disk; 1 if the daemon has only one.
        schema: {$ref: '#/components/schemas/DiskNumber'}
    put:
      operationId: drainDisk
      x-roles: [admin]
      tags: [daemons]
      summary: Begin or end the drain of one store disk
      description: A draining disk gets no new copies, and its copies move to other disks. The drain also ends when the disk is replaced.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/DrainDiskRequest'}
      responses: &diskChanged
        '204':
          description: Done.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The disk that is to be forgotten is in use.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: forgetDisk
      x-roles: [admin]
      tags: [daemons]
      summary: Remove a former store disk from the cluster's list
      description: No volume may have a copy on the disk, and its daemon must no longer offer it. No file is deleted.
      responses: *diskChanged
  /v1/placements:
    get:
      operationId: getPlacement
      x-roles: [viewer, client]
      tags: [placements]
      summary: Find daemons for a log, without reserving space
      parameters:
        - name: replicas
          in: query
          required: true
          description: Number of daemons.
          schema: {type: integer, format: int32, minimum: 1, maximum: 7}
          example: 3
        - name: ack_quorum
          in: query
          x-go-type-skip-optional-pointer: false
          description: |
            Places as for a new volume: if too few daemons are up, but at least this many, daemons that are down complete
            the placement. They come last in the answer.
          schema: {type: integer, format: int32, minimum: 1, maximum: 7}
          example: 2
        - name: replica_size
          in: query
          required: true
          description: Size of the log on each daemon, in bytes; a multiple of 4096, 1 MiB to 1 TiB.
          schema: {$ref: '#/components/schemas/LogCapacity'}
          example: 268435456
        - name: failure_domain
          in: query
          x-go-type-skip-optional-pointer: false
          description: Failure domain that no two of the daemons may share.
          schema: {$ref: '#/components/schemas/FailureDomain'}
        - $ref: '#/components/parameters/TransportFilter'
        - $ref: '#/components/parameters/MediaFilter'
        - $ref: '#/components/parameters/LabelFilter'
        - name: exclude
          in: query
          description: Daemons to leave out; may be repeated.
          style: form
          explode: true
          schema:
            type: array
            maxItems: 64
            items: {$ref: '#/components/schemas/ID'}
      responses:
        '200':
          description: The chosen daemons, in order.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Placement'}
              examples: {Placement: {$ref: '#/components/examples/Placement'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '409':
          description: Too few daemons meet the placement rules.
          x-problem-types: [no-placement]
          content: *problem
        default: {$ref: '#/components/responses/Other'}
  /v1/logs:
    get:
      operationId: listLogs
      x-roles: [viewer, client, daemon]
      tags: [logs]
      summary: List the logs, ordered by name
      parameters:
        - name: state
          in: query
          x-go-type-skip-optional-pointer: false
          description: Only logs in this state.
          schema: {$ref: '#/components/schemas/LogState'}
        - name: daemon
          in: query
          x-go-type-skip-optional-pointer: false
          description: Only logs with a replica on this daemon.
          schema: {$ref: '#/components/schemas/ID'}
        - $ref: '#/components/parameters/SearchFilter'
        - $ref: '#/components/parameters/TroubledFilter'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Continue'
      responses:
        '200':
          description: A page of logs.
          headers:
            Graven-Revision: {$ref: '#/components/headers/Revision'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/LogList'}
              examples: {LogList: {$ref: '#/components/examples/LogList'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        default: {$ref: '#/components/responses/Other'}
    post:
      operationId: createLog
      x-roles: [client]
      tags: [logs]
      summary: Create a log and reserve its space
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CreateLogRequest'}
      responses:
        '201':
          description: Created; the space is reserved on every daemon.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Location:
              description: Path of the log.
              schema: {type: string}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Log'}
              examples: {Log: {$ref: '#/components/examples/Log'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '409':
          description: The name is taken, or too few daemons meet the placement rules.
          x-problem-types: [name-taken, no-placement, conflict, quota-exceeded]
          content: *problem
        '422': {$ref: '#/components/responses/IdempotencyMismatch'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/logs/{log}:
    parameters:
      - $ref: '#/components/parameters/LogRef'
    get:
      operationId: getLog
      x-roles: [viewer, client, daemon]
      tags: [logs]
      summary: Show a log
      responses:
        '200':
          description: The log.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Graven-Revision: {$ref: '#/components/headers/Revision'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Log'}
              examples: {Log: {$ref: '#/components/examples/Log'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: deleteLog
      x-roles: [client]
      tags: [logs]
      summary: Delete a log and its data
      description: |
        A daemon's space stays reserved until the daemon confirms that it has removed the replica.
      parameters:
        - $ref: '#/components/parameters/IfMatch'
      responses:
        '204':
          description: Deleted.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: A writer has the log open, the log belongs to a volume, or it was changed at the same time.
          x-problem-types: [log-in-use, log-of-volume, conflict]
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/logs/{log}/open:
    parameters:
      - $ref: '#/components/parameters/LogRef'
    post:
      operationId: openLog
      x-internal: true
      x-ignores-unknown: true
      x-roles: [client, daemon]
      tags: [logs]
      summary: Open a log for writing, in the next epoch
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/OpenLogRequest'}
      responses:
        '200':
          description: Opened. The writer must fence the replicas for its epoch before anything else.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OpenedLog'}
              examples: {OpenedLog: {$ref: '#/components/examples/OpenedLog'}}
        '400':
          description: The request is invalid, or the requested lease is too short.
          x-problem-types: [invalid-request, ttl-too-short]
          content: *problem
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: |
            A writer has the log open, the log belongs to a volume, its volume is on another host, the log was changed at the same time, or its
            replicas name a newer replica set than etcd and some members of that set have not been found.
          x-problem-types: [log-in-use, log-of-volume, other-host, conflict, set-behind]
          content: *problem
        '422': {$ref: '#/components/responses/IdempotencyMismatch'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/logs/{log}/grant:
    parameters:
      - $ref: '#/components/parameters/LogRef'
    post:
      operationId: grantRead
      x-internal: true
      tags: [logs]
      summary: Get a grant to read the log's replicas
      description: |
        Reading does not disturb the log's writer. Daemons that serve with TLS refuse readers without a grant.
      x-roles: [client]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReadGrantRequest'}
      responses:
        '200':
          description: The grant. A reader can start with it for at least `good_seconds`.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ReadGrant'}
              examples: {ReadGrant: {$ref: '#/components/examples/ReadGrant'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/logs/{log}/owner:
    parameters:
      - $ref: '#/components/parameters/LogRef'
    put:
      operationId: setLogOwner
      x-roles: [client]
      tags: [logs]
      summary: Change the owner and the groups of a log or volume
      description: |
        Only the owner and admins may do this, not the members of its groups. A volume has the owners of its log. While a writer
        has the log open, no client can lose rights: groups can only be added.
      parameters:
        - $ref: '#/components/parameters/IfMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SetLogOwnerRequest'}
      responses:
        '204':
          description: Changed.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: A client would lose rights while a writer has the log open, or the log was changed at the same time.
          x-problem-types: [log-in-use, conflict, quota-exceeded]
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/logs/{log}/renew:
    parameters:
      - $ref: '#/components/parameters/LogRef'
    post:
      operationId: renewLog
      x-internal: true
      x-ignores-unknown: true
      x-audit: refusals
      x-roles: [client, daemon]
      tags: [logs]
      summary: Renew the writer's lease and fetch the daemons' current addresses
      description: |
        A writer whose lease has expired gets a new one in the same epoch, unless another writer has opened the log. A
        writer must stop only when a replica refuses it; a failed renewal is no reason to stop.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/WriterRequest'}
      responses:
        '200':
          description: Renewed; the lease starts anew.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RenewedLog'}
              examples: {RenewedLog: {$ref: '#/components/examples/RenewedLog'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404':
          description: The log was deleted (not-found), or this writer has closed it (lease-expired; open it again).
          x-problem-types: [not-found, lease-expired]
          content: *problem
        '409':
          description: |
            Another writer has opened the log since (superseded), or the epoch is above the one in etcd, so etcd was rolled
            back (conflict; open again with `min_epoch`).
          x-problem-types: [superseded, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/logs/{log}/close:
    parameters:
      - $ref: '#/components/parameters/LogRef'
    post:
      operationId: closeLog
      x-internal: true
      x-ignores-unknown: true
      x-roles: [client, daemon]
      tags: [logs]
      summary: Close a log, which ends the writer's lease and epoch
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/WriterRequest'}
      responses:
        '204':
          description: Closed.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404':
          description: The log was deleted.
          x-problem-types: [not-found]
          content: *problem
        '409':
          description: |
            Another writer has opened the log since (superseded), or the epoch is above the one in etcd, so etcd was rolled
            back (conflict; open again with `min_epoch`).
          x-problem-types: [superseded, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/logs/{log}/replicas:
    parameters:
      - $ref: '#/components/parameters/LogRef'
    post:
      operationId: changeReplicas
      x-internal: true
      x-ignores-unknown: true
      x-roles: [client, daemon]
      tags: [logs]
      summary: Change the states of a log's replicas by compare-and-swap
      description: |
        The changes are made only if epoch, nonce and set version all match the log's.

        - `allocated` to `present`: the writer does this before it counts the replica's first acknowledgement. One request
          can change several replicas.
        - `learner` to `present` (promote): the learner takes the place of the replica that it replaces. That replica leaves
          the log and is condemned, and `set_version` grows by one. Repeating the request with the old `set_version` after
          a lost answer returns 200 and the new set.
        - `learner` to `condemned` (abandon): the learner leaves the log. Repeating the request returns 200; after a
          promotion it is a `conflict`.

        A request that changes the learner must change nothing else. If the log does not have the learner, the answer is
        `replacement-abandoned`. That is final: no later request can promote it.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ChangeReplicasRequest'}
      responses:
        '200':
          description: The replicas are in the requested states.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ReplicaSet'}
              examples: {ReplicaSet: {$ref: '#/components/examples/ReplicaSet'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: |
            The log has another epoch or nonce (superseded) or another set version (conflict), or the learner was abandoned.
          x-problem-types: [superseded, conflict, replacement-abandoned]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/logs/{log}/replacement:
    parameters:
      - $ref: '#/components/parameters/LogRef'
    post:
      operationId: startReplacement
      x-roles: [client]
      tags: [logs]
      summary: Start to replace one replica of a log
      description: |
        Adds a `learner` to the log and reserves its space, in one transaction. The learner is placed by the rules that the
        log was created with, and never in the failure domain of a replica that stays. The log's writer fills and promotes
        it; if the log has no writer, the learner's daemon does so as the task `recover-log`. Until it is promoted, the
        learner does not count for the ack quorum. A log has at most one learner. Repeating the request while its learner
        exists returns the log again.
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/StartReplacementRequest'}
      responses:
        '200':
          description: The log with its learner.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Log'}
              examples: {Log: {$ref: '#/components/examples/Log'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404':
          description: The log or the replica does not exist.
          x-problem-types: [not-found]
          content: *problem
        '409':
          description: |
            Another replacement is running, no daemon meets the placement rules (with `to`: `placement.rule` is the rule
            that this daemon breaks), or the replicas name a newer replica set than etcd and some members of that set have
            not been found.
          x-problem-types: [replacement-in-progress, no-placement, conflict, set-behind]
          content: *problem
        '422': {$ref: '#/components/responses/IdempotencyMismatch'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: abandonReplacement
      x-roles: [client]
      tags: [logs]
      summary: Abandon the replacement of a replica
      description: |
        The learner leaves the log and is condemned; the replica that it was to replace stays. This request is for operators;
        a writer abandons a learner through `/v1/logs/{log}/replicas`.
      parameters:
        - $ref: '#/components/parameters/IfMatch'
      responses:
        '204':
          description: Abandoned.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404':
          description: The log does not exist, or none of its replicas is being replaced.
          x-problem-types: [not-found]
          content: *problem
        '409':
          description: The log was changed at the same time.
          x-problem-types: [conflict]
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/logs/{log}/events:
    parameters:
      - $ref: '#/components/parameters/LogRef'
    post:
      operationId: recordLogEvent
      x-internal: true
      x-ignores-unknown: true
      x-roles: [client, daemon]
      tags: [logs]
      summary: Add an entry about a log to the journal
      description: |
        Only the log's writer may do this. The entry is kept for a week and is also sent as an event of kind `journal`.
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RecordLogEventRequest'}
      responses:
        '204':
          description: Recorded.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404':
          description: The log was deleted (not-found), or this writer has closed it (lease-expired).
          x-problem-types: [not-found, lease-expired]
          content: *problem
        '409':
          description: |
            Another writer has opened the log since (superseded), or the log was changed at the same time or has a lower epoch
            than the request (conflict).
          x-problem-types: [superseded, conflict]
          content: *problem
        '422': {$ref: '#/components/responses/IdempotencyMismatch'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes:
    get:
      operationId: listVolumes
      x-roles: [viewer, client, daemon]
      tags: [volumes]
      summary: List the volumes, ordered by name or by another column
      parameters:
        - name: sort
          in: query
          x-go-type-skip-optional-pointer: false
          description: |
            `name` and `host` ascend. Numbers descend, and `health` begins with the worst alarms. Equal volumes are
            ordered by name. With `sort` or `reverse`, a volume whose place changes between two pages can be listed
            twice or not at all.
          schema: {$ref: '#/components/schemas/VolumeOrder'}
        - name: reverse
          in: query
          x-go-type-skip-optional-pointer: false
          description: Reverses the order.
          schema: {type: boolean}
        - name: host
          in: query
          x-go-type-skip-optional-pointer: false
          description: Only the volumes with this `host`.
          schema: {type: string, minLength: 1, maxLength: 256}
        - name: owner
          in: query
          x-go-type-skip-optional-pointer: false
          description: Only the volumes of this owner.
          schema: {type: string, minLength: 1, maxLength: 128}
        - name: has_backup
          in: query
          x-go-type-skip-optional-pointer: false
          description: With `true`, only the volumes that have an undamaged backup. With `false`, only those without one.
          schema: {type: boolean}
        - name: recent
          in: query
          x-go-type-skip-optional-pointer: false
          description: Each volume also has `recent_iops`.
          schema: {type: boolean}
        - name: unlisted
          in: query
          x-go-type-skip-optional-pointer: false
          description: The answer also has `unlisted` and `retired`, which list the volumes that can be adopted.
          schema: {type: boolean}
        - $ref: '#/components/parameters/SearchFilter'
        - $ref: '#/components/parameters/TroubledFilter'
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Continue'
      responses:
        '200':
          description: A page of volumes.
          headers:
            Graven-Revision: {$ref: '#/components/headers/Revision'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/VolumeList'}
              examples: {VolumeList: {$ref: '#/components/examples/VolumeList'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        default: {$ref: '#/components/responses/Other'}
    post:
      operationId: createVolume
      x-roles: [client]
      tags: [volumes]
      summary: Create a volume, or clone a snapshot
      description: |
        With `size_bytes`, the volume is empty. With `from`, it is a copy-on-write clone of a snapshot of another volume, in the same
        store. A [job](#operation/createJob) does the work. A snapshot that is being deleted can't be cloned (409).

        With `stores`, `adopt` or `for_import`, the server only records the volume, and the first gateway makes the disk.
        With `adopt`, which only admins may send (403), the volume gets objects that are in the store already. The answer is 409 if the cluster
        knows a volume with that ID. `graven volume adopt` sends the request, and then recovers the disk from the objects.
      parameters:
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CreateVolumeRequest'}
      responses:
        '201':
          description: Created; the log's space is reserved on every daemon.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Location:
              description: Path of the volume.
              schema: {type: string}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Volume'}
              examples: {Volume: {$ref: '#/components/examples/Volume'}}
        '202': {$ref: '#/components/responses/Unfinished'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '409':
          description: |
            The name is taken, too few daemons meet the placement rules, or a volume can't be cloned (conflict), because it is being
            deleted.
          x-problem-types: &routeProblems [job-conflict, jobs-unavailable, name-taken, log-in-use, other-host, loses-data, conflict, no-placement, job-failed, job-cancelled, job-expired, outcome-unknown, store-full, volume-damaged, quota-exceeded, key-unusable, not-served, gateway-silent]
          content: *problem
        '422': {$ref: '#/components/responses/IdempotencyMismatch'}
        '404': {$ref: '#/components/responses/NotFound'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '429': {$ref: '#/components/responses/TooManyJobs'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    get:
      operationId: getVolume
      x-roles: [viewer, client, daemon]
      tags: [volumes]
      summary: Show a volume
      responses:
        '200':
          description: The volume.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Graven-Revision: {$ref: '#/components/headers/Revision'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Volume'}
              examples: {Volume: {$ref: '#/components/examples/Volume'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: deleteVolume
      x-roles: [client]
      tags: [volumes]
      summary: Delete a volume
      description: |
        A [job](#operation/createJob) deletes the volume and its objects. It refuses a volume that has a gateway or a guest. It refuses a
        volume that has snapshots (`loses-data`), unless `with_snapshots` is true. The volume's clones stay.

        `emptied` and `emptied_origin` are for the job's owner. The owner begins the deletion, removes the objects from the store, and repeats
        the request with `emptied=true`. It [retires](#operation/retireVolume) a volume that has clones.
        If a clone is the only entry in `cloned_from.retired.clones`, no other volume needs the objects of its retired origin. Then remove those
        objects, too, and report that with `emptied_origin`, before `emptied=true`. Afterwards `cloned_from` may name another volume, for
        which the same holds.
      parameters:
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/IdempotencyKey'
        - name: with_snapshots
          in: query
          description: Whether to delete the volume although it has snapshots.
          x-go-type-skip-optional-pointer: false
          schema: {type: boolean}
        - name: keep_objects
          in: query
          description: Leave the volume's objects in its folder or bucket.
          x-go-type-skip-optional-pointer: false
          schema: {type: boolean}
        - $ref: '#/components/parameters/IfMatch'
        - name: emptied
          in: query
          description: The volume's objects have been removed from its store, or are to stay there.
          schema: {type: boolean, default: false}
        - name: emptied_origin
          in: query
          description: |
            The ID of a retired volume whose objects have been removed, or are to stay there, since only this volume needed them. This volume has to
            be `deleting`, and stays in that state. The parameter can't be combined with `emptied`.
          x-go-type-skip-optional-pointer: false
          schema: {$ref: '#/components/schemas/UUID'}
      responses:
        '204':
          description: The volume is deleted.
        '202': {$ref: '#/components/responses/Unfinished'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: |
            The volume has a gateway, a guest or snapshots, or it was changed at the same time. For a step of the job's owner: the volume is
            not `deleting` yet, or objects of a retired volume have to be removed first.
          x-problem-types: *routeProblems
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '422': {$ref: '#/components/responses/IdempotencyMismatch'}
        '429': {$ref: '#/components/responses/TooManyJobs'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    patch:
      operationId: updateVolume
      x-roles: [client]
      tags: [volumes]
      summary: Change a volume's name, size, limits, policies, copies or owner
      description: |
        The server changes all settings in one transaction, or none. Growth is a job: the server checks the settings, lets the
        disk grow, and then changes the settings. After a 202, the settings have changed, and only the job can still fail.
        The body may also be declared as `application/merge-patch+json`.
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/IfMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/UpdateVolumeRequest'}
      responses:
        '200':
          description: The changed volume.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Volume'}
              examples: {Volume: {$ref: '#/components/examples/Volume'}}
        '202': {$ref: '#/components/responses/Unfinished'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: A change was refused, for example a new name for a served volume, or the job that grows the disk has failed.
          x-problem-types: *routeProblems
          content: *problem
        '422': {$ref: '#/components/responses/IdempotencyMismatch'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '429': {$ref: '#/components/responses/TooManyJobs'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/retire:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: retireVolume
      x-internal: true
      x-roles: [client]
      tags: [volumes]
      summary: Delete a volume whose clones stay
      description: |
        Its name, its log and its snapshots are deleted at once. Its objects stay in the store for the clones, which say so in
        `cloned_from.retired`; the client may remove those that no clone needs. The deletion of the last clone removes the rest. The request
        may be repeated with the volume's ID.
      parameters:
        - $ref: '#/components/parameters/IfMatch'
      responses:
        '200':
          description: The volume is deleted, and its objects are kept.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RetiredVolume'}
              examples: {RetiredVolume: {$ref: '#/components/examples/RetiredVolume'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: |
            A gateway serves the volume, it has no clones, no gateway keeps the snapshot for one of them yet, or it was changed at the same time.
          x-problem-types: [log-in-use, conflict, job-conflict]
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/store:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    put:
      operationId: moveVolumeStore
      x-roles: [client]
      tags: [volumes]
      summary: Record where a volume's store is now
      description: |
        For a store that has moved with all its objects, such as to another address, bucket or folder. Its ID stays; the client checks
        the marker there. A gateway uses the new URL from its next start on. Another ID is for a volume that was moved to another store
        before etcd was restored to an earlier state; no gateway opens the volume with a store that its log does not name.
      parameters:
        - $ref: '#/components/parameters/IfMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewVolumeStore'}
      responses:
        '204':
          description: Recorded.
        '400':
          description: The request is invalid, or the volume is being moved and has no store with this ID.
          x-problem-types: [invalid-request]
          content: *problem
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The volume was changed at the same time.
          x-problem-types: [conflict]
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/log:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: replaceVolumeLog
      x-internal: true
      x-roles: [client]
      tags: [volumes]
      summary: Give a volume a new, empty log
      description: |
        Use this when all replicas of a volume's log are lost. Writes that only these replicas had are permanently lost, even if the replicas return:
        their daemons remove them.
        The store keeps a crash-consistent image of the disk, which `graven volume recover` opens. While a replica of the log is left,
        that command without `--new-log` loses less. The new log's epochs follow those of the old one.

        With `handover`, the request is a step of the job `reconfigure` instead, and loses nothing.
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReplaceVolumeLogRequest'}
      responses:
        '201':
          description: The volume with its new log, whose space is reserved on every daemon.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Volume'}
              examples: {Volume: {$ref: '#/components/examples/Volume'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: |
            A writer has the old log open, too few daemons meet the placement rules, or the volume is being deleted or was changed at the
            same time (conflict).
          x-problem-types: [log-in-use, no-placement, set-behind, conflict, quota-exceeded]
          content: *problem
        '412':
          description: The volume has another log than `log_id`, for example because that log has been replaced.
          x-problem-types: [precondition-failed]
          content: *problem
        '422': {$ref: '#/components/responses/IdempotencyMismatch'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/report:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: reportVolume
      x-internal: true
      x-ignores-unknown: true
      x-audit: refusals
      x-roles: [client, daemon]
      tags: [volumes]
      summary: Report how full a volume is and what is wrong with its store
      description: The volume's gateway sends a report when one of these values has changed, at most every few seconds.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReportVolumeRequest'}
      responses:
        '204':
          description: Recorded.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404':
          description: The volume was deleted (not-found), or this gateway has closed its log (lease-expired).
          x-problem-types: [not-found, lease-expired]
          content: *problem
        '409':
          description: |
            Another gateway has opened the volume since (superseded), or the epoch is above the one in etcd, so etcd was rolled
            back (conflict).
          x-problem-types: [superseded, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/copies:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: changeCopies
      x-internal: true
      x-ignores-unknown: true
      x-audit: refusals
      x-roles: [client, daemon]
      tags: [volumes]
      summary: Get access to a volume's copies on the cluster's own disks, and change their list
      description: |
        The volume's gateway sends this request every few seconds. Only the gateway may change the list, and it identifies itself as the writer of the
        volume's log. A client that names no writer gets a grant to read. If the volume is being deleted, or was deleted before its clones, that grant
        also allows deleting objects. The ID of a volume that was deleted before its clones is accepted only from its last owners, from admins, and
        from
        daemons that have one of its copies or repair one of its clones. They may change its list, with the writer of a clone or with none.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ChangeCopiesRequest'}
      responses:
        '200':
          description: The list as it is now, after the change.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CopySet'}
              examples: {CopySet: {$ref: '#/components/examples/CopySet'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404':
          description: There is no such volume, its store is elsewhere (not-found), or this gateway has closed its log (lease-expired).
          x-problem-types: [not-found, lease-expired]
          content: *problem
        '409':
          description: |
            Another gateway has opened the volume since (superseded), or the list has another number than the request names, or does not
            allow the change (conflict).
          x-problem-types: [superseded, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/move:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: moveVolume
      x-roles: [client]
      tags: [volumes]
      summary: Move a volume to another store while it is used
      description: |
        Prefer a [job](#operation/createJob) of the kind `move`, which also moves an idle volume.

        From then on, `stores` lists both stores until the whole volume is in the second store. The volume's gateway copies the objects, so the server
        waits until it has begun, for up to 8 seconds. If no gateway serves the volume, the next gateway copies the objects. During a move, a volume
        can only be moved back. A clone, or a volume that has clones, can't be moved until the clone is flattened.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewVolumeStore'}
      responses:
        '204':
          description: The volume is on its way, or there.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: |
            The volume can't be moved now, or its gateway can't reach the store (conflict); its
            gateway did not answer (gateway-silent); or there is no place for its copies on the daemons' disks (no-placement).
          x-problem-types: [conflict, gateway-silent, no-placement]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/arrived:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: volumeArrived
      x-internal: true
      x-ignores-unknown: true
      x-audit: refusals
      x-roles: [client, daemon]
      tags: [volumes]
      summary: Report that a volume has been copied completely to its new store
      description: |
        The volume's gateway sends this request when all objects are in the last store in `stores`. The other store is added to `former_stores`. The
        gateway repeats the request when it has emptied the former store.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/VolumeArrivedRequest'}
      responses:
        '204':
          description: Recorded.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404':
          description: The volume was deleted (not-found), or this gateway has closed its log (lease-expired).
          x-problem-types: [not-found, lease-expired]
          content: *problem
        '409':
          description: Another gateway has opened the volume since (superseded), or the volume is now to move to another store (conflict).
          x-problem-types: [superseded, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/flattened:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: volumeFlattened
      x-internal: true
      x-roles: [client, daemon]
      tags: [volumes]
      summary: Report that a clone no longer shares objects, and release its origins
      description: |
        The writer of the volume's log sends this request at the end of a flatten, after it has registered a checkpoint that names no
        object of another volume. The volume is then no longer a clone. The request changes nothing for a volume that is not a clone.

        If the volume is the last clone of a deleted origin, the answer names that origin in `empty_origin`. The writer removes the origin's
        objects from the folder or the bucket, and repeats the request with `emptied_origin`, until the answer names no origin.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/VolumeFlattenedRequest'}
      responses:
        '200':
          description: The origins are released, or one of them has to be emptied first.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/VolumeFlattenedAnswer'}
              example: {empty_origin: 5d3c2f4e-8f5a-4b7e-9a55-0d7f5b0c9a11}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404':
          description: The volume was deleted (not-found), or this writer has closed its log (lease-expired).
          x-problem-types: [not-found, lease-expired]
          content: *problem
        '409':
          description: Another writer has opened the volume since (superseded). The checkpoint is not registered, the volume has clones, or other clones need the emptied origin (conflict).
          x-problem-types: [superseded, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/copies/policy:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    put:
      operationId: setCopyPolicy
      x-roles: [client]
      tags: [volumes]
      summary: Change how many copies a volume has, and whether they follow its gateway
      description: |
        The volume's gateway, or an agent, adds or removes a copy in the background. The volume's origins and clones keep their numbers.
      parameters:
        - $ref: '#/components/parameters/IfMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SetCopyPolicyRequest'}
      responses:
        '204':
          description: The volume's `wanted_copies` and `no_locality` are set.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: No disk can take a third copy, or another change was made at the same time.
          x-problem-types: [conflict, no-placement]
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/limits:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    get:
      operationId: getVolumeLimits
      x-roles: [viewer, client, daemon]
      tags: [volumes]
      summary: Get a volume's limits on IOPS and bandwidth
      responses:
        '200':
          description: The limits; an empty object if the volume has none.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/VolumeLimits'}
              examples: {VolumeLimits: {$ref: '#/components/examples/VolumeLimits'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Other'}
    put:
      operationId: setVolumeLimits
      x-roles: [client]
      tags: [volumes]
      summary: Replace a volume's limits on IOPS and bandwidth
      description: |
        A gateway that serves the volume applies the limits at once. An absent member removes that limit, so `{}`
        removes all. A clone inherits only locked limits.
      parameters:
        - $ref: '#/components/parameters/IfMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SetVolumeLimitsRequest'}
      responses:
        '200':
          description: The new limits.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/VolumeLimits'}
              examples: {VolumeLimits: {$ref: '#/components/examples/VolumeLimits'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: Another change was made at the same time.
          x-problem-types: [conflict]
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/growth:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    put:
      operationId: reserveGrowth
      x-internal: true
      x-roles: [client]
      tags: [quotas]
      summary: Reserve a larger size in the quotas of a volume's owner and groups
      description: |
        A process that has the volume open asks before it grows the disk, as an import does. The size counts until the
        process closes the volume. Jobs and `resizeVolume` need no such request.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReserveGrowthRequest'}
      responses:
        '204':
          description: The disk may grow to that size.
        '409':
          description: A quota has no room, or another change was made at the same time.
          x-problem-types: [quota-exceeded, conflict]
          content: *problem
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/copies/move:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: moveCopy
      x-roles: [admin]
      tags: [volumes]
      summary: Move a copy of a volume to another daemon's disk
      description: |
        Starts a [task](#operation/getOperator) of the kind `move-copy`, also while tasks are paused. The old copy is removed when the new copy
        is complete. While the task runs, a repeated request returns it.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/MoveCopyRequest'}
      responses:
        '202':
          description: The running task.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OperatorStatus'}
              examples: {OperatorStatus: {$ref: '#/components/examples/OperatorStatus'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: Another copy is moving or needs a repair, or no disk can take the copy.
          x-problem-types: [conflict, no-placement]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/reconcile:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: reconcileVolume
      x-internal: true
      x-ignores-unknown: true
      x-roles: [client, daemon]
      tags: [volumes]
      summary: Report what a volume's store has, after a restore of etcd
      description: |
        The server registers the clones that it does not know, so that nothing removes their objects. If the volume is `unreconciled`, the
        server also records the other `differences`.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReconcileVolumeRequest'}
      responses:
        '200':
          description: The volume, with its differences.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Volume'}
              examples:
                volume: {$ref: '#/components/examples/Volume'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The volume was changed concurrently; repeat the request.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/resize:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: resizeVolume
      x-roles: [client]
      tags: [volumes]
      summary: Grow or shrink a volume, or change its block size
      description: |
        A volume can grow while it is served. Clients that connect from then on see the new size. The new space reads as zeroes.
        A volume that has the size already stays as it is. A smaller size needs `shrink`, and is an exclusive [job](#operation/createJob).

        With `block_size_bytes` instead of `size_bytes`, no gateway may serve the volume. Its data stays as it is, and its clones keep their block size.
      parameters:
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ResizeVolumeRequest'}
      responses:
        '204':
          description: The disk has the size.
        '202': {$ref: '#/components/responses/Unfinished'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The gateway can't do this (conflict), for example because the disk is larger. For a block size, a gateway serves it (conflict).
          x-problem-types: *routeProblems
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '422': {$ref: '#/components/responses/IdempotencyMismatch'}
        '429': {$ref: '#/components/responses/TooManyJobs'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/rollback:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: rollbackVolume
      x-roles: [client]
      tags: [volumes]
      summary: Roll an idle volume back to a snapshot
      description: All writes since the snapshot are lost, and newer snapshots stay. This is an exclusive [job](#operation/createJob).
      parameters:
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RollbackVolumeRequest'}
      responses:
        '204':
          description: The disk has the content of the snapshot.
        '202': {$ref: '#/components/responses/Unfinished'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The volume has a gateway, a guest or another job, or the job has failed.
          x-problem-types: *routeProblems
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '422': {$ref: '#/components/responses/IdempotencyMismatch'}
        '429': {$ref: '#/components/responses/TooManyJobs'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/backups:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    get:
      operationId: listVolumeBackups
      x-roles: [client]
      tags: [protection]
      summary: List the backups of a volume
      description: |
        Agents read the targets in which the cluster knows backups of the volume, and those of its policies. For a deleted
        volume, [ask the target](#operation/listBackups).
      parameters:
        - name: target
          in: query
          description: Read this target instead.
          schema: {type: string, maxLength: 40}
      responses:
        '200':
          description: The backups by target, the oldest first.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/BackupList'}
              examples: {BackupList: {$ref: '#/components/examples/BackupList'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: No agent can read the target.
          x-problem-types: [store-unreachable, transfer-failed]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/name:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    put:
      operationId: renameVolume
      x-roles: [client]
      tags: [volumes]
      summary: Give a volume another name
      description: Its ID, snapshots and clones stay. No gateway may serve it meanwhile.
      parameters:
        - $ref: '#/components/parameters/IfMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RenameVolumeRequest'}
      responses:
        '204':
          description: The volume has the name.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: Another volume has the name, a gateway serves this one, or it is being deleted (conflict).
          x-problem-types: [name-taken, log-in-use, conflict]
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/publication:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    put:
      operationId: publishVolume
      x-roles: [client]
      tags: [volumes]
      summary: Serve a volume over the network
      description: |
        An agent with `--nbd-listen` runs the gateway, and another agent takes over if that one is lost, drained or stopped.
        The server waits up to 5 seconds for the gateway. Repeat the request until `state` is `serving`.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PublishRequest'}
      responses:
        '200':
          description: The volume is published.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Publication'}
              examples: {Publication: {$ref: '#/components/examples/Publication'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The volume is in use, or no agent can run its gateway.
          x-problem-types: [conflict, log-in-use, other-host]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: unpublishVolume
      x-roles: [client]
      tags: [volumes]
      summary: Stop serving a volume over the network
      description: |
        The gateway stores the writes that only the log has, and exits. It is no error if the volume is not published.
      parameters:
        - name: force
          in: query
          description: Evict the clients.
          schema: {type: boolean}
      responses:
        '204':
          description: The volume is not published.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The volume has clients. Or the gateway is still stopping (gateway-silent); then repeat the request.
          x-problem-types: [conflict, gateway-silent]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/publication/report:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: reportPublication
      x-internal: true
      x-roles: [daemon]
      tags: [volumes]
      summary: Report as the gateway of a published volume
      description: |
        The gateway keeps such a request open. It sends the header `Graven-Publication: VOLUME_ID.ENTRY_ID` with its other requests,
        and then has the rights of the volume's owner as far as a gateway needs them.
      x-audit: refusals
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PublicationReport'}
      responses:
        '200':
          description: What the gateway has to obey.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PublicationOrders'}
              examples: {PublicationOrders: {$ref: '#/components/examples/PublicationOrders'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The caller is no longer the gateway (other-host), or has to repeat the request.
          x-problem-types: [other-host, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/clients:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    get:
      operationId: getVolumeClients
      x-roles: [viewer, client, daemon]
      tags: [volumes]
      summary: List the clients of a published volume
      description: |
        The answer is read from etcd, so it is never out of date.
      responses:
        '200':
          description: The clients.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/VolumeClients'}
              examples: {VolumeClients: {$ref: '#/components/examples/VolumeClients'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    post:
      operationId: changeVolumeClient
      x-roles: [client]
      tags: [volumes]
      summary: Evict, admit or name a client of a published volume
      description: |
        The request succeeds when the gateway has confirmed the change. No request of a client that has lost the disk takes effect after that.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ClientChange'}
      responses:
        '200':
          description: The change is in effect.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/VolumeClients'}
              examples: {VolumeClients: {$ref: '#/components/examples/VolumeClients'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The volume is not published, or its other clients do not allow the change (other-host). Or the change is recorded, but no gateway has confirmed it yet (gateway-silent); then repeat the request.
          x-problem-types: [conflict, other-host, gateway-silent]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/mappings/{host}:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
      - name: host
        in: path
        required: true
        description: The name under which the volume lists the host as its client.
        schema: {type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9._:-]{0,254}$'}
        example: h7
    put:
      operationId: mapVolume
      x-roles: [client]
      tags: [volumes]
      summary: Give a host a volume by NVMe/TCP
      description: |
        The request publishes the volume, and makes the host its client. It succeeds when the gateway has confirmed that.
        A repetition returns the same mapping, with its key. [The volume's clients](#operation/getVolumeClients) list the mappings.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/MapRequest'}
      responses:
        '200':
          description: The host can connect.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Mapping'}
              examples: {Mapping: {$ref: '#/components/examples/Mapping'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: |
            The volume is in use (log-in-use, other-host). No agent accepts NVMe hosts, or the mapping needs `confirm` (conflict).
            Or the mapping is recorded, but no gateway has confirmed it yet (gateway-silent); then repeat the request.
          x-problem-types: [conflict, log-in-use, other-host, gateway-silent]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: unmapVolume
      x-roles: [client]
      tags: [volumes]
      summary: End a host's mapping
      description: |
        The request succeeds when the gateway has confirmed the change. No command of the host takes effect after that.
        The volume stays published. It is no error if the volume is not mapped to the host.
      responses:
        '204': {description: The volume is not mapped to the host.}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The clients are not known yet (conflict). Or the change is recorded, but no gateway has confirmed it yet (gateway-silent). Repeat the request.
          x-problem-types: [conflict, gateway-silent]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/daemons/{daemon_id}/proxy:
    parameters:
      - $ref: '#/components/parameters/DaemonRef'
    put:
      operationId: announceProxy
      x-internal: true
      x-roles: [daemon]
      tags: [daemons]
      summary: Announce an NBD proxy, and get the published volumes
      description: |
        An agent with `--nbd-listen` keeps such a request open. The announcement ends with the daemon's lease.
      x-audit: refusals
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ProxyAnnouncement'}
      responses:
        '200':
          description: The published volumes.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ProxyRoutes'}
              examples: {ProxyRoutes: {$ref: '#/components/examples/ProxyRoutes'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/hosts:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    get:
      operationId: getVolumeHosts
      x-roles: [viewer, client, daemon]
      tags: [volumes]
      summary: Get a volume's list of hosts, or wait until it changes
      description: The answer is read from etcd, so it is never out of date. Each gateway always has one such request open.
      parameters:
        - name: known
          in: query
          description: A `version` that the client has. The server waits for a different version, for up to 20 seconds.
          schema: {type: string, maxLength: 64}
      responses:
        '200':
          description: The hosts.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/VolumeHosts'}
              examples: {VolumeHosts: {$ref: '#/components/examples/VolumeHosts'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    post:
      operationId: listHost
      x-roles: [client]
      tags: [volumes]
      summary: Put a host into a volume's list
      description: |
        Only gateways on listed hosts open the volume. A second host that has joined reads through the first, and takes the volume with its
        guest's first write. If it has had no gateway for a minute, another host can join in its place.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ListHostRequest'}
      responses:
        '200':
          description: The host is listed.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/VolumeHosts'}
              examples: {VolumeHosts: {$ref: '#/components/examples/VolumeHosts'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: |
            Another host uses the volume, there is no gateway to join (not-served), or the volume is being deleted (conflict).
          x-problem-types: [other-host, not-served, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/hosts/{entry_id}:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
      - name: entry_id
        in: path
        required: true
        description: The ID of an entry in the volume's list of hosts.
        schema: {$ref: '#/components/schemas/UUID'}
    put:
      operationId: announceGateway
      x-internal: true
      x-ignores-unknown: true
      x-audit: refusals
      x-roles: [client]
      tags: [volumes]
      summary: Register the address of a listed host's gateway
      description: While two hosts are listed, their gateways repeat this every 20 seconds. The control plane keeps it for a minute.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/AnnounceGatewayRequest'}
      responses:
        '204':
          description: The address is registered.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The entry is no longer listed (other-host).
          x-problem-types: [other-host, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: releaseHost
      x-roles: [client]
      tags: [volumes]
      summary: Remove a host from a volume's list
      description: A request that arrives late removes nothing, because the host's next entry has another ID.
      responses:
        '204':
          description: The entry is not listed.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The list has changed too often meanwhile; repeat the request.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/snapshots:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    get:
      operationId: listSnapshots
      x-roles: [viewer, client, daemon]
      tags: [volumes]
      summary: List the snapshots of a volume, the oldest first
      description: The snapshots are listed as the volume's gateway last reported them. The answer is not paginated, because a volume has at most 1024.
      responses:
        '200':
          description: The snapshots.
          headers:
            Graven-Revision: {$ref: '#/components/headers/Revision'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SnapshotList'}
              examples: {SnapshotList: {$ref: '#/components/examples/SnapshotList'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Other'}
    post:
      operationId: createSnapshot
      x-roles: [client]
      tags: [volumes]
      summary: Take a snapshot of a volume
      description: |
        The snapshot has all writes that were acknowledged before the request. The volume's gateway takes it, or else an agent.
        A request that is repeated with the same `Idempotency-Key` takes no second snapshot.
      parameters:
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CreateSnapshotRequest'}
      responses:
        '201':
          description: The snapshot is in the volume's log.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Snapshot'}
              examples: {Snapshot: {$ref: '#/components/examples/Snapshot'}}
        '204':
          description: The gateway has done the step `pause` or `abort` of `group`.
        '202': {$ref: '#/components/responses/Unfinished'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: |
            Another snapshot of the volume has the name, or the gateway can't take a
            snapshot (conflict), for example because the volume has 1024 or is of an old format.
          x-problem-types: *routeProblems
          content: *problem
        '422': {$ref: '#/components/responses/IdempotencyMismatch'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '429': {$ref: '#/components/responses/TooManyJobs'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/snapshots/{snapshot}:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
      - $ref: '#/components/parameters/SnapshotRef'
    get:
      operationId: getSnapshot
      x-roles: [viewer, client, daemon]
      tags: [volumes]
      summary: Show a snapshot of a volume
      responses:
        '200':
          description: The snapshot.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Snapshot'}
              examples: {Snapshot: {$ref: '#/components/examples/Snapshot'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: deleteSnapshot
      x-roles: [client]
      tags: [volumes]
      summary: Delete a snapshot of a volume
      description: |
        The volume's gateway deletes the snapshot, or else an agent. The store's space is freed later.
      parameters:
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/IdempotencyKey'
      responses:
        '204':
          description: Deleted.
        '202': {$ref: '#/components/responses/Unfinished'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The gateway can't delete the snapshot (conflict).
          x-problem-types: *routeProblems
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '422': {$ref: '#/components/responses/IdempotencyMismatch'}
        '429': {$ref: '#/components/responses/TooManyJobs'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/snapshots/{snapshot}/content:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
      - $ref: '#/components/parameters/SnapshotRef'
    get:
      operationId: downloadSnapshot
      x-roles: [client]
      tags: [volumes, raw]
      summary: Download a snapshot as a raw image, or its changes as a diff
      description: |
        An agent or the volume's gateway reads the snapshot from the store, whether the volume is idle, served or migrating. The
        answer begins when the store has the snapshot, which takes some seconds for a new snapshot of a served volume.

        If the download fails after it has begun, the server breaks the connection. A raw image can be continued with `Range` and
        `If-Range`. A diff has the format of `rbd export-diff`, leaves holes out, and has no ranges.

        The server evaluates the conditional headers in the order of RFC 9110, section 13.2.2. A diff has no `ETag`.
      parameters:
        - name: format
          in: query
          description: '`raw` if absent.'
          schema: {$ref: '#/components/schemas/ContentFormat'}
        - $ref: '#/components/parameters/SinceSnapshot'
        - name: checked
          in: query
          description: A diff ends with a checksum and the IDs of its snapshots, unless this is false. An upload or an import checks them.
          schema: {type: boolean}
        - name: Range
          in: header
          description: One range of a raw image, at any byte. The server ignores a list of ranges.
          schema: {type: string}
          example: bytes=0-1048575
        - name: If-Range
          in: header
          description: The `ETag` of an earlier answer. If the name belongs to another snapshot now, the server sends the whole image. A date never matches.
          schema: {type: string}
        - {name: If-Match, in: header, description: 'A list of ETags, or `*`. The answer is 412 unless one matches; a weak tag matches none.', schema: {type: string}}
        - {name: If-Unmodified-Since, in: header, description: The answer is 412 if the snapshot is newer. Ignored with `If-Match`., schema: {type: string}}
        - {name: If-None-Match, in: header, description: 'A list of ETags, or `*`. The answer is 304 if one matches, also as a weak tag.', schema: {type: string}}
        - {name: If-Modified-Since, in: header, description: The answer is 304 unless the snapshot is newer. Ignored with `If-None-Match`., schema: {type: string}}
      responses:
        '200':
          description: The image or the diff.
          headers:
            ETag:
              description: The `snapshot_id`, in quotes; only for a raw image.
              schema: {type: string}
            Last-Modified:
              description: When the snapshot was taken.
              schema: {type: string}
          content: &bytes
            application/octet-stream:
              schema: {type: string, format: binary}
        '206':
          description: The range.
          headers:
            Content-Range:
              description: The range and the snapshot's size.
              schema: {type: string}
          content: *bytes
        '304':
          description: The client has this snapshot already, by `If-None-Match` or `If-Modified-Since`.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Unreadable'}
        '412':
          description: '`If-Match` or `If-Unmodified-Since` does not hold.'
          x-problem-types: [precondition-failed]
          content: *problem
        '416':
          description: The range begins after the snapshot's end.
          x-problem-types: [range-not-satisfiable]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/snapshots/{snapshot}/changes:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
      - $ref: '#/components/parameters/SnapshotRef'
    get:
      operationId: listSnapshotChanges
      x-roles: [client]
      tags: [volumes]
      summary: List the extents of a snapshot that hold data, or that have changed since an older snapshot
      description: The extents are in ascending order, and consist of blocks of 4 KiB. A block that was written again with the same data may be listed.
      parameters:
        - $ref: '#/components/parameters/SinceSnapshot'
        - name: limit
          in: query
          x-go-type-skip-optional-pointer: false
          description: Maximum number of extents in the answer.
          schema: {type: integer, format: int32, minimum: 1, maximum: 50000, default: 10000}
        - $ref: '#/components/parameters/Continue'
      responses:
        '200':
          description: The extents.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ExtentList'}
              examples: {ExtentList: {$ref: '#/components/examples/ExtentList'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409': {$ref: '#/components/responses/Unreadable'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/content:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    get:
      operationId: downloadVolume
      x-roles: [client]
      tags: [volumes, raw]
      summary: Download a volume's disk as a raw image
      description: |
        The image is crash-consistent, and has all writes that were acknowledged before the request. The server takes a snapshot
        whose name begins with `download:`, sends it, and deletes it. If the server dies, another server deletes the snapshot.

        If the download fails after it has begun, the server breaks the connection. For ranges, diffs, or a download that
        can be continued, take a snapshot and [download that](#operation/downloadSnapshot).
      responses:
        '200':
          description: The image.
          content: *bytes
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: No agent or gateway can take or read the snapshot.
          x-problem-types: [not-served, job-conflict, jobs-unavailable, log-in-use, other-host, conflict, job-failed, job-cancelled, job-expired, outcome-unknown, store-full, volume-damaged, store-unreachable, transfer-failed, key-unusable]
          content: *problem
        '429': {$ref: '#/components/responses/TooManyJobs'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    put:
      operationId: uploadVolume
      x-roles: [client]
      tags: [volumes, raw]
      summary: Upload a raw image or a diff to an idle volume, or create a volume from it
      description: |
        The server creates an exclusive job of the kind `import`, and streams the body to the agent that takes the job. It sends
        `100 Continue` only when an agent has the job. The disk grows if the image is larger. A diff also creates the snapshot that it names.

        An upload can't be continued: its job fails with the connection, the server or the agent. A volume that has only a part of
        an upload can't be served until an upload succeeds, or the volume is rolled back. With `create`, the agent deletes such a volume.

        After the body's end, the server waits for the job's end for 25 seconds, or as long as `Prefer` says.

        An upload that is refused for its size, its format or a lack of room leaves the disk as it was. The problem's `detail`
        says if that was not possible.

        The conditional headers are evaluated in the order of RFC 9110, section 13.2.2, against the volume's `ETag`, which each
        successful upload changes. With `create`, no `If-Match` holds.

        A repetition with the same `Idempotency-Key` gets the first job and changes nothing. Its parameters and its body must be
        the same. If the first job has failed or was cancelled, the repetition is a new upload, except after `outcome-unknown`.
      parameters:
        - name: format
          in: query
          description: Detected from the first bytes if absent. Name it if a guest could have written the image's beginning.
          schema: {$ref: '#/components/schemas/ContentFormat'}
        - name: replace
          in: query
          description: Let an image or a full diff replace the disk's data, and a smaller full diff shrink the disk. Snapshots stay.
          schema: {type: boolean}
        - name: rollback
          in: query
          description: First roll the disk back to the snapshot with which the diff begins, if the disk has changed since.
          schema: {type: boolean}
        - name: own_base
          in: query
          description: Accept a diff that begins with a snapshot that was taken of this volume, and not imported.
          schema: {type: boolean}
        - name: no_space_check
          in: query
          description: Copy the body even if the store seems to have no room. In a tight store, a failure may then destroy the disk's data.
          schema: {type: boolean}
        - name: create
          in: query
          description: Create the volume, whose name must be free. The next parameters are as in `JobRequest`, and need `create`.
          schema: {type: boolean}
        - {name: size_bytes, in: query, description: The size of the image if absent., schema: {$ref: '#/components/schemas/VolumeSize'}}
        - {name: store, in: query, schema: {type: string, minLength: 1, maxLength: 2048}}
        - name: spec
          in: query
          x-go-type-skip-optional-pointer: false
          description: All options of the new volume, as JSON. The next parameters have precedence.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/VolumeSpec'}
        - name: options
          in: query
          x-go-type-skip-optional-pointer: false
          description: Further options of the new volume, as JSON.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OptionTexts'}
        - {name: block_size_bytes, in: query, schema: {$ref: '#/components/schemas/BlockSize'}}
        - {name: copies, in: query, schema: {$ref: '#/components/schemas/CopyCount'}}
        - {name: min_copies, in: query, schema: {type: integer, format: int32, minimum: 1, maximum: 2}}
        - {name: encrypt, in: query, x-go-type-skip-optional-pointer: false, schema: {type: boolean}}
        - {name: master_key, in: query, schema: {$ref: '#/components/schemas/MasterKeyName'}}
        - {name: replicas, in: query, schema: {type: integer, format: int32, minimum: 1, maximum: 7}}
        - {name: ack_quorum, in: query, schema: {type: integer, format: int32, minimum: 1, maximum: 7}}
        - {name: log_capacity_bytes, in: query, schema: {type: integer, format: int64, minimum: 67108864, maximum: 1099511627776, multipleOf: 4096}}
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
        - {name: If-Unmodified-Since, in: header, description: The upload is refused if a gateway or a command has had the volume open since. Ignored with `If-Match`., schema: {type: string}}
        - {name: If-None-Match, in: header, description: 'A list of ETags, or `*`. The upload is refused if the volume has one of them, also as a weak tag.', schema: {type: string}}
      requestBody:
        required: true
        description: A raw image, or a diff in the format of `rbd export-diff`. The server ignores `Content-Type`.
        content: *bytes
      responses:
        '200':
          description: The job is done.
          content: &job
            application/json:
              schema: {$ref: '#/components/schemas/Job'}
              examples: {Job: {$ref: '#/components/examples/Job'}}
        '202':
          description: The agent has the whole body, and the job is still running.
          headers:
            Location:
              description: Path of the job.
              schema: {type: string}
          content: *job
        '400':
          description: The request is invalid, or the body has stalled or was cut off.
          x-problem-types: [invalid-request, upload-incomplete]
          content: *problem
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The job was refused, or has failed.
          x-problem-types: [job-conflict, jobs-unavailable, name-taken, log-in-use, other-host, loses-data, conflict, no-placement, job-failed, job-cancelled, outcome-unknown, store-full, store-unreachable, volume-damaged, quota-exceeded, key-unusable]
          content: *problem
        '412':
          description: '`If-Match`, `If-Unmodified-Since` or `If-None-Match` does not hold.'
          x-problem-types: [precondition-failed]
          content: *problem
        '413':
          description: The image is larger than `size_bytes`, or than any volume.
          x-problem-types: [too-large]
          content: *problem
        '422':
          description: The body is neither a whole raw image nor an intact diff, or the idempotency key was used for another request.
          x-problem-types: [not-a-disk, idempotency-mismatch]
          content: *problem
        '429':
          description: There are too many unfinished jobs, or the client sends too many requests.
          x-problem-types: [too-many-jobs, rate-limited]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/transfer-claims:
    post:
      operationId: claimTransfer
      x-internal: true
      x-ignores-unknown: true
      x-audit: refusals
      x-roles: [client, daemon]
      tags: [volumes]
      summary: Wait for a download or an upload, or accept one
      description: |
        Agents and gateways keep such a request open. The answer offers a transfer. The caller then listens on a port, and repeats
        the request with `accept`. The first caller gets the transfer: the server that has the client's request connects to that port.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ClaimTransferRequest'}
      responses:
        '200':
          description: The offered or accepted transfer. There is none if the time is over, or if another caller was first.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TransferClaim'}
              examples: {TransferClaim: {$ref: '#/components/examples/TransferClaim'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/snapshot-tasks:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: nextSnapshotTask
      x-internal: true
      x-ignores-unknown: true
      x-audit: refusals
      x-roles: [client, daemon]
      tags: [volumes]
      summary: Report a volume's snapshots, and wait for the next task
      description: |
        The volume's gateway always has one such request open. The server answers when a client wants a snapshot to be taken or
        deleted, or the disk to grow, or after `wait_seconds`. The gateway carries out the task, and reports its result and the new list with the next
        request. A task whose result is not reported is handed out again; tasks are idempotent.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NextSnapshotTaskRequest'}
      responses:
        '200':
          description: The oldest task, if there is one.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/NextSnapshotTask'}
              examples: {NextSnapshotTask: {$ref: '#/components/examples/NextSnapshotTask'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404':
          description: The volume was deleted (not-found), or this gateway has closed its log (lease-expired).
          x-problem-types: [not-found, lease-expired]
          content: *problem
        '409':
          description: |
            Another gateway has opened the volume since (superseded), or the epoch is above the one in etcd, so etcd was rolled
            back (conflict).
          x-problem-types: [superseded, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/jobs:
    get:
      operationId: listJobs
      x-roles: [viewer, client, daemon]
      tags: [jobs]
      summary: List jobs, the newest first
      description: A job that has ended is listed for at least a day, unless 10,000 newer jobs have ended.
      parameters:
        - name: volume
          in: query
          description: Only the jobs of the volume with this `volume_id` or name. An empty value selects all volumes.
          schema: {type: string, maxLength: 63}
        - name: unfinished
          in: query
          description: Only the jobs that are waiting or running.
          schema: {type: boolean}
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Continue'
      responses:
        '200':
          description: The jobs.
          headers:
            Graven-Revision: {$ref: '#/components/headers/Revision'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/JobList'}
              examples: {JobList: {$ref: '#/components/examples/JobList'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        default: {$ref: '#/components/responses/Other'}
    post:
      operationId: createJob
      x-roles: [client]
      tags: [jobs]
      summary: Create, snapshot, clone, resize, roll back, flatten, move, check or delete a volume
      description: |
        The server checks the caller's rights and records the job. The job then outlives the client, the server and its owner.
        The server waits for the job's end for 5 seconds, or as long as `Prefer` says. If the job fails in that time, the answer
        is the job's problem, with `job_id`.

        The jobs of a volume run in the order of their arrival, with one `flatten`, `move` or `check` beside them. `JobRequest`
        says which kinds are exclusive: they are refused while the volume has a
        gateway, a guest or another job, and no gateway can open the volume until they have ended.

        `If-Match` takes the volume's `ETag`. Send it with an exclusive job: a restore of etcd forgets idempotency keys, but
        changes all ETags, so a repeated request can't destroy later writes.
      parameters:
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/JobRequest'}
      responses:
        '200':
          description: The job is done.
          content: *job
        '202':
          description: The job is waiting or running.
          headers:
            Location:
              description: Path of the job.
              schema: {type: string}
          content: *job
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The job was refused, or has failed.
          x-problem-types: [job-conflict, jobs-unavailable, name-taken, log-in-use, other-host, loses-data, conflict, no-placement, job-failed, job-cancelled, job-expired, outcome-unknown, store-full, volume-damaged, quota-exceeded, key-unusable]
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '422': {$ref: '#/components/responses/IdempotencyMismatch'}
        '429':
          description: There are too many unfinished jobs, or the client sends too many requests.
          x-problem-types: [too-many-jobs, rate-limited]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/jobs/{job_id}:
    parameters:
      - $ref: '#/components/parameters/JobRef'
    get:
      operationId: getJob
      x-roles: [viewer, client, daemon]
      tags: [jobs]
      summary: Get a job, or wait for its end
      description: With `Prefer`, the server waits for the job's end. A job that has failed is answered with 200, and has a `problem`.
      parameters:
        - $ref: '#/components/parameters/Prefer'
      responses:
        '200':
          description: The job.
          content: *job
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: cancelJob
      x-roles: [client]
      tags: [jobs]
      summary: Cancel or abandon a job
      description: |
        A job that no owner has begun is cancelled at once. The owner of a stoppable job (see `JobRequest`) is told to stop, and the job is
        cancelled when the owner has stopped. Any other job that has begun may have changed the volume, and can only be abandoned.
        The job's creator, the volume's owners and admins may call this.
      parameters:
        - name: abandon
          in: query
          description: End a job that has begun. The job fails with `outcome-unknown`.
          schema: {type: boolean}
      responses:
        '200':
          description: The job, after the change.
          content: *job
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The job has begun, or has ended in another way.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/jobs/{job_id}/report:
    parameters:
      - $ref: '#/components/parameters/JobRef'
    post:
      operationId: reportJob
      x-internal: true
      x-ignores-unknown: true
      x-audit: refusals
      x-roles: [client, daemon]
      tags: [jobs]
      summary: Renew the claim on a job, and report the job's progress or its end
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/JobReport'}
      responses:
        '200':
          description: The job, after the change. If the answer to a renewal has `waits_for`, the job's volume is unavailable, and the owner gives the job back.
          content: *job
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The claim has ended.
          x-problem-types: [job-lost, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/job-claims:
    post:
      operationId: claimJob
      x-internal: true
      x-ignores-unknown: true
      x-audit: refusals
      x-roles: [client, daemon]
      tags: [jobs]
      summary: Wait for a job, and become its owner
      description: |
        Agents and gateways keep such a request open. The owner renews its claim with reports, and sends the header
        `Graven-Job: JOB_ID.CLAIM_ID` with every other request that it makes for the job. With that header the owner passes the
        job's lock, and an agent has the rights of the job's creator on the job's volumes. After the claim has ended, such a
        request is refused with 409 `job-lost`.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ClaimJobRequest'}
      responses:
        '200':
          description: The claimed job, if there is one.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/JobClaim'}
              examples: {JobClaim: {$ref: '#/components/examples/JobClaim'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/operators:
    get:
      operationId: listOperators
      tags: [operators]
      summary: List the control plane's tasks, ordered by ID
      x-roles: [viewer, client, daemon]
      description: |
        Lists the tasks that run, those that ended within the last hours, and of the planned ones those that are next.
      parameters:
        - name: state
          in: query
          x-go-type-skip-optional-pointer: false
          description: Only tasks in this state.
          schema: {$ref: '#/components/schemas/OperatorState'}
        - name: kind
          in: query
          x-go-type-skip-optional-pointer: false
          description: Only tasks of this kind.
          schema: {$ref: '#/components/schemas/OperatorPurpose'}
        - name: daemon
          in: query
          x-go-type-skip-optional-pointer: false
          description: Only tasks that involve this daemon.
          schema: {$ref: '#/components/schemas/ID'}
        - name: log
          in: query
          x-go-type-skip-optional-pointer: false
          description: Only tasks of this log, by its `log_id` or its name.
          schema: {$ref: '#/components/schemas/ID'}
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Continue'
      responses:
        '200':
          description: A page of tasks.
          headers:
            Graven-Revision: {$ref: '#/components/headers/Revision'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OperatorList'}
              examples: {OperatorList: {$ref: '#/components/examples/OperatorList'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        default: {$ref: '#/components/responses/Other'}
  /v1/operators/{operator_id}:
    parameters:
      - name: operator_id
        in: path
        required: true
        description: The task.
        schema: {$ref: '#/components/schemas/OperatorID'}
    get:
      operationId: getOperator
      tags: [operators]
      summary: Show a task
      x-roles: [viewer, client, daemon]
      responses:
        '200':
          description: The task.
          headers:
            Graven-Revision: {$ref: '#/components/headers/Revision'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OperatorStatus'}
              examples: {OperatorStatus: {$ref: '#/components/examples/OperatorStatus'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: cancelOperator
      tags: [operators]
      summary: Cancel a task
      x-roles: [admin]
      description: |
        Cancelling a replacement abandons the new replica, unless it has been promoted already; the old one stays. The same
        task is not planned again for an hour. Cancelling a cancelled task changes nothing.
      responses:
        '204':
          description: Cancelled.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The task has ended, or can't be cancelled, such as the removal of a condemned replica.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/operators/pause:
    post:
      operationId: pauseOperators
      tags: [operators]
      summary: Pause the scheduling of tasks
      x-roles: [admin]
      description: |
        No new task starts until scheduling is resumed. Running tasks continue and can be cancelled. Condemned replicas are
        still removed, and replacements that a client requests are still made.
      responses: &settled
        '200':
          description: The changed settings.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OperatorSettings'}
              examples: {OperatorSettings: {$ref: '#/components/examples/OperatorSettings'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '409':
          description: The settings were changed at the same time; retry.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/operators/resume:
    post:
      operationId: resumeOperators
      tags: [operators]
      summary: Resume the scheduling of tasks
      x-roles: [admin]
      responses: *settled
  /v1/operators/settings:
    get:
      operationId: getOperatorSettings
      tags: [operators]
      summary: Show the scheduling limits of tasks
      x-roles: [viewer, client]
      responses:
        '200':
          description: The settings, from this server's view. Their `ETag` is `"0"` until a setting is changed.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
            Graven-Revision: {$ref: '#/components/headers/Revision'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OperatorSettings'}
              examples: {OperatorSettings: {$ref: '#/components/examples/OperatorSettings'}}
        default: {$ref: '#/components/responses/Other'}
    put:
      operationId: setOperatorLimits
      tags: [operators]
      summary: Change the scheduling limits of tasks
      x-roles: [admin]
      description: The limits apply to the whole cluster at once. Running tasks are not affected.
      parameters:
        - $ref: '#/components/parameters/IfMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/NewOperatorLimits'}
      responses:
        '200':
          description: The changed settings.
          headers:
            ETag: {$ref: '#/components/headers/ETag'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OperatorSettings'}
              examples: {OperatorSettings: {$ref: '#/components/examples/OperatorSettings'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '409':
          description: The settings were changed at the same time; retry.
          x-problem-types: [conflict]
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/policies:
    get:
      operationId: listPolicies
      x-roles: [viewer, client, daemon]
      tags: [protection]
      summary: List the policies for snapshots and backups
      responses:
        '200':
          description: All policies, sorted by name.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PolicyList'}
              examples: {PolicyList: {$ref: '#/components/examples/PolicyList'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        default: {$ref: '#/components/responses/Other'}
  /v1/policies/{policy}:
    parameters:
      - name: policy
        in: path
        required: true
        description: The policy's name.
        schema: {$ref: '#/components/schemas/PolicyName'}
    get:
      operationId: getPolicy
      x-roles: [viewer, client, daemon]
      tags: [protection]
      summary: Get a policy
      responses:
        '200':
          description: The policy.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Policy'}
              examples: {Policy: {$ref: '#/components/examples/Policy'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Other'}
    put:
      operationId: setPolicy
      x-roles: [admin]
      tags: [protection]
      summary: Create or replace a policy
      description: |
        The policy takes a snapshot of each of its volumes once in each interval, and backs it up if it names a
        target. It deletes its own snapshots and backups that no count keeps, so a lower count takes effect at once.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SetPolicyRequest'}
      responses:
        '200':
          description: The policy.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Policy'}
              examples: {Policy: {$ref: '#/components/examples/Policy'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '409':
          description: Another change was made at the same time.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: deletePolicy
      x-roles: [admin]
      tags: [protection]
      summary: Delete a policy
      description: |
        Its snapshots and backups stay.
      responses:
        '204':
          description: Deleted.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: A volume has the policy.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/targets:
    get:
      operationId: listTargets
      x-roles: [viewer, client, daemon]
      tags: [protection]
      summary: List the backup targets
      description: |
        A target is a file on the agents' hosts. The cluster knows only its name.
      responses:
        '200':
          description: The targets that an agent has or a policy names, sorted by name.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TargetList'}
              examples: {TargetList: {$ref: '#/components/examples/TargetList'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        default: {$ref: '#/components/responses/Other'}
  /v1/recovery-plan:
    get:
      operationId: planRecovery
      x-roles: [client]
      tags: [protection]
      summary: Plan a restore, or a switch of sites
      description: |
        The plan gives each volume a verdict with its reason, and each group one moment. It changes nothing: post the
        [jobs](#operation/createJob) for the verdicts with the state `planned`. The commands `graven backup restore`,
        `graven backup follow`, and `graven volume promote`, `demote` and `drill` follow the same plan.
      parameters:
        - name: action
          in: query
          required: true
          schema: {$ref: '#/components/schemas/RecoveryAction'}
        - name: of
          in: query
          description: The volumes, as `all`, `group:NAME` for those with that `together`, or `owner:NAME`.
          schema: {type: string, maxLength: 140}
        - name: several_owners
          in: query
          description: |
            With `group:NAME`, replace or switch the guests of all owners who use that name. Otherwise such guests
            fail with `ambiguous`.
          schema: {type: boolean}
        - name: volumes
          in: query
          description: For `promote`, `demote` and `drill`, in place of `of`, names of volumes. Each stands for its guest.
          schema: {type: array, maxItems: 16, items: {type: string, maxLength: 128}}
        - name: except
          in: query
          description: Volumes to leave out, by their names or series. They hold no group back.
          schema: {type: array, maxItems: 1000, items: {type: string, maxLength: 128}}
        - name: target
          in: query
          description: For `restore`, the target's name. For `demote` and `promote`, the target that the jobs name, if any.
          schema: {type: string, maxLength: 40}
        - name: policy
          in: query
          description: For `follow`, the policy of the standbys, which names the target.
          schema: {type: string, maxLength: 40}
        - name: of_cluster
          in: query
          description: |
            For `restore` and `promote`, the site whose writes count: the cluster whose ID begins like this, or `this`
            cluster. A guest that several sites have written fails without it.
          schema: {type: string, maxLength: 64}
        - name: take_over
          in: query
          description: For `restore`, the former site is lost, and the restored guests take its place.
          schema: {type: boolean}
        - name: end
          in: query
          description: For `drill`, the drill's clones are deleted.
          schema: {type: boolean}
        - name: at
          in: query
          description: For `restore`, no backup after this time.
          schema: {type: string, format: date-time}
        - name: newer_than_seconds
          in: query
          description: For `restore`, only the volumes with a backup in so many seconds before `at`, or before now.
          schema: {type: integer, format: int64, minimum: 0, maximum: 3153600000}
        - name: in_place
          in: query
          description: For `restore` with `at`, also replace the disks of the volumes that exist.
          schema: {type: boolean}
        - name: standby
          in: query
          description: For `restore`, the new volumes become standbys.
          schema: {type: boolean}
        - name: skip_damage
          in: query
          description: For `restore`, the jobs continue past damage.
          schema: {type: boolean}
        - name: force
          in: query
          description: For `promote`, the other site is lost.
          schema: {type: boolean}
        - name: discard
          in: query
          description: For `demote`, this site gives its writes up.
          schema: {type: boolean}
        - name: apart
          in: query
          description: Give each volume its own newest moment, although the disks of a guest may then not fit together.
          schema: {type: boolean}
        - name: max_step_back_seconds
          in: query
          description: |
            How much older than its own newest moment a volume may become for the sake of its group. The default is the
            delay at which the moment's policy raises `policy-late`, or an hour without a policy.
          schema: {type: integer, format: int64, minimum: 0, maximum: 3153600000}
      responses:
        '200':
          description: The plan.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RecoveryPlan'}
              example:
                items:
                  - volume: data
                    series: 0b6f1c1e-7a52-4c0d-9d53-2f4a8c6e1b90
                    state: planned
                    reason: newest
                    detail: it gets its newest snapshot
                    snapshot: 'auto:mirror:20270102T020410Z'
                    taken_at: '2027-01-02T02:04:10Z'
                    group: 0b6f1c1e-7a52-4c0d-9d53-2f4a8c6e1b90
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: No agent can read the target.
          x-problem-types: [store-unreachable, transfer-failed]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}

  /v1/targets/{target}/backups:
    parameters:
      - name: target
        in: path
        required: true
        description: The target's name.
        schema: {$ref: '#/components/schemas/PolicyName'}
    get:
      operationId: listBackups
      x-roles: [client]
      tags: [protection]
      summary: List the backups in a target
      description: |
        An agent that has the target's file reads the list, so it includes deleted volumes and those of other
        clusters. A client gets the backups of the volumes that it owned at the time, and an admin gets all.
      parameters:
        - name: volume
          in: query
          description: Only the backups of the volume with this name or ID, and of its standbys.
          schema: {type: string, maxLength: 128}
      responses:
        '200':
          description: The backups by series, the oldest first.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/BackupList'}
              examples: {BackupList: {$ref: '#/components/examples/BackupList'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: No agent can read the target.
          x-problem-types: [store-unreachable, transfer-failed]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/protection:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    get:
      operationId: getProtection
      x-roles: [viewer, client, daemon]
      tags: [protection]
      summary: Get a volume's policies, role and newest backups
      responses:
        '200':
          description: The volume's protection.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Protection'}
              examples: {Protection: {$ref: '#/components/examples/Protection'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Other'}
    patch:
      operationId: setProtection
      x-roles: [client]
      tags: [protection]
      summary: Change a volume's policies
      description: |
        A policy that is taken away leaves its snapshots and backups. A clone does not inherit policies.
      parameters:
        - $ref: '#/components/parameters/IfMatch'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SetProtectionRequest'}
      responses:
        '200':
          description: The volume's protection.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Protection'}
              examples: {Protection: {$ref: '#/components/examples/Protection'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: Another change was made at the same time.
          x-problem-types: [conflict]
          content: *problem
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/protection/report:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: reportProtection
      x-roles: [client]
      tags: [protection]
      summary: Report a volume's newest backup, or its role
      description: |
        For the owners of jobs, and for commands that use a target themselves.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/ReportProtectionRequest'}
      responses:
        '204':
          description: Recorded.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The caller owns no job that may change the role.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/destinations:
    get:
      operationId: listDestinations
      x-roles: [admin]
      tags: [notifications]
      summary: List the destinations of notifications, and the silences
      description: |
        A destination is a file on the API servers' hosts, which `graven notify add` writes. The API neither takes nor
        returns its secrets.
      responses:
        '200':
          description: The destinations, sorted by name.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DestinationList'}
              example:
                items:
                  - name: ops
                    kind: mail
                    host: mail.example.com:587
                    severity: warning
                    sender: h1:812
                    open_incidents: 1
                    waiting_messages: 0
                    delivered_at: '2027-01-03T09:31:00Z'
                silences: [{kind: policy-late, until: '2027-01-04T08:00:00Z'}]
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/destinations/{destination}:
    parameters: &destinationName
      - name: destination
        in: path
        required: true
        description: The destination's name.
        schema: {$ref: '#/components/schemas/PolicyName'}
    delete:
      operationId: forgetDestination
      x-roles: [admin]
      tags: [notifications]
      summary: Forget a destination that no API server has
      description: This ends its alarm, and drops its waiting messages. A destination whose file a server has appears again.
      responses:
        '204':
          description: The cluster has no record of the destination.
        '400': {$ref: '#/components/responses/BadRequest'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/destinations/{destination}/test:
    parameters: *destinationName
    post:
      operationId: testDestination
      x-roles: [admin]
      tags: [notifications]
      summary: Send a test message
      description: The API server that gets the request sends the message, and waits for up to 8 s. Silences don't apply.
      responses:
        '200':
          description: The result, also if the destination has failed.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DestinationTest'}
              example: {server: 'h1:812', delivered: false, error: hooks.example.com answers 403 Forbidden}
        '404': {$ref: '#/components/responses/NotFound'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/silences/{kind}:
    parameters:
      - name: kind
        in: path
        required: true
        description: A kind of alarm, or `all`.
        schema: {type: string, pattern: '^[a-z-]{1,40}$', example: policy-late}
    put:
      operationId: beginSilence
      x-roles: [admin]
      tags: [notifications]
      summary: Withhold notifications for a limited time
      description: |
        An incident that still lasts when the silence ends is told then. The ends of incidents that were told are sent
        all the same, and heartbeats go on. A repeated request sets a new end.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SilenceRequest'}
      responses:
        '200':
          description: The silence.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Silence'}
              example: {kind: policy-late, until: '2027-01-04T08:00:00Z'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: endSilence
      x-roles: [admin]
      tags: [notifications]
      summary: End a silence
      responses:
        '204':
          description: There is no such silence any more.
        '400': {$ref: '#/components/responses/BadRequest'}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/master-keys:
    get:
      operationId: listMasterKeys
      x-roles: [viewer, client, daemon]
      tags: [encryption]
      summary: List the master keys, and the volumes that need them
      description: |
        The list has the keys in this server's folder, and all keys that volumes need. The server tries each of these.
      responses:
        '200':
          description: The keys, ordered by name.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MasterKeyList'}
              examples: {MasterKeyList: {$ref: '#/components/examples/MasterKeyList'}}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/keys:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    put:
      operationId: recordVolumeKeys
      x-internal: true
      x-roles: [client, daemon]
      tags: [encryption]
      summary: Record the wrapped keys of a volume's registered checkpoint
      description: |
        The volume needs no other master key afterwards. A request with `plaintext` records only that.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RecordVolumeKeysRequest'}
      responses:
        '204':
          description: Recorded.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The caller is not the writer of the volume's log.
          x-problem-types: [superseded, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/keys/unwrap:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: unwrapVolumeKeys
      x-internal: true
      x-roles: [client]
      tags: [encryption]
      summary: Get the data keys of an encrypted volume
      description: |
        Only for the volume's owners, and only over TLS or loopback.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/UnwrapVolumeKeysRequest'}
      responses:
        '200':
          description: The data keys.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/DataKeys'}
              examples: {DataKeys: {$ref: '#/components/examples/DataKeys'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The master key is missing or wrong, or the wrapped keys are damaged.
          x-problem-types: [key-unusable, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/volumes/{volume}/keys/rewrap:
    parameters:
      - $ref: '#/components/parameters/VolumeRef'
    post:
      operationId: rewrapVolumeKeys
      x-internal: true
      x-roles: [client]
      tags: [encryption]
      summary: Wrap a volume's data keys with another master key
      description: |
        A step of the job `rewrap`. The volume needs both master keys until `recordVolumeKeys`.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/RewrapVolumeKeysRequest'}
      responses:
        '200':
          description: The keys for the next checkpoint.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/WrappedKeys'}
              examples: {WrappedKeys: {$ref: '#/components/examples/WrappedKeys'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: A master key can't be used, or the caller is not the writer of the volume's log.
          x-problem-types: [key-unusable, superseded, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/quotas:
    get:
      operationId: listQuotas
      x-roles: [viewer, client, daemon]
      tags: [quotas]
      summary: List the quotas and their use, ordered by kind and name
      responses:
        '200':
          description: All quotas.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/QuotaList'}
              examples: {QuotaList: {$ref: '#/components/examples/QuotaList'}}
        default: {$ref: '#/components/responses/Other'}
  /v1/quotas/{kind}/{name}:
    parameters:
      - name: kind
        in: path
        required: true
        description: Whether the name is that of an owner or of a group.
        schema: {$ref: '#/components/schemas/QuotaKind'}
      - name: name
        in: path
        required: true
        description: The owner or the group, as certificates and tokens name it.
        schema: {type: string, minLength: 1, maxLength: 128}
        example: team-a
    get:
      operationId: getQuota
      x-roles: [viewer, client, daemon]
      tags: [quotas]
      summary: Get a quota and its use
      responses:
        '200':
          description: The quota.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Quota'}
              examples: {Quota: {$ref: '#/components/examples/Quota'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Other'}
    put:
      operationId: setQuota
      x-roles: [admin]
      tags: [quotas]
      summary: Create or replace the quota of an owner or a group
      description: |
        A quota refuses to create, grow or give away a volume beyond it, with `quota-exceeded`. It refuses no write,
        snapshot, rollback or adoption. A quota below the present use is accepted, and is `exceeded`.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/SetQuotaRequest'}
      responses:
        '200':
          description: The quota.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Quota'}
              examples: {Quota: {$ref: '#/components/examples/Quota'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '409':
          description: Another change was made at the same time.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
    delete:
      operationId: deleteQuota
      x-roles: [admin]
      tags: [quotas]
      summary: Remove a quota
      responses:
        '204':
          description: Removed.
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: Another change was made at the same time.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/keys:
    get:
      operationId: listKeys
      tags: [keys]
      summary: List the keys that grants are signed with
      x-roles: [viewer]
      responses:
        '200':
          description: The public keys that the daemons know, the newest last.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/KeyRing'}
              examples: {KeyRing: {$ref: '#/components/examples/KeyRing'}}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/keys/rotate:
    post:
      operationId: rotateKeys
      tags: [keys]
      summary: Start using a new key to sign grants
      description: |
        The new key is published to the daemons at once. The control plane signs with it as soon as every live daemon has
        confirmed that it stores the key; `waiting` names the daemons that have not. The previous key still verifies grants
        until it is retired. Repeating the request while a published key is not in use yet creates no other key.
      x-roles: [admin]
      responses:
        '200':
          description: All keys.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/KeyRing'}
              examples: {KeyRing: {$ref: '#/components/examples/KeyRing'}}
        '409':
          description: The keys were changed at the same time; retry.
          x-problem-types: [conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/keys/{key_id}/retire:
    parameters:
      - $ref: '#/components/parameters/KeyRef'
    post:
      operationId: retireKey
      tags: [keys]
      summary: Retire a key, so that daemons refuse new writers whose grants it signed
      description: |
        A writer whose epoch a daemon has fenced already continues on that daemon and may reconnect. Other writers get a grant
        with the new key when they renew their lease. Retiring a retired key changes nothing.
      x-roles: [admin]
      responses:
        '200':
          description: All keys.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/KeyRing'}
              examples: {KeyRing: {$ref: '#/components/examples/KeyRing'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '409':
          description: The key signs grants or is about to (key-in-use), or the keys were changed at the same time (conflict).
          x-problem-types: [key-in-use, conflict]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /v1/status:
    get:
      operationId: getStatus
      x-roles: [viewer, client, daemon]
      tags: [cluster]
      summary: Show a summary of the cluster and its alarms
      responses:
        '200':
          description: The summary, from this server's view.
          headers:
            Graven-Revision: {$ref: '#/components/headers/Revision'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Status'}
              examples: {Status: {$ref: '#/components/examples/Status'}}
        default: {$ref: '#/components/responses/Other'}
  /v1/space:
    get:
      operationId: getSpace
      x-roles: [viewer, client, daemon]
      tags: [cluster]
      summary: Sum up the space on the cluster's own disks
      description: The figures follow the daemons' reports, which are up to 30 seconds old. The list of daemons has each disk.
      responses:
        '200':
          description: The sums.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Space'}
              examples: {Space: {$ref: '#/components/examples/Space'}}
        default: {$ref: '#/components/responses/Other'}
  /v1/history:
    get:
      operationId: getHistory
      x-roles: [viewer, client, daemon]
      tags: [cluster]
      summary: Show the guests' requests, the appends, the stores' lag and the space of the last hour
      description: |
        The history of one log, volume or daemon, or of the cluster if there is no parameter. A daemon's history adds up the
        logs that have a replica on it now. Writers report their appends when they renew their leases. Each server
        keeps the history in memory, so it begins at the server's start. It ends up to a minute
        before now, because later reports are still under way.
      parameters:
        - name: log
          in: query
          x-go-type-skip-optional-pointer: false
          description: A log's `log_id` or its name.
          schema: {$ref: '#/components/schemas/ID'}
        - name: volume
          in: query
          x-go-type-skip-optional-pointer: false
          description: A volume's `volume_id` or its name.
          schema: {$ref: '#/components/schemas/ID'}
        - name: daemon
          in: query
          x-go-type-skip-optional-pointer: false
          description: A daemon's ID.
          schema: {$ref: '#/components/schemas/ID'}
      responses:
        '200':
          description: The history.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/History'}
              examples: {History: {$ref: '#/components/examples/History'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Other'}

  /v1/journal:
    get:
      operationId: listJournal
      x-roles: [viewer, client, daemon]
      tags: [cluster]
      summary: List the journal's entries, the newest first
      description: |
        The entries are in the order of the changes that they describe, which does not depend on the servers' clocks. The
        journal keeps entries for a week, and only the newest of each kind, so that repeated refusals of one client don't
        displace other entries. `/v1/events` sends each entry when it is written.
      parameters:
        - name: kind
          in: query
          description: Only entries of this kind; may be repeated.
          style: form
          explode: true
          schema:
            type: array
            maxItems: 32
            items: {$ref: '#/components/schemas/JournalKind'}
        - name: log
          in: query
          x-go-type-skip-optional-pointer: false
          description: Only entries about this log, by ID or name, or by the name of its volume; the log may be deleted.
          schema: {$ref: '#/components/schemas/ID'}
        - name: daemon
          in: query
          x-go-type-skip-optional-pointer: false
          description: Only entries about this daemon.
          schema: {$ref: '#/components/schemas/ID'}
        - name: from
          in: query
          x-go-type-skip-optional-pointer: false
          description: Only entries written at this time or later.
          schema: {type: string, format: date-time}
        - name: to
          in: query
          x-go-type-skip-optional-pointer: false
          description: Only entries written before this time.
          schema: {type: string, format: date-time}
        - $ref: '#/components/parameters/Limit'
        - $ref: '#/components/parameters/Continue'
      responses:
        '200':
          description: A page of entries.
          headers:
            Graven-Revision: {$ref: '#/components/headers/Revision'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/JournalList'}
              examples: {JournalList: {$ref: '#/components/examples/JournalList'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        default: {$ref: '#/components/responses/Other'}
  /v1/events:
    get:
      operationId: getEvents
      x-roles: [viewer, client, daemon]
      tags: [cluster]
      summary: Follow changes as server-sent events
      description: |
        Each event has its kind in the `event:` line, an `Event` object in the `data:` line, and in the `id:` line the
        revision from which to resume: send it as `Last-Event-ID` after a reconnect. Without it, or with 0, the stream starts
        with new events. The stream begins with an `id:` line of its own. Several events may share a revision, so a client
        may receive some of them twice after a reconnect; each carries the object's present state. Comment lines keep the
        connection alive. When the stream ends, connect again; this is not an error.

        A log's `state` depends on its daemons. When a daemon starts or stops, or loses or finds a replica, the events of the
        logs whose `state` may have changed follow right after the daemon's event, at the same revision, and so do those of the
        removals that wait for the daemon. Other daemon data in a log, such as `daemon_state` while a daemon drains and
        `reported`, is only as new as the log's last event; the events of the daemon have the newest.

        A task's event is sent when the task is queued, starts or ends, and when the reason why it waits changes. It is
        `deleted` when the task is no longer listed: it is no longer needed, it ended long ago, or the condemned replica has
        been removed. Later versions may add kinds of events: ignore a kind that you do not know, but resume from its `id:`.
      parameters:
        - name: Last-Event-ID
          in: header
          x-go-type-skip-optional-pointer: false
          description: Send the events after this revision.
          schema: {$ref: '#/components/schemas/EventID'}
        - name: since
          in: query
          x-go-type-skip-optional-pointer: false
          description: As `Last-Event-ID`, for clients that can't set headers; the header takes precedence.
          schema: {$ref: '#/components/schemas/EventID'}
      responses:
        '200':
          description: The stream; each `data:` line is an `Event`.
          content:
            text/event-stream:
              schema: {$ref: '#/components/schemas/Event'}
              examples: {Event: {$ref: '#/components/examples/Event'}}
        '400': {$ref: '#/components/responses/BadRequest'}
        '410':
          description: The requested events are no longer kept.
          x-problem-types: [events-gap]
          content: *problem
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /healthz:
    get:
      operationId: getHealth
      x-roles: [anybody]
      security: []
      tags: [operations]
      summary: Check that the server process answers
      responses:
        '200':
          description: The process answers.
          content:
            text/plain:
              schema: {type: string}
        default: {$ref: '#/components/responses/Other'}
  /readyz:
    get:
      operationId: getReady
      x-roles: [anybody]
      security: []
      tags: [operations]
      summary: Check that the server reaches etcd and its view is current
      responses:
        '200':
          description: Ready.
          content:
            text/plain:
              schema: {type: string}
        '503': {$ref: '#/components/responses/Unavailable'}
        default: {$ref: '#/components/responses/Other'}
  /metrics:
    get:
      operationId: getMetrics
      x-roles: [viewer]
      tags: [operations, raw]
      summary: Metrics in Prometheus' text format
      responses:
        '200':
          description: The metrics.
          content:
            text/plain:
              schema: {type: string}
        default: {$ref: '#/components/responses/Other'}
  /openapi.yaml:
    get:
      operationId: getContract
      x-roles: [anybody]
      security: []
      tags: [operations, raw]
      summary: This API's OpenAPI document
      responses:
        '200':
          description: The document.
          content:
            application/yaml:
              schema: {type: string}
        default: {$ref: '#/components/responses/Other'}
  /openapi.json:
    get:
      operationId: getContractJSON
      x-roles: [anybody]
      security: []
      tags: [operations, raw]
      summary: This API's OpenAPI document, as JSON
      responses:
        '200':
          description: The document.
          content:
            application/json:
              schema: {type: object}
              example: {openapi: 3.0.3}
        default: {$ref: '#/components/responses/Other'}
  /docs:
    get:
      operationId: getDocs
      x-roles: [anybody]
      security: []
      tags: [operations, raw]
      summary: This API's description for people
      responses:
        '200':
          description: The page.
          content:
            text/html:
              schema: {type: string}
        default: {$ref: '#/components/responses/Other'}
  /:
    get:
      operationId: getPage
      x-roles: [anybody]
      security: []
      tags: [operations, raw]
      summary: The status page
      responses:
        '200':
          description: The page.
          content:
            text/html:
              schema: {type: string}
        default: {$ref: '#/components/responses/Other'}
  /ui/{file}:
    get:
      operationId: getPageFile
      x-roles: [anybody]
      security: []
      tags: [operations, raw]
      summary: A file of the status page
      parameters:
        - name: file
          in: path
          required: true
          description: Name of the file.
          schema: {type: string, pattern: '^[a-z0-9][a-z0-9._-]{0,62}$'}
      responses:
        '200':
          description: The file.
          content:
            text/css:
              schema: {type: string}
            text/javascript:
              schema: {type: string}
            text/markdown:
              schema: {type: string}
            image/svg+xml:
              schema: {type: string}
        '404': {$ref: '#/components/responses/NotFound'}
        default: {$ref: '#/components/responses/Other'}
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: |
        A token of `graven token new`, or a JSON Web Token. Clients with a certificate need none, and neither do clients of a
        server without identities.
  headers:
    ETag:
      description: Version of the object; send it as `If-Match`.
      schema: {type: string, example: '"42"'}
    Revision:
      description: Revision of the view that the answer is based on; `/v1/events?since=` sends the changes after it.
      schema: {type: integer, format: int64, minimum: 0}
  parameters:
    DaemonRef:
      name: daemon_id
      in: path
      required: true
      description: The daemon.
      schema: {$ref: '#/components/schemas/ID'}
      example: d1
    KeyRef:
      name: key_id
      in: path
      required: true
      description: The key.
      schema: {$ref: '#/components/schemas/KeyID'}
      example: 9f86d081884c7d65
    LogRef:
      name: log
      in: path
      required: true
      description: A log's `log_id` or its name.
      schema: {$ref: '#/components/schemas/ID'}
      example: l1
    VolumeRef:
      name: volume
      in: path
      required: true
      description: A volume's `volume_id` or its name.
      schema: {$ref: '#/components/schemas/ID'}
      example: v1
    SnapshotRef:
      name: snapshot
      in: path
      required: true
      description: A snapshot's `snapshot_id` or its name.
      schema: {$ref: '#/components/schemas/SnapshotName'}
      example: monday
    SinceSnapshot:
      name: since
      in: query
      x-go-type-skip-optional-pointer: false
      description: The `snapshot_id` or name of an older snapshot of the volume. The answer then has only the changes since that snapshot.
      schema: {$ref: '#/components/schemas/SnapshotName'}
    JobRef:
      name: job_id
      in: path
      required: true
      schema: {$ref: '#/components/schemas/UUID'}
      example: 0199c7a2-5b1e-7c40-8d2f-3a6b9e0f1c55
    Prefer:
      name: Prefer
      in: header
      x-go-type-skip-optional-pointer: false
      description: |
        `wait=N` has the server wait up to N seconds for the job's end (RFC 7240); the server may answer sooner. `respond-async`
        alone means `wait=0`.
      schema: {type: string, maxLength: 256}
      example: wait=10
    Limit:
      name: limit
      in: query
      x-go-type-skip-optional-pointer: false
      description: Maximum number of items in the answer.
      schema: {type: integer, format: int32, minimum: 1, maximum: 1000, default: 100}
    Continue:
      name: continue
      in: query
      x-go-type-skip-optional-pointer: false
      description: The value of `continue` in the previous page.
      schema: {type: string, pattern: '^[A-Za-z0-9_-]{1,256}$'}
    SearchFilter:
      name: search
      in: query
      x-go-type-skip-optional-pointer: false
      description: |
        Only items whose name contains this text, in upper or lower case. A log is also found by the name of its volume, and a
        daemon by the values of its labels.
      schema: {type: string, maxLength: 256}
    TroubledFilter:
      name: troubled
      in: query
      x-go-type-skip-optional-pointer: false
      description: Only items that have an alarm, or with `false` only those that have none.
      schema: {type: boolean}
    LabelFilter:
      name: label
      in: query
      description: Only daemons with this label, as `key=value`; may be repeated, all must match.
      style: form
      explode: true
      schema:
        type: array
        maxItems: 32
        items: {$ref: '#/components/schemas/LabelSelector'}
      example: [zone=z1]
    MediaFilter:
      name: media
      in: query
      x-go-type-skip-optional-pointer: false
      description: |
        Only daemons with this medium. A placement without this filter uses every medium except `volatile`,
        and that only if no daemon has another.
      schema: {$ref: '#/components/schemas/Media'}
    TransportFilter:
      name: transport
      in: query
      x-go-type-skip-optional-pointer: false
      description: Only daemons that offer this transport.
      schema: {$ref: '#/components/schemas/Transport'}
    IfMatch:
      name: If-Match
      in: header
      x-go-type-skip-optional-pointer: false
      description: |
        An `ETag`, or up to 16 separated by commas: the write is made only if the object's version is one of them. `*` matches
        every version; a weak tag (`W/"42"`) matches none.
      schema: {type: string}
      example: '"42"'
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      x-go-type-skip-optional-pointer: false
      description: |
        A string that the client chooses for this request. Repeating the request with the same key within an hour returns
        the first answer again; another request with the same key is refused. A key in double quotes is the same key.
        Each authenticated client has its own keys.
      schema: {type: string, pattern: '^([A-Za-z0-9._:-]{1,128}|"[A-Za-z0-9._:-]{1,128}")$'}
  responses:
    BadRequest:
      description: The request is invalid; `fields` lists the wrong fields.
      x-problem-types: [invalid-request]
      content: *problem
    NotFound:
      description: The object does not exist.
      x-problem-types: [not-found]
      content: *problem
    Unfinished:
      description: The request's job is waiting or running.
      headers:
        Location:
          description: Path of the job.
          schema: {type: string}
      content: *job
    TooManyJobs:
      description: There are too many unfinished jobs, or the client sends too many requests.
      x-problem-types: [too-many-jobs, rate-limited]
      content: *problem
    Unreadable:
      description: No agent or gateway can read the snapshot, or the volume is being deleted (conflict).
      x-problem-types: [store-unreachable, transfer-failed, key-unusable, volume-damaged, conflict]
      content: *problem
    PreconditionFailed:
      description: '`If-Match` names another version.'
      x-problem-types: [precondition-failed]
      content: *problem
    IdempotencyMismatch:
      description: The idempotency key was used for another request.
      x-problem-types: [idempotency-mismatch]
      content: *problem
    Unavailable:
      description: etcd can't be reached or refuses writes.
      x-problem-types: [etcd-no-space, unavailable, key-unavailable]
      headers:
        Retry-After:
          description: Seconds to wait.
          schema: {type: integer, minimum: 1}
      content: *problem
    Other:
      description: |
        Any other error: failed authentication (401), a missing role (403), a refused origin (403), a wrong method (405), a
        body that is too large (413) or not JSON (415), too many requests (429), or an internal error (500).
      x-problem-types: ['about:blank', unauthenticated, token-invalid, token-expired, forbidden, foreign-daemon, foreign-log, forbidden-origin, not-found, method-not-allowed, invalid-request, too-large, unsupported-media-type, rate-limited, unavailable]
      content: *problem
  examples:
    Publication:
      value: {state: serving, since: '2026-01-05T10:00:00Z', daemon_id: d1, proxies: [{address: '10.0.0.1:10809', tls: true}]}
    Mapping:
      value:
        host_nqn: nqn.2014-08.org.nvmexpress:uuid:0b7a3c52-6f0e-4c1d-8a43-2f6d9e1b7c55
        subsystem_nqn: nqn.2026-01.io.graven:7c9e6679-7425-40de-944b-e07fc1f90ae7:5d3c2f4e-8f5a-4b7e-9a55-0d7f5b0c9a11
        authenticates: false
        paths: [{daemon_id: d1, address: '10.0.0.1:4420', state: disconnected}]
    VolumeClients:
      value: {number: 1, shared: false, items: [{name: h1, state: writer}]}
    PublicationOrders:
      value: {clients: {number: 0, shared: false, items: []}, ticket: 5f2b}
    ProxyRoutes:
      value: {version: 9b1c, items: [{volume: v1, volume_id: 7c9e6679-7425-40de-944b-e07fc1f90ae7}]}
    Daemon:
      value: &daemon
        daemon_id: d1
        state: up
        pool_id: 7a9846de-a002-4051-82c0-7701265fe839
        incarnation: 1
        tcp_addr: 10.0.0.1
        tcp_port: 7001
        media: file
        transports: [tcp]
        flush_modes: [ack]
        capacity_bytes: 1073471488
        free_bytes: 1005289472
        reserved_bytes: 68182016
        quarantined_bytes: 0
        labels: {host: h1, zone: z1}
        version: v0.1.0
        health: {state: ok}
        lease_ttl_seconds: 10
        replica_count: 2
        quarantined: []
        missing: []
        registered_at: '2026-05-04T08:00:00Z'
        last_seen: '2026-05-04T09:30:00Z'
        down_since: null
    DaemonList: {value: {items: [*daemon]}}
    RetiredVolume:
      value:
        checkpoint: 0000000000000012-0000000000000003-9f1c3a5b7d2e4f60
        clones: [5d3c2f4e-8f5a-4b7e-9a55-0d7f5b0c9a11]
    Registration:
      value:
        lease_ttl_seconds: 10
        renew_every_seconds: 3.333
        cluster_id: b86a1a97-af75-4b4f-85e2-6a7387e2f439
        grants: &grants
          keys_version: 1
          keys: {0ae592d7fb5f6a6e: LAO3uCSjpgdLAsuqBiY3TCuNd9Q0vhdLu0tIXVcOOOo=}
          period: 1
          period_seconds: 3600
        replicas: []
        missing: []
    HeartbeatAnswer:
      value:
        lease_ttl_seconds: 10
        renew_every_seconds: 3.333
        grants: *grants
        operators:
          - operator_id: remove-4de23b58-0f31-417d-a633-39783aee02a7
            kind: remove-replica
            replica_id: 4de23b58-0f31-417d-a633-39783aee02a7
            log_id: e451c037-4f1f-43ad-8a2f-d2c1936aaad5
    StoreTasks: {value: {remove: [], tend: [], report_every_seconds: 30}}
    Placement:
      value:
        daemons:
          - {daemon_id: d1, media: file, free_bytes: 1005289472, labels: {host: h1, zone: z1}}
          - {daemon_id: d2, media: file, free_bytes: 1005289472, labels: {host: h2, zone: z2}}
          - {daemon_id: d3, media: file, free_bytes: 1005289472, labels: {host: h3, zone: z3}}
        revision: 16
    Log:
      value: &log
        log_id: e451c037-4f1f-43ad-8a2f-d2c1936aaad5
        name: l1
        state: open
        replicas: &replicas
          - replica_id: 4de23b58-0f31-417d-a633-39783aee02a7
            daemon_id: d1
            state: present
            daemon_state: up
            missing: false
            reported:
              replica_id: 4de23b58-0f31-417d-a633-39783aee02a7
              log_id: e451c037-4f1f-43ad-8a2f-d2c1936aaad5
              bytes: 1060864
              epoch: 1
              trim_lsn: 0
              tail_lsn: 4096
              durable_lsn: 4096
            reported_at: '2026-05-04T09:30:00Z'
          - replica_id: 7f58f684-a80b-481a-b6e9-eb7061e0fe76
            daemon_id: d2
            state: allocated
            daemon_state: up
            missing: false
            reported:
              replica_id: 7f58f684-a80b-481a-b6e9-eb7061e0fe76
              log_id: e451c037-4f1f-43ad-8a2f-d2c1936aaad5
              bytes: 1060864
              epoch: 1
              trim_lsn: 0
              tail_lsn: 0
              durable_lsn: 0
            reported_at: '2026-05-04T09:30:00Z'
        ack_quorum: 2
        capacity_bytes: 1048576
        replica_bytes: 1060864
        set_version: 1
        epoch: 1
        writer: &writer
          writer_id: 570419e5-1844-449a-ba69-acfd0fcd1408
          host: h1
          pid: 4711
          epoch: 1
          recovering: false
          since: '2026-05-04T09:00:00Z'
        created_at: '2026-05-04T08:30:00Z'
    LogList: {value: {items: [*log]}}
    OpenedLog:
      value:
        log_id: e451c037-4f1f-43ad-8a2f-d2c1936aaad5
        name: l1
        cluster_id: b86a1a97-af75-4b4f-85e2-6a7387e2f439
        epoch: 1
        nonce: 5212bc84ee655eb0
        set_version: 1
        ack_quorum: 2
        capacity_bytes: 1048576
        replicas: &endpoints
          - replica_id: 4de23b58-0f31-417d-a633-39783aee02a7
            daemon_id: d1
            state: present
            daemon_state: up
            tcp_addr: 10.0.0.1
            tcp_port: 7001
            media: file
          - replica_id: 7f58f684-a80b-481a-b6e9-eb7061e0fe76
            daemon_id: d2
            state: allocated
            daemon_state: up
            tcp_addr: 10.0.0.2
            tcp_port: 7001
            media: file
        grant: eyJhbGciOiJFZERTQSJ9.eyJlcG9jaCI6MX0.c2lnbmF0dXJl
        writer_id: 570419e5-1844-449a-ba69-acfd0fcd1408
        lease_ttl_seconds: 10
        renew_every_seconds: 3.333
    RenewedLog:
      value:
        lease_ttl_seconds: 10
        renew_every_seconds: 3.333
        set_version: 1
        replicas: *endpoints
        operators: []
        grant: eyJhbGciOiJFZERTQSJ9.eyJlcG9jaCI6MX0.c2lnbmF0dXJl
    ReadGrant: {value: {grant: eyJhbGciOiJFZERTQSJ9.eyJlcG9jaCI6MX0.c2lnbmF0dXJl, good_seconds: 3600}}
    ReplicaSet: {value: {log_id: e451c037-4f1f-43ad-8a2f-d2c1936aaad5, epoch: 1, set_version: 2, replicas: *replicas}}
    Volume:
      value: &volume
        volume_id: 65301523-2bd1-489b-8f9c-ce50d83878e2
        name: v1
        state: served
        size_bytes: 10737418240
        block_size_bytes: 512
        stores:
          - store_id: 5d3c2f4e-8f5a-4b7e-9a55-0d7f5b0c9a11
            url: s3://volumes/?endpoint=https://s3.example.com&region=us-east-1
        log:
          log_id: c06d4f3c-0ae2-4dae-bc4c-f092d7d1d63d
          name: v-65301523-2bd1-489b-8f9c-ce50d83878e2
          state: open
          replicas: []
          ack_quorum: 2
          capacity_bytes: 268435456
          replica_bytes: 268447744
          set_version: 1
          epoch: 1
          writer: *writer
          created_at: '2026-05-04T08:30:00Z'
          volume: v1
        initial_format: 3
        report: {at: '2026-05-04T09:30:00Z', used_bytes: 3221225472, stored_bytes: 2147483648, freeing_bytes: 16777216, unstored_bytes: 0, format_version: 3}
        created_at: '2026-05-04T08:30:00Z'
    VolumeList: {value: {items: [*volume], default_store: 'file:///var/lib/graven/volumes'}}
    Space:
      value:
        size_bytes: 3000000000000
        used_bytes: 800000000000
        free_bytes: 2200000000000
        stored_bytes: 400000000000
        usable_bytes: 1099000000000
        copies: 2
        promised_bytes: 2000000000000
        host_loss: {host: h1, no_domain_count: 0, no_room_count: 0, no_room_bytes: 0}
        rebuild: {volume_count: 0, bytes: 0}
        balance: {volume_count: 1, bytes: 90000000000, seconds_left: 900}
    CopySet:
      value:
        number: 3
        min_copies: 1
        copies:
          - copy_id: 1c1f3d0c-3b7a-4c53-9b1c-6d0f27b7a001
            volume_id: 65301523-2bd1-489b-8f9c-ce50d83878e2
            daemon_id: d1
            disk_id: 8d3f3f6e-0f2e-4f6b-9d8e-2f4f5a6b7c01
            complete: true
            state: ok
            address: 10.0.0.1:7072
            dir: /var/lib/graven/store
        grant: eyJhbGciOiJFZERTQSJ9.eyJlcG9jaCI6MX0.c2lnbmF0dXJl
    Snapshot:
      value: &snapshot
        snapshot_id: 0d5bd2a7-6c1c-4b0e-8f5f-6a4f2b6f0c11
        name: monday
        created_at: '2026-03-02T06:00:00Z'
        size_bytes: 10737418240
        alone_bytes: 1048576
    SnapshotList: {value: {items: [*snapshot]}}
    VolumeHosts:
      value:
        version: 3fa94c1be07d2a55
        generation: 0
        hosts:
          - {entry_id: 2c9e6a52-0d0b-4f0e-8a43-5b1f7c3d8e01, host: h1, pinned: true}
          - {entry_id: 7b0c1d0e-52a4-4c1b-9d57-3f6f0c2a9e11, host: h2, pinned: true}
        last_host: h1
        writer: *writer
        size_bytes: 10737418240
    NextSnapshotTask:
      value:
        task:
          task_id: 0d5bd2a7-6c1c-4b0e-8f5f-6a4f2b6f0c11
          kind: create
          snapshot_id: 0d5bd2a7-6c1c-4b0e-8f5f-6a4f2b6f0c11
          name: monday
    Job:
      value: &aJob
        job_id: 0199c7a2-5b1e-7c40-8d2f-3a6b9e0f1c55
        kind: grow
        state: done
        volume: v1
        volumes: [{volume_id: 7b0d3c1e-52a4-4f0b-9c67-1e8a2d4f6b90, name: v1}]
        request: {kind: grow, volume: v1, size_bytes: 21474836480}
        attempts: 1
        result: {size_bytes: 21474836480, former_size_bytes: 10737418240}
        created_at: '2026-12-01T10:00:00Z'
        started_at: '2026-12-01T10:00:00Z'
        ended_at: '2026-12-01T10:00:01Z'
    ExtentList:
      value:
        size_bytes: 10737418240
        items: [{offset_bytes: 0, length_bytes: 8192, zero: false}, {offset_bytes: 1048576, length_bytes: 4096, zero: true}]
    TransferClaim: {value: {}}
    JobList: {value: {items: [*aJob]}}
    JobClaim: {value: {renew_every_seconds: 2}}
    OperatorStatus:
      value: &task
        operator_id: drain-4de23b58-0f31-417d-a633-39783aee02a7
        kind: drain
        state: running
        reason: draining
        log_id: e451c037-4f1f-43ad-8a2f-d2c1936aaad5
        log_name: l1
        replica_id: 4de23b58-0f31-417d-a633-39783aee02a7
        daemon_id: d1
        learner_id: c7a40ab0-0797-4ad5-a4df-52cefe93d70c
        to: d4
        attempts: 1
        created_at: '2026-05-04T09:00:00Z'
        started_at: '2026-05-04T09:00:01Z'
    OperatorList: {value: {items: [*task]}}
    OperatorSettings:
      value:
        paused: false
        limits: {grace_seconds: 600, timeout_seconds: 900, per_daemon: 2, cluster: 16, max_down_percent: 25, scrub_every_seconds: 72000}
    KeyRing:
      value:
        keys_version: 1
        items:
          - key_id: 0ae592d7fb5f6a6e
            state: signing
            public_key: LAO3uCSjpgdLAsuqBiY3TCuNd9Q0vhdLu0tIXVcOOOo=
            created_at: '2026-05-04T08:00:00Z'
        waiting: []
    Status:
      value:
        cluster_id: b86a1a97-af75-4b4f-85e2-6a7387e2f439
        version: v0.1.0
        ready: true
        view: {revision: 16, lag_seconds: 0.65}
        daemons: {up: 2, down: 1, draining: 0}
        bytes: {capacity: 3220414464, free: 2010578944, reserved: 204546048, quarantined: 0, condemned: 0}
        logs: {closed: 1, open: 1, degraded: 0, recovering: 0, unavailable: 0}
        operators: {leader: 'h1:13780', paused: false, braked: false, planned: 0, running: 0, failed: 0}
        hosts: {total: 3, down: 1}
        volumes: {served: 0, idle: 0, deleting: 0, troubled: 0, size_bytes: 0, used_bytes: 0}
        store_bytes: {size: 0, free: 0}
        summary: 1 of 3 hosts is down since 09:00 UTC (h3)
        incidents:
          - kind: daemon-down
            severity: warning
            text: 1 of 3 hosts is down since 09:00 UTC (h3)
            cause: 1 of 3 hosts is down
            since: '2026-05-04T09:00:00Z'
            where: h3
            daemons: {names: [d3], count: 1}
            volumes: {names: [], count: 0}
            logs: {names: [], count: 0}
            steps:
              - {command: systemctl start graven-agent, purpose: on h3}
            alarms: {daemon-down: 1}
        incident_count: 1
        alarms:
          - {kind: daemon-down, severity: warning, detail: daemon d3 is down, daemon_id: d3}
        alarm_count: 1
    VolumeLimits:
      value: {iops: 2000, bytes_per_second: 104857600, burst_seconds: 10}
    MasterKeyList:
      value:
        items: [{name: default, volumes: [v1]}]
        default_master_key: default
    WrappedKeys:
      value: {master_key: default, sealed: c2VhbGVk, digest: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08}
    DataKeys:
      value: {data_keys: a2V5cw==}
    Quota:
      value: &quota
        kind: group
        name: team-a
        size_bytes: 2199023255552
        volumes: 20
        used_size_bytes: 107374182400
        used_volumes: 3
        exceeded: false
    Policy:
      value: &policy {name: nightly, every_seconds: 86400, at: '02:00', keep_daily: 7, backup: offsite, volumes: 12}
    PolicyList:
      value: {items: [*policy]}
    BackupList:
      value:
        items:
          - backup_id: 5f0c2a9be1d47733
            series: 0b6f1c1e-7a52-4c0d-9d53-2f4a8c6e1b90
            volume_id: 0b6f1c1e-7a52-4c0d-9d53-2f4a8c6e1b90
            volume: v1
            snapshot: 'auto:nightly:20270102T020410Z'
            taken_at: '2027-01-02T02:04:10Z'
            size_bytes: 10737418240
            data_bytes: 2147483648
            added_bytes: 52428800
    TargetList:
      value: {items: [{name: offsite, daemons: [d1, d2, d3]}]}
    Protection:
      value:
        policies: [nightly]
        next_snapshot_at: '2027-01-03T02:04:10Z'
        backups: [{target: offsite, snapshot: 'auto:nightly:20270102T020410Z', taken_at: '2027-01-02T02:04:10Z'}]
    QuotaList:
      value: {items: [*quota]}
    History:
      value:
        step_seconds: 15
        points:
          - {at: '2026-05-04T09:00:15Z', appends_per_second: 0, bytes_per_second: 0, store_lag_seconds: 0}
          - {at: '2026-05-04T09:00:30Z', appends_per_second: 1250.5, bytes_per_second: 5202080, append_seconds: 0.00024, store_lag_seconds: 2}
    JournalList:
      value:
        items:
          - entry_id: 01a2a3d2-0821-7600-a729-b2e2ec1bea81
            at: '2026-05-04T09:00:00Z'
            kind: log-opened
            log_id: e451c037-4f1f-43ad-8a2f-d2c1936aaad5
            log_name: l1
            epoch: 1
            from: 10.0.0.9:46162
            request_id: 6aac4da9d5eb54ec
            detail: epoch 1 for an unnamed writer (process 4711 on h1)
        continue: MDAwMDAwMDAwMDAwMDAxMC8wMWEyYTNkMg
    Event:
      value: {revision: 16, kind: log, id: e451c037-4f1f-43ad-8a2f-d2c1936aaad5, log: *log}
  schemas:
    ID:
      type: string
      description: An ID or name.
      pattern: '^[a-z0-9][a-z0-9._-]{0,62}$'
      example: d1
    UUID:
      type: string
      description: A UUID in lower-case hexadecimal with dashes.
      pattern: '^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$'
      example: 5d3c2f4e-8f5a-4b7e-9a55-0d7f5b0c9a11
    Nonce:
      type: string
      description: Distinguishes two opens with the same epoch, which can happen after etcd was restored from a backup.
      pattern: '^[0-9a-f]{16}$'
      example: 9f86d081884c7d65
    Epoch:
      type: integer
      format: int64
      description: The writer's term; each open gets a higher one. 0 before the first open.
      minimum: 0
      maximum: 9007199254740991
      example: 3
    Incarnation:
      type: integer
      format: int64
      description: Counts how often a daemon was started with its pool.
      minimum: 1
      maximum: 9007199254740991
      example: 1
    LSN:
      type: integer
      format: int64
      description: Log sequence number, a byte position in the log.
      minimum: 0
      example: 1048576
    Bytes:
      type: integer
      format: int64
      description: A size in bytes, at most 1 PiB.
      minimum: 0
      maximum: 1125899906842624
      example: 4294967296
    LogCapacity:
      type: integer
      format: int64
      description: Space for records on each replica (its ring), in bytes; a multiple of 4096, 1 MiB to 1 TiB.
      minimum: 1048576
      maximum: 1099511627776
      multipleOf: 4096
      example: 268435456
    LeaseTTL:
      type: integer
      format: int64
      description: Requested lease, in seconds. The server refuses one that is too short for it (`ttl-too-short`).
      minimum: 1
      maximum: 3600
      example: 10
    EventID:
      type: integer
      format: int64
      description: |
        A revision. Revisions only grow, even when etcd is restored from a backup; one from before the restore is answered
        `events-gap`.
      minimum: 0
      example: 42
    LabelSelector:
      type: string
      pattern: '^[A-Za-z0-9][A-Za-z0-9._/-]{0,62}=[A-Za-z0-9._-]{0,63}$'
      example: zone=z1
    Labels:
      type: object
      description: |
        Labels; a key is 1 to 63 letters, digits, `.`, `_`, `/` or `-` and begins with a letter or digit. `host`,
        `rack` and `zone` are failure domains.
      maxProperties: 32
      additionalProperties:
        type: string
        pattern: '^[A-Za-z0-9._-]{0,63}$'
      example: {host: h1, zone: z1}
    Media:
      type: string
      description: |
        The storage medium of a pool. Data survives a power cut on `pmem` once the CPU has flushed it, on `file` once
        fdatasync has returned, and never on `volatile` (for tests and demos). A pool in a file on tmpfs, or on another file
        system in memory, is `volatile`, too.
      enum: [pmem, file, volatile]
      x-enum-varnames: [MediaPmem, MediaFile, MediaVolatile]
    Transport:
      type: string
      description: The network protocol by which writers and readers reach a daemon's pool.
      enum: [tcp, verbs]
      x-enum-varnames: [TransportTCP, TransportVerbs]
    FlushMode:
      type: string
      description: How a daemon makes remotely written data persistent (see the documentation of `rdmaio`).
      enum: [ack, read, native]
      x-enum-varnames: [FlushAck, FlushRead, FlushNative]
    FailureDomain:
      type: string
      description: |
        The unit that may fail as a whole; each replica of a log is placed in another one. `daemon` allows several replicas
        on one machine, which are lost together: use it only for tests. If absent, it is `host`.
      enum: [host, rack, zone, daemon]
      x-enum-varnames: [DomainHost, DomainRack, DomainZone, DomainDaemon]
    DaemonState:
      type: string
      description: |
        `up`: the daemon has a valid lease. `draining`: it has a lease, but its replicas are being moved to other daemons and it gets no new
        ones. `down`: it has no lease.
      enum: [up, down, draining]
      x-enum-varnames: [DaemonUp, DaemonDown, DaemonDraining]
    LogState:
      type: string
      description: |
        `closed`: no writer. `open`: a writer has a valid lease. `recovering`: an agent has opened the log to recover it.
        `degraded`: a replica is incomplete, which means that it lacks acknowledged records or can't be reached; its `lacks`
        says why. `unavailable`: fewer replicas than the ack quorum are complete, so losing one more may lose records, or the
        log can't be opened.
      enum: [closed, open, degraded, recovering, unavailable]
      x-enum-varnames: [LogClosed, LogOpen, LogDegraded, LogRecovering, LogUnavailable]
    ReplicaState:
      type: string
      description: |
        `allocated`: its space is reserved, but its acknowledgements do not count yet. `present`: its acknowledgements count.
        `learner`: it is being filled to replace another replica; its acknowledgements do not count.
      enum: [allocated, present, learner]
      x-enum-varnames: [ReplicaAllocated, ReplicaPresent, ReplicaLearner]
    Health:
      type: object
      description: A daemon's health, as the daemon reports it.
      required: [state]
      additionalProperties: false
      properties:
        state: {$ref: '#/components/schemas/HealthState'}
        reason:
          type: string
          description: Why the daemon is in this state, as text.
          maxLength: 256
      example: {state: ok}
    HealthState:
      type: string
      description: |
        `degraded`: the daemon is slow or short of space. `read-only`: its pool takes no writes. `unreachable`: no
        connection to the address that it registers reaches this daemon. A daemon in one of these states gets no new
        replicas.
      enum: [ok, degraded, read-only, unreachable]
      x-enum-varnames: [HealthOK, HealthDegraded, HealthReadOnly, HealthUnreachable]
    Host:
      type: string
      description: An IP address or host name.
      pattern: '^[A-Za-z0-9][A-Za-z0-9.:%_-]{0,254}$|^::[A-Za-z0-9.:%_-]{0,253}$'
      example: 127.0.0.1
    RNICAddr:
      type: string
      description: IP address of the RDMA network card through which writers write to the daemon's pool; daemons may share it.
      pattern: '^[A-Za-z0-9][A-Za-z0-9.:%_-]{0,254}$|^::[A-Za-z0-9.:%_-]{0,253}$'
      example: 10.0.0.1
    RNICPort:
      type: integer
      format: int32
      description: Optional, because RDMA connections are set up over `tcp_addr`. With a port, no other daemon may use the address.
      minimum: 1
      maximum: 65535
    Port:
      type: integer
      format: int32
      minimum: 1
      maximum: 65535
      example: 7001
    ReplicaSummary:
      type: object
      description: What a daemon reports about one replica in its pool.
      required: &replicaSummaryRequired [replica_id, log_id, bytes, epoch, trim_lsn, tail_lsn, durable_lsn]
      properties: &replicaSummary
        replica_id: {$ref: '#/components/schemas/UUID'}
        log_id: {$ref: '#/components/schemas/UUID'}
        bytes:
          type: integer
          format: int64
          description: Space that the replica uses in the pool, in bytes.
          minimum: 0
          maximum: 1125899906842624
        epoch:
          type: integer
          format: int64
          description: The epoch that the replica is fenced for; it refuses writers with lower ones.
          minimum: 0
          maximum: 9007199254740991
        trim_lsn: {$ref: '#/components/schemas/LSN'}
        tail_lsn: {$ref: '#/components/schemas/LSN'}
        durable_lsn: {$ref: '#/components/schemas/LSN'}
        commit_lsn: {$ref: '#/components/schemas/LSN'}
        suspect:
          type: boolean
          description: The replica has lost records that it once held; absent if it has not.
        damage_lsn:
          allOf:
            - $ref: '#/components/schemas/LSN'
          description: With `damage`, the LSN where the damage begins; the records before it are intact.
        damage:
          type: string
          description: >-
            The damage that a fence, a read or a scrub has found in the replica; absent if there is none. A damaged replica is
            also `suspect`. A daemon reports the damage of at most 32 replicas, so that its inventory stays small.
          maxLength: 256
          example: 'format: checksum does not match'
        unwritten_bytes:
          type: integer
          format: int64
          description: >-
            The replica is being created, and this number of bytes is still to be written. Absent once the replica is complete.
          minimum: 0
          maximum: 1125899906842624
    ReportedReplica:
      type: object
      x-go-type: ReplicaSummary
      description: A `ReplicaSummary` in a request, which takes no other members.
      required: *replicaSummaryRequired
      additionalProperties: false
      properties: *replicaSummary
    ReplicaSeal:
      type: object
      description: |
        The replica set that a replica's newest seal names. A seal is the record that starts an epoch.
      required: [replica_id, set_version, set]
      additionalProperties: false
      properties:
        replica_id: {$ref: '#/components/schemas/UUID'}
        set_version:
          type: integer
          format: int64
          description: Version of the replica set.
          minimum: 2
          maximum: 9007199254740991
        set:
          type: array
          description: The replicas in the set.
          minItems: 1
          maxItems: 7
          uniqueItems: true
          items: {$ref: '#/components/schemas/UUID'}
    RegisterRequest:
      type: object
      required: [pool_id, incarnation, tcp_addr, tcp_port, capacity_bytes, free_bytes, media]
      additionalProperties: false
      properties:
        pool_id: {$ref: '#/components/schemas/UUID'}
        incarnation: {$ref: '#/components/schemas/Incarnation'}
        tcp_addr: {$ref: '#/components/schemas/Host'}
        tcp_port: {$ref: '#/components/schemas/Port'}
        rnic_addr: {$ref: '#/components/schemas/RNICAddr'}
        rnic_port: {$ref: '#/components/schemas/RNICPort'}
        capacity_bytes: {$ref: '#/components/schemas/Bytes'}
        thin_pool_bytes: {type: integer, format: int64, minimum: 0, maximum: 1125899906842624, description: 'The disk space that a thin pool may take, while `capacity_bytes` is what it can promise. Absent for other pools.'}
        free_bytes: {$ref: '#/components/schemas/Bytes'}
        media: {$ref: '#/components/schemas/Media'}
        transports:
          type: array
          description: The protocols by which writers and readers can reach the pool; only `tcp` if absent.
          minItems: 1
          maxItems: 8
          uniqueItems: true
          items: {$ref: '#/components/schemas/Transport'}
        flush_modes:
          type: array
          maxItems: 8
          uniqueItems: true
          items: {$ref: '#/components/schemas/FlushMode'}
        labels: {$ref: '#/components/schemas/Labels'}
        health: {$ref: '#/components/schemas/Health'}
        replicas:
          type: array
          description: Every replica in the pool; absent if there is none.
          maxItems: 4096
          items: {$ref: '#/components/schemas/ReportedReplica'}
        connected: &connectedReplicas
          type: array
          description: The indexes in `replicas` of the replicas whose newest writer is connected.
          maxItems: 4096
          items: {type: integer, format: int32, minimum: 0, maximum: 4095}
        seals:
          type: array
          description: >-
            The newest seal of each replica in `replicas`, if it names a replica set above version 1. After etcd was restored
            from a backup, the next open, replacement or deletion of a log takes the newer set from these seals.
          maxItems: 2048
          items: {$ref: '#/components/schemas/ReplicaSeal'}
        version:
          type: string
          description: |
            Version of the daemon's program. A Go client that reports the version of a Graven agent before 0.12.0, such as `0.11.0`, is
            refused (400). Give your own daemon's version a prefix, such as `v`.
          maxLength: 128
          example: v0.1.0
        keys_version: {$ref: '#/components/schemas/KeysVersion'}
        etcd_mark: {$ref: '#/components/schemas/ReportedEtcdMark'}
        lease_ttl_seconds: {$ref: '#/components/schemas/LeaseTTL'}
      example:
        pool_id: 5d3c2f4e-8f5a-4b7e-9a55-0d7f5b0c9a11
        incarnation: 1
        tcp_addr: 127.0.0.1
        tcp_port: 7001
        capacity_bytes: 4294967296
        free_bytes: 4294967296
        media: file
        transports: [tcp]
        flush_modes: [ack]
        labels: {host: h1, zone: z1}
        replicas: []
        version: v0.1.0
        lease_ttl_seconds: 10
    Registration:
      type: object
      required: [lease_ttl_seconds, renew_every_seconds, cluster_id, grants, replicas, missing]
      properties:
        lease_ttl_seconds:
          type: integer
          format: int64
          description: Granted lease, in seconds.
          minimum: 1
        renew_every_seconds:
          type: number
          format: double
          description: Time between heartbeats, in seconds; a third of the lease.
          minimum: 0.1
        cluster_id: {$ref: '#/components/schemas/UUID'}
        grants: {$ref: '#/components/schemas/GrantRules'}
        etcd_mark: {$ref: '#/components/schemas/EtcdMark'}
        replicas:
          type: array
          description: The action for each replica in the inventory, in the same order.
          items: {$ref: '#/components/schemas/ReplicaVerdict'}
        missing:
          type: array
          description: Replicas that the control plane expects in the pool, but are not in the inventory.
          items: {$ref: '#/components/schemas/UUID'}
    GrantRules:
      type: object
      description: |
        What a daemon needs to check grants without a wall clock. A grant names the period in which it was issued. A daemon
        accepts it for the first fence of an epoch while this is the current period or the previous one. A writer whose
        epoch has been fenced may reconnect until a higher epoch is fenced.
      required: [keys_version, period, period_seconds]
      properties:
        keys_version: {$ref: '#/components/schemas/KeysVersion'}
        keys: {$ref: '#/components/schemas/GrantKeys'}
        retired: {$ref: '#/components/schemas/GrantKeys'}
        period:
          type: integer
          format: int64
          description: The current period. The control plane starts the next one.
          minimum: 0
        period_seconds:
          type: number
          format: double
          description: |
            The minimum length of a period. A daemon that can't reach the control plane counts further periods with its own
            monotonic clock.
          minimum: 0
    GrantKeys:
      type: object
      description: |
        Public keys: from the key ID to the 32-byte Ed25519 key in base64. `keys` verify all grants, `retired` only those of
        epochs that were fenced already. Both are absent if the heartbeat named the current `keys_version`.
      additionalProperties: {type: string, format: byte, x-go-type: string}
      example: {k1: 11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo=}
    EtcdMark:
      type: object
      description: |
        A revision watermark: a revision that etcd has reached. Daemons keep it so that the control plane notices when etcd
        was rolled back. A daemon stores the watermark from the answer to its registration, then the highest one that it
        receives (by `life`, then by `revision`), and sends it with each registration and heartbeat, also after a restart.
        A watermark above etcd's revision proves that etcd was restored from an older copy: the control plane starts a new
        cluster generation and answers the heartbeat with `lease-expired`. Servers ignore watermarks without a valid `proof`.
      required: &etcdMarkRequired [life, revision, proof]
      properties: &etcdMark
        life:
          type: integer
          format: int64
          description: The cluster generation, which counts how often etcd was rolled back or replaced.
          minimum: 0
          maximum: 8191
        revision:
          type: integer
          format: int64
          description: etcd's revision.
          minimum: 1
          maximum: 9007199254740991
        proof:
          type: string
          description: Authentication code of `life` and `revision`, in hexadecimal; only the cluster's servers can compute it.
          pattern: '^[0-9a-f]{64}$'
        roster_proof:
          type: string
          description: |
            Authenticates the revision of the last change of any published volume's clients, which is in its last 16 digits. A daemon
            stores a higher one at once.
          pattern: '^[0-9a-f]{64}$'
      example:
        life: 0
        revision: 48213
        proof: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
    ReportedEtcdMark:
      type: object
      x-go-type: EtcdMark
      description: An `EtcdMark` in a request, which takes no other members.
      required: *etcdMarkRequired
      additionalProperties: false
      properties: *etcdMark
    KeysVersion:
      type: integer
      format: int64
      description: |
        Counts the changes of the keys that sign grants. A daemon reports the version that it has stored on disk.
      minimum: 0
      maximum: 9007199254740991
    KeyID:
      type: string
      description: The first 16 hexadecimal digits of the SHA-256 of a public key.
      pattern: '^[0-9a-f]{16}$'
      example: 9f86d081884c7d65
    KeyRing:
      type: object
      required: [keys_version, items, waiting]
      properties:
        keys_version: {$ref: '#/components/schemas/KeysVersion'}
        items:
          type: array
          items: {$ref: '#/components/schemas/GrantKey'}
        waiting:
          type: array
          description: Live daemons that have not confirmed yet that they store the published key; empty if there is no such key.
          items: {$ref: '#/components/schemas/ID'}
    GrantKey:
      type: object
      required: [key_id, state, public_key, created_at]
      properties:
        key_id: {$ref: '#/components/schemas/KeyID'}
        state: {x-go-type: GrantKeyState, anyOf: [{$ref: '#/components/schemas/GrantKeyState'}, {type: string}]}
        public_key:
          type: string
          description: Base64 of the 32-byte Ed25519 public key.
        created_at:
          type: string
          format: date-time
          description: For information only.
    GrantKeyState:
      type: string
      description: |
        `published`: the daemons are storing the key; `signing`: it signs new grants; `verifying`: it signed grants until a
        rotation, and they are still accepted; `retired`: its grants are accepted only from writers that reconnect.
      enum: [published, signing, verifying, retired]
      x-enum-varnames: [KeyPublished, KeySigning, KeyVerifying, KeyRetired]
    ClientKey:
      type: string
      description: |
        The key of the TLS certificate with which the client will connect to the daemons: the SHA-256 of its
        SubjectPublicKeyInfo (DER), in hexadecimal. It may differ from the key of the certificate for this API. If absent, the
        grant names the key of the certificate with which the client has connected to this API. If there is no such
        certificate, the grant names no key, and only daemons that serve without TLS accept it.
      pattern: '^[0-9a-f]{64}$'
    ReadGrantRequest:
      type: object
      additionalProperties: false
      properties:
        client_key: {$ref: '#/components/schemas/ClientKey'}
    ReadGrant:
      type: object
      required: [grant, good_seconds]
      properties:
        grant:
          type: string
          description: JSON Web Token, signed with Ed25519, that the client presents to the daemons.
        good_seconds:
          type: number
          format: double
          description: The minimum time for which a reader can start with this grant, in seconds.
          minimum: 0
    ReplicaVerdict:
      type: object
      required: [replica_id, log_id, action]
      properties:
        replica_id: {$ref: '#/components/schemas/UUID'}
        log_id: {$ref: '#/components/schemas/UUID'}
        action: {x-go-type: ReplicaVerdictAction, anyOf: [{$ref: '#/components/schemas/ReplicaVerdictAction'}, {type: string}]}
        set_version: {$ref: '#/components/schemas/LeftSetVersion'}
    ReplicaVerdictAction:
      type: string
      description: |
        `quarantine`: keep the replica and count its space, but serve it to no client, until an operator removes it.
      enum: [keep, remove, quarantine]
      x-enum-varnames: [ActionKeep, ActionRemove, ActionQuarantine]
    LeftSetVersion:
      type: integer
      format: int64
      description: |
        For a removal: the version of the log's replica set when this replica left it. The daemon keeps the replica if its
        seal names it as a member of a higher version, because etcd was then rolled back. 0 or absent: not known.
      minimum: 0
    HeartbeatRequest:
      type: object
      required: [incarnation, free_bytes]
      additionalProperties: false
      properties:
        incarnation: {$ref: '#/components/schemas/Incarnation'}
        free_bytes: {$ref: '#/components/schemas/Bytes'}
        health: {$ref: '#/components/schemas/Health'}
        tcp_addr: {$ref: '#/components/schemas/Host'}
        tcp_port: {$ref: '#/components/schemas/Port'}
        rnic_addr: {$ref: '#/components/schemas/RNICAddr'}
        rnic_port: {$ref: '#/components/schemas/RNICPort'}
        replicas:
          type: array
          x-omitempty: false
          description: Every replica in the pool; if absent, the last reported list remains valid.
          maxItems: 4096
          items: {$ref: '#/components/schemas/ReportedReplica'}
        connected: *connectedReplicas
        results:
          type: array
          description: The results of tasks; the daemon repeats them until a heartbeat is answered.
          maxItems: 1024
          items: {$ref: '#/components/schemas/OperatorResult'}
        keys_version: {$ref: '#/components/schemas/KeysVersion'}
        etcd_mark: {$ref: '#/components/schemas/ReportedEtcdMark'}
        leaving:
          type: boolean
          description: The daemon is shutting down. Its lease ends at once, and the answer has 0 as `lease_ttl_seconds`.
      example:
        incarnation: 1
        free_bytes: 4026531840
        health: {state: ok}
        results: []
    OperatorResult:
      type: object
      required: [operator_id, kind, ok]
      additionalProperties: false
      properties:
        operator_id:
          type: string
          description: The `operator_id` of the task.
          maxLength: 128
        kind: {$ref: '#/components/schemas/OperatorKind'}
        replica_id:
          type: string
          description: The `replica_id` of the task; absent for a task about a whole daemon.
          pattern: '^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$'
        ok:
          type: boolean
          description: The task is done, or there was nothing to do.
        error:
          type: string
          description: Why the task failed; the control plane sends it again.
          maxLength: 512
    OperatorKind:
      type: string
      description: |
        `remove-replica`: free the space of a condemned replica. `recover-log`: recover a log that has no writer, which means
        to open it as a recovering writer, make its replicas agree, promote its learner if it has one, and close it;
        `replica_id` is the replica on this daemon. `scrub`: read and check the whole pool; such a task names no replica and
        no log. `replace-replica` (for writers): fill the learner `replica_id` and promote it; the changed replica set is the
        result.
      enum: [remove-replica, recover-log, scrub, replace-replica]
      x-enum-varnames: [OperatorRemoveReplica, OperatorRecoverLog, OperatorScrub, OperatorReplaceReplica]
    Operator:
      type: object
      description: A task that a daemon or a writer has to carry out. It must be idempotent.
      required: [operator_id, kind]
      properties:
        operator_id: {type: string}
        kind: {x-go-type: OperatorKind, anyOf: [{$ref: '#/components/schemas/OperatorKind'}, {type: string}]}
        replica_id: {$ref: '#/components/schemas/UUID'}
        log_id: {$ref: '#/components/schemas/UUID'}
        set_version: {$ref: '#/components/schemas/LeftSetVersion'}
    OperatorID:
      type: string
      pattern: '^[a-z0-9][a-z0-9._-]{0,127}$'
      example: drain-5d3c2f4e-8f5a-4b7e-9a55-0d7f5b0c9a11
    OperatorPurpose:
      type: string
      description: |
        `replace`: replace a replica that is lost or unfit. `drain`: move a replica off a draining daemon. `recover`: open and
        close a log without a writer, so that its replicas agree. `remove-replica`: free the space of a condemned replica.
        `scrub`: read and check a daemon's whole pool. `move-copy`: move a copy of a volume to another store disk.
      enum: [replace, drain, recover, remove-replica, scrub, move-copy]
      x-enum-varnames: [PurposeReplace, PurposeDrain, PurposeRecover, PurposeRemoveReplica, PurposeScrub, PurposeMoveCopy]
    OperatorState:
      type: string
      enum: [planned, running, done, failed, cancelled]
      x-enum-varnames: [OperatorPlanned, OperatorRunning, OperatorDone, OperatorFailed, OperatorCancelled]
    OperatorStatus:
      type: object
      required: [operator_id, kind, state, reason, attempts, created_at]
      properties:
        operator_id: {$ref: '#/components/schemas/OperatorID'}
        kind: {x-go-type: OperatorPurpose, anyOf: [{$ref: '#/components/schemas/OperatorPurpose'}, {type: string}]}
        state: {x-go-type: OperatorState, anyOf: [{$ref: '#/components/schemas/OperatorState'}, {type: string}]}
        reason: {x-go-type: OperatorStatusReason, anyOf: [{$ref: '#/components/schemas/OperatorStatusReason'}, {type: string}]}
        log_id:
          type: string
          description: The log; absent for a scrub.
        log_name:
          type: string
          description: The log's name, if the log exists.
        replica_id:
          type: string
          description: The replica that is replaced or removed, or the one on the daemon that recovers the log; absent for a scrub.
        daemon_id:
          type: string
          description: The daemon of that replica, or the one that is scrubbed.
        learner_id:
          type: string
          description: The new replica, once a replacement has started.
        to:
          type: string
          description: The daemon of the new replica or copy.
        volume_id:
          type: string
          description: The volume whose copy moves.
        volume:
          type: string
          description: Its name when the task started.
        copy_id:
          type: string
          description: The copy that moves away from `daemon_id`.
        from_disk: {type: integer, description: 'The number of the disk that the copy leaves, unless it is 1.'}
        to_disk: {type: integer, description: 'The number of the disk that gets the copy, unless it is 1.'}
        waits_for:
          type: string
          description: Why a planned task has not started yet, as text.
        error:
          type: string
          description: The last error, as text.
        attempts:
          type: integer
          description: How often the task was started.
          minimum: 0
        created_at: {type: string, format: date-time}
        started_at: {type: string, format: date-time}
        ended_at: {type: string, format: date-time}
    OperatorStatusReason:
      type: string
      description: |
        Why the task was planned. The replica's daemon is `down` for longer than the grace time, `lost`, `read-only` or
        `draining`; the replica is `missing`, `damaged`, or `behind` while no writer fills it, or it shares a
        `failure-domain` with another replica, or its daemon lacks a required `label`, which both also apply to copies; a client `requested` the task; the log has `no-writer`; the replica is
        `condemned`; the scrub is `due`; the pools or the store disks are out of `balance`; a copy moves to its gateway's host for `locality`.
      enum: [down, lost, missing, damaged, behind, read-only, failure-domain, draining, requested, no-writer, condemned, due, balance, locality, label]
      x-enum-varnames: [ReasonDown, ReasonLost, ReasonMissing, ReasonDamaged, ReasonBehind, ReasonReadOnly, ReasonFailureDomain, ReasonDraining, ReasonRequested, ReasonNoWriter, ReasonCondemned, ReasonDue, ReasonBalance, ReasonLocality, ReasonLabel]
    ContentFormat:
      type: string
      enum: [raw, diff]
      x-enum-varnames: [ContentRaw, ContentDiff]
    Extent:
      type: object
      required: [offset_bytes, length_bytes, zero]
      properties:
        offset_bytes: {type: integer, format: int64}
        length_bytes: {type: integer, format: int64}
        zero: {type: boolean, description: 'The extent was discarded, and reads as zeroes.'}
    ExtentList:
      type: object
      required: [size_bytes, items]
      properties:
        size_bytes: {type: integer, format: int64, description: The size of the snapshot's disk.}
        items:
          type: array
          items: {$ref: '#/components/schemas/Extent'}
        continue:
          type: string
          description: Absent on the last page.
    ClaimTransferRequest:
      type: object
      description: |
        For downloads, an agent sets `daemon_id`, and a gateway sets `volume_id` and `writer_id`. The owner of an `import` job sends
        the header `Graven-Job`, and gets only that job's upload.
      additionalProperties: false
      properties:
        daemon_id: {$ref: '#/components/schemas/ID'}
        stores:
          type: array
          description: As in `ClaimJobRequest`.
          maxItems: 64
          items: {type: string, maxLength: 2048}
        volume_id: {$ref: '#/components/schemas/UUID'}
        writer_id: {$ref: '#/components/schemas/WriterID'}
        wait_seconds: {type: integer, format: int32, minimum: 0, maximum: 60}
        accept: {$ref: '#/components/schemas/TransferAcceptance'}
    TransferAcceptance:
      type: object
      x-go-type-skip-optional-pointer: false
      required: [transfer_id, address, key]
      additionalProperties: false
      properties:
        transfer_id: {$ref: '#/components/schemas/UUID'}
        address: {type: string, maxLength: 128, description: 'Where the caller listens, as IP:PORT.'}
        key: {type: string, pattern: '^[0-9a-f]{64}$', description: The SHA-256 of the public key that the caller presents there.}
    TransferClaim:
      type: object
      properties:
        transfer_id: {$ref: '#/components/schemas/UUID'}
        key: {type: string, description: The SHA-256 of the public key with which the server connects.}
        daemon_addresses:
          type: array
          description: Addresses in the cluster's network, by which the caller can choose its own address.
          items: {type: string}
    JobUpload:
      type: object
      additionalProperties: false
      description: The parameters of the upload that has created an `import` job. A client can't post this member.
      x-go-type-skip-optional-pointer: false
      properties:
        create: {type: boolean}
        format: {type: string}
        replace: {type: boolean}
        rollback: {type: boolean}
        own_base: {type: boolean}
        no_space_check: {type: boolean}
        length_bytes: {type: integer, format: int64, description: 'The `Content-Length`, if the request had one.'}
    JobKind:
      type: string
      enum: [create, clone, snapshot, delete_snapshot, rollback, grow, shrink, flatten, move, import, check, upgrade, recover, delete,
        backup, restore, verify, delete_backup, follow, demote, promote, rewrap, reconfigure, restore_in_place, compact]
      x-enum-varnames: [JobCreate, JobClone, JobSnapshot, JobDeleteSnapshot, JobRollback, JobGrow, JobShrink, JobFlatten, JobMove, JobImport, JobCheck, JobUpgrade, JobRecover, JobDelete,
        JobBackup, JobRestore, JobVerify, JobDeleteBackup, JobFollow, JobDemote, JobPromote, JobRewrap, JobReconfigure, JobRestoreInPlace, JobCompact]
    JobState:
      type: string
      enum: [waiting, running, done, failed, cancelled]
      x-enum-varnames: [JobWaiting, JobRunning, JobDone, JobFailed, JobCancelled]
    OptionTexts:
      type: object
      description: |
        Options of a volume as a user has typed them, by the names of their flags. The server reads them as the command
        line does, and treats each as the member that it stands for. A request must not also have that member.
        `none` removes a limit, a rule or a list.
      maxProperties: 64
      additionalProperties: {type: string, maxLength: 4096}
      example: {iops: 2k, failure-domain: rack, policy: none}
    VolumeSpec:
      type: object
      description: All that a user chooses for a volume, besides its name, size and store. An absent member has its default.
      additionalProperties: false
      properties: &volumeSpec
        block_size_bytes:
          description: If absent, a clone has that of its origin. Another volume has 512.
          allOf:
            - $ref: '#/components/schemas/BlockSize'
        replicas:
          type: integer
          format: int32
          description: Number of replicas of the volume's log, each on another daemon; 3 if absent.
          minimum: 1
          maximum: 7
        ack_quorum:
          type: integer
          format: int32
          description: |
            How many replicas must persist a write before it is acknowledged: at least a majority (the default), at most all.
          minimum: 1
          maximum: 7
        log_capacity_bytes:
          type: integer
          format: int64
          description: |
            Size of the log's ring, which holds the newest writes until the store has them. The gateway keeps a copy in memory.
            If absent, it is 268435456 (256 MiB).
          minimum: 67108864
          maximum: 1099511627776
          multipleOf: 4096
        placement: {$ref: '#/components/schemas/PlacementRules'}
        copies: {$ref: '#/components/schemas/CopyCount'}
        min_copies:
          type: integer
          format: int32
          description: |
            With the store `cluster://`: how many copies must have a write before the log drops it, while no other host has room for a second copy.
            With 1, the default, writes continue and an alarm is raised. With 2, writes wait.
          minimum: 1
          maximum: 2
        encrypt:
          type: boolean
          x-go-type-skip-optional-pointer: false
          description: |
            Whether the volume is encrypted. If absent: yes with `master_key`, for a clone of an encrypted volume, and
            if the server has `--encrypt-volumes`. The default of `master_key` is the origin's key, or else the server's.
        master_key: {$ref: '#/components/schemas/MasterKeyName'}
        compress:
          type: boolean
          x-go-type-skip-optional-pointer: false
          description: |
            Whether cold data is compressed in the background. An encrypted volume refuses true. If absent, a clone has
            the value of its origin, and another volume compresses if the server has `--compress-volumes`.
        locality: {type: boolean, x-go-type-skip-optional-pointer: false, description: As in `SetCopyPolicyRequest`; true if absent.}
        owner: {type: string, minLength: 1, maxLength: 128, description: The creator if absent. Only an admin may name another client.}
        groups:
          type: array
          description: The groups that have the owner's rights. A new volume also gets the groups of its creator.
          maxItems: 32
          items: {type: string, minLength: 1, maxLength: 128}
        limits: {$ref: '#/components/schemas/SetVolumeLimitsRequest'}
        policies:
          type: array
          description: The policies for snapshots and backups.
          maxItems: 8
          items: {$ref: '#/components/schemas/PolicyName'}
        together: {type: string, maxLength: 63, description: As in `SetProtectionRequest`.}
        default_policy:
          type: boolean
          x-go-type-skip-optional-pointer: false
          description: Whether the volume gets the cluster's default policy if it has no other; true if absent.
        claim:
          type: string
          description: |
            The Kubernetes claim of the volume, as `NAMESPACE/NAME:USE`. `USE` is the file system, `block`, or `block-many` for a
            block device with the mode ReadWriteMany. The CSI driver sets it.
          maxLength: 340
    JobRequest:
      type: object
      description: |
        | kind | needs, besides `volume` | takes | exclusive | stoppable |
        | --- | --- | --- | --- | --- |
        | `create` | `size_bytes` | `store`, all of `VolumeSpec` | | |
        | `clone` | `from` | `size_bytes`, all of `VolumeSpec` | | |
        | `snapshot` | `snapshot` | `deadline_seconds`, `volumes` | | |
        | `delete_snapshot` | `snapshot` | | | |
        | `rollback` | `snapshot` | `volumes` | yes | |
        | `grow` | `size_bytes` | `reconnect` | | |
        | `shrink` | `size_bytes` | | yes | |
        | `flatten` | | `bytes_per_second` | | yes |
        | `compact` | | `unhurried` | | yes |
        | `move` | `store` | `bytes_per_second` | | |
        | `import` | `upload` | `size_bytes`, `store`, all of `VolumeSpec` | yes | |
        | `check` | | | | yes |
        | `rewrap` | `master_key` | | | |
        | `reconfigure` | | `replicas`, `ack_quorum`, `log_capacity_bytes`, `placement` | | |
        | `upgrade` | | `format_version` | yes | |
        | `recover` | | `new_log`, `confirms` | yes | |
        | `delete` | | `with_snapshots`, `keep_objects` | yes | |
        | `backup` | `target` | `snapshot`, `take_over` | | yes |
        | `restore` | `target`, `backup` | `standby`, `keep_series`, `ends_until`, `without`, `store`, `skip_damage`, all of `VolumeSpec` | yes | yes |
        | `restore_in_place` | `target`, `backup` | `skip_damage` | yes | yes |
        | `verify` | `target` | `snapshot` | | yes |
        | `delete_backup` | `target` | `snapshot`, `all` | | yes |
        | `follow` | `target` | `volumes` | yes | yes |
        | `demote` | | `target`, `discard`, `volumes` | yes | |
        | `promote` | | `target`, `force`, `as_is`, `max_step_back_seconds`, `of_cluster`, `volumes` | yes | |

        `volumes` replaces `volume`. `delete_backup` needs `snapshot` or `all`. Only an upload creates an `import`.
      required: &jobRequestRequired [kind]
      additionalProperties: false
      example: {kind: create, volume: v1, size_bytes: 10737418240}
      properties: &jobRequest
        kind: {x-go-type: JobKind, anyOf: [{$ref: '#/components/schemas/JobKind'}, {type: string}]}
        volume:
          description: The volume's `volume_id` or name; for `create` and `clone`, the new volume's name.
          allOf:
            - $ref: '#/components/schemas/ID'
        volumes:
          type: array
          description: |
            The IDs or names of volumes whose snapshots are crash-consistent together, or that are rolled back together. `snapshot` is
            the name of the snapshot of each volume. `If-Match` is the ETag of the first volume.
          minItems: 1
          maxItems: 16
          items: {$ref: '#/components/schemas/ID'}
        snapshot:
          description: The snapshot's `snapshot_id` or name; for the kind `snapshot`, the new snapshot's name.
          allOf:
            - $ref: '#/components/schemas/SnapshotName'
        from: {$ref: '#/components/schemas/SnapshotOf'}
        size_bytes: {$ref: '#/components/schemas/VolumeSize'}
        store:
          type: string
          description: |
            `cluster://` for the daemons' disks, or the URL of a folder or a bucket. For `create`, the default is the `default_store`
            of the list of volumes. An agent takes a job in a folder or a bucket only if its settings name that place.
          minLength: 1
          maxLength: 2048
        <<: *volumeSpec
        options: {$ref: '#/components/schemas/OptionTexts'}
        deadline_seconds:
          type: integer
          format: int32
          description: The job fails unless the snapshot is begun within this time, since the caller will have thawed its file system; 60 if absent. Owners round the remaining time down to whole seconds.
          minimum: 2
          maximum: 86400
        reconnect:
          type: boolean
          description: End the connections of NBD clients that reconnect, because a client learns the size only when it connects.
        bytes_per_second:
          type: integer
          format: int64
          description: Limits the rate of copying.
          minimum: 1048576
        unhurried:
          type: boolean
          description: |
            The job takes turns with guests, is left to the volume's gateway if there is one, and is cancelled by any job
            that it would keep out. The cluster creates such jobs for idle volumes.
        format_version:
          type: integer
          format: int32
          description: The format that the volume must get at least; 2 if absent. Each open gives a volume format 3.
          minimum: 2
          maximum: 3
        with_snapshots:
          type: boolean
          description: Delete the volume although it has snapshots.
        keep_objects:
          type: boolean
          description: Leave the volume's objects in its folder or bucket.
        new_log:
          type: boolean
          description: Replace the volume's log, of which no replica may be left.
        confirms:
          description: |
            A `recover` without this member changes nothing, and reports `losses`. A second `recover` names the first job here, and
            accepts these losses.
          allOf:
            - $ref: '#/components/schemas/UUID'
        target:
          description: A backup target. For `demote` and `promote`, the default is that of the volume's policy, or else the only one with its backups.
          allOf:
            - $ref: '#/components/schemas/PolicyName'
        backup:
          type: string
          description: The backup to restore, as `VOLUME` for the newest or as `VOLUME@SNAPSHOT`.
          minLength: 1
          maxLength: 256
        standby: {type: boolean, description: The new volume is a standby that can follow later backups.}
        keep_series:
          type: boolean
          description: The new volume is no copy, but continues the backup's volume, and writes to its series.
        ends_until:
          type: integer
          format: int64
          minimum: 0
          description: With `keep_series`, the new volume takes the place of the writers of the backups up to this `number`.
        take_over: {type: boolean, description: The backup ends the timelines of all other sites in the target.}
        as_is: {type: boolean, description: 'With `force`, the job does not try the targets.'}
        skip_damage:
          type: boolean
          description: Restore what is intact of a damaged backup. The job is done even then, and its result has `lost`.
        without:
          type: array
          description: The options that a restored volume does not inherit, by the names of their flags, such as `policy`.
          maxItems: 64
          items: {type: string, maxLength: 32}
        all: {type: boolean, description: Delete all backups of the volume.}
        discard: {type: boolean, description: 'Keep the disk as a snapshot, and follow the other site.'}
        force: {type: boolean, description: 'Promote without the last writes of the other site, which is lost.'}
        max_step_back_seconds:
          type: integer
          format: int64
          minimum: 0
          maximum: 3153600000
          description: As for [a plan](#operation/planRecovery). A forced promotion fails if it needs a larger step.
        of_cluster:
          type: string
          maxLength: 64
          description: With `force`, the site whose disks the volumes get, as in the [plan](#operation/planRecovery).
        by_caller:
          type: boolean
          description: The caller claims the job at once, so agents and gateways leave the job alone for 10 seconds.
        upload: {$ref: '#/components/schemas/JobUpload'}
    RecordedJobRequest:
      type: object
      x-go-type: JobRequest
      description: A `JobRequest` in an answer, to which later releases may add members.
      required: *jobRequestRequired
      properties:
        <<: *jobRequest
        from: {type: object, description: As in `JobRequest`., required: [volume, snapshot], properties: {volume: {type: string}, snapshot: {type: string}}}
        placement: {type: object, description: As in `JobRequest`.}
        upload: {type: object, description: As in `JobRequest`.}
        limits: {$ref: '#/components/schemas/VolumeLimits'}
    Job:
      type: object
      description: A change of a volume, with its progress and its outcome.
      required: [job_id, kind, state, volume, volumes, request, attempts, created_at]
      properties:
        job_id: {$ref: '#/components/schemas/UUID'}
        kind: {x-go-type: JobKind, anyOf: [{$ref: '#/components/schemas/JobKind'}, {type: string}]}
        state: {x-go-type: JobState, anyOf: [{$ref: '#/components/schemas/JobState'}, {type: string}]}
        volume:
          type: string
          description: The name that the job's first volume had when the job was created.
        volumes:
          type: array
          items: {$ref: '#/components/schemas/JobVolume'}
        origin: {$ref: '#/components/schemas/JobVolume'}
        request: {$ref: '#/components/schemas/RecordedJobRequest'}
        created_by:
          type: string
          description: The client that has created the job; absent without authentication.
        creator_groups: {type: array, items: {type: string}, description: The groups of that client.}
        creator_is_admin: {type: boolean}
        policy: {$ref: '#/components/schemas/Policy'}
        owner:
          type: string
          description: The gateway, agent or command that works on the job, or that was the last to do so.
        owner_role:
          type: string
          description: What `owner` is, `gateway`, `agent` or `command`. The stored record of a job may lack it.
        owner_host: {type: string, description: The `host` of the owner's claim.}
        owner_pid: {type: integer, format: int32, x-go-name: OwnerPID, description: The `pid` of the owner's claim.}
        waits_for:
          type: string
          description: Why a waiting job does not run, as text.
        needs_owner:
          type: boolean
          description: No agent or gateway can take the waiting job. A command that reaches the volume's store can claim it.
        attempts:
          type: integer
          format: int32
          description: How many owners have begun the job.
        cancelling:
          type: boolean
          description: A client has asked the job's owner to stop.
        progress: {$ref: '#/components/schemas/JobProgress'}
        notices:
          type: array
          description: What the job's owner has said so far.
          items: {$ref: '#/components/schemas/JobNotice'}
        result: {$ref: '#/components/schemas/JobResult'}
        problem:
          type: object
          x-go-type-skip-optional-pointer: false
          description: Why the job has failed or was cancelled. Its `detail` also says which room the job keeps now, so it can change.
          allOf:
            - $ref: '#/components/schemas/Problem'
        created_at: {type: string, format: date-time}
        started_at: {type: string, format: date-time, x-go-type-skip-optional-pointer: false}
        ended_at: {type: string, format: date-time, x-go-type-skip-optional-pointer: false}
    JobList:
      type: object
      required: [items]
      properties:
        items:
          type: array
          items: {$ref: '#/components/schemas/Job'}
        continue:
          type: string
          description: Absent on the last page.
    JobVolume:
      type: object
      description: A volume of a job, and the job's snapshot of that volume. A volume or a snapshot that the job creates gets this ID, unless a second owner takes the snapshots of several volumes again.
      x-go-type-skip-optional-pointer: false
      required: [volume_id, name]
      properties:
        volume_id: {$ref: '#/components/schemas/UUID'}
        name: {$ref: '#/components/schemas/ID'}
        snapshot_id: {$ref: '#/components/schemas/UUID'}
        snapshot: {$ref: '#/components/schemas/SnapshotName'}
        size_bytes:
          type: integer
          format: int64
          description: The volume's size when the job was created.
    JobProgress:
      type: object
      description: How far the present step of a job is. Owners report it about every 2 seconds.
      x-go-type-skip-optional-pointer: false
      required: [step]
      properties:
        step: {type: string, maxLength: 32, example: move}
        text: {type: string, maxLength: 512, description: 'The state, as a line for the user.'}
        done: {type: integer, format: int64, minimum: 0}
        total: {type: integer, format: int64, minimum: 0, description: Absent if unknown.}
        unit: {type: string, maxLength: 16, description: '`bytes` or `objects`.'}
    JobNotice:
      type: object
      required: [level, text]
      properties:
        level: {type: string, maxLength: 16, description: '`detail`, `info`, `note` or `warning`.'}
        text: {type: string, maxLength: 1024}
    JobResult:
      type: object
      description: What a job has done. Each kind sets some of the members.
      x-go-type-skip-optional-pointer: false
      properties:
        warnings:
          type: array
          description: Risks to the data, and work that the job has left undone.
          maxItems: 16
          items: {type: string, maxLength: 1024}
        snapshots:
          type: array
          description: For `snapshot` and `rollback`, the snapshot of each of the job's volumes.
          maxItems: 16
          items: {$ref: '#/components/schemas/Snapshot'}
        size_bytes: {type: integer, format: int64, description: 'The size after `create`, `clone`, `grow` or `shrink`.'}
        former_size_bytes: {type: integer, format: int64, description: The size before `grow` or `shrink`.}
        served: {type: boolean, description: A gateway had the volume open.}
        store: {type: string, maxLength: 2048, description: The store's URL after `create` or `move`.}
        objects: {type: integer, format: int64, description: How many objects `check` has read.}
        bytes: {type: integer, format: int64, description: How many bytes the job has read or copied.}
        damaged_objects: {type: integer, format: int64, description: 'For `check`, how many objects no copy has intact.'}
        damaged_copies: {type: integer, format: int64, description: 'For `check`, how many objects are damaged in one copy and intact in another.'}
        damage:
          type: array
          description: For `check`, the first 50 damaged objects.
          maxItems: 50
          items: {$ref: '#/components/schemas/JobDamage'}
        format_version: {type: integer, format: int32, description: The volume's format after `upgrade`.}
        stored_bytes: {type: integer, format: int64, description: What the volume's objects take after `compact`.}
        compression: {$ref: '#/components/schemas/Compression'}
        short_checkpoints: {type: boolean, description: The volume has short checkpoints after `upgrade`.}
        losses:
          type: array
          description: |
            For `recover`, what is or would be given up: the newest `writes`, or the `log` with the writes that only the log had.
            `notices` has the details.
          maxItems: 4
          items: {type: string, maxLength: 32}
        changed: {type: boolean, description: '`recover` has given up data.'}
        backups:
          type: array
          description: |
            The backups that the job has made, restored, deleted or verified; at most 50, and damaged backups first.
            `verify` is done even if it finds damage.
          maxItems: 50
          items: {$ref: '#/components/schemas/Backup'}
        lost:
          type: array
          description: |
            After a restore with `skip_damage`, the parts of the disk that may have older data or zeroes. If there are more
            than 1000, the last one includes all the rest.
          maxItems: 1000
          items:
            type: object
            x-go-type-name: LostRange
            required: [offset_bytes, length_bytes]
            properties:
              offset_bytes: {type: integer, format: int64}
              length_bytes: {type: integer, format: int64}
    JobDamage:
      type: object
      required: [object, detail]
      properties:
        object: {type: string, maxLength: 256, description: 'Its name; the volume''s ID and a slash if a whole copy is missing.'}
        place: {type: string, maxLength: 512}
        blocks: {type: integer, format: int64, description: How many blocks can't be read.}
        daemon_id: {type: string, maxLength: 64, description: Set if only the copy on this daemon is damaged.}
        copy_id: {type: string, maxLength: 64}
        detail: {type: string, maxLength: 512}
    ClaimJobRequest:
      type: object
      description: An agent sets `daemon_id`, a gateway sets `volume_id` and `writer_id`, and a command sets `job_id`.
      required: [claim_id, owner, kinds]
      additionalProperties: false
      properties:
        claim_id:
          description: A new random ID, which the caller keeps secret. A repeated request with the same ID gets the same job.
          allOf:
            - $ref: '#/components/schemas/UUID'
        owner: {type: string, minLength: 1, maxLength: 320, description: 'The caller, as text for users.'}
        host: {type: string, maxLength: 255, description: 'Set by a command, so that the next command on its host can tell whether it still runs.'}
        pid: {type: integer, format: int32, minimum: 0, description: Set with `host` to the command's process ID.}
        kinds:
          type: array
          description: The kinds of jobs that the caller can do. With `import_cleanup`, an agent also discards the data of an upload whose owner has gone. With `undo`, the caller also gets restores that are `cancelling` and have no owner, and only undoes their work.
          maxItems: 32
          items: {type: string, maxLength: 32}
        daemon_id: {$ref: '#/components/schemas/ID'}
        busy_targets:
          type: array
          description: The backup targets for which the agent takes no further job now.
          maxItems: 64
          items: {$ref: '#/components/schemas/PolicyName'}
        target_errors:
          type: array
          description: The targets that the agent can't use fully. Other agents get their jobs, if they can.
          maxItems: 64
          items: {$ref: '#/components/schemas/TargetError'}
        targets:
          type: array
          description: The backup targets whose files the agent has.
          maxItems: 64
          items: {$ref: '#/components/schemas/PolicyName'}
        stores:
          type: array
          description: The folders and buckets that an agent reaches, as URLs. Each includes the places below it.
          maxItems: 64
          items: {type: string, maxLength: 2048}
        busy:
          type: boolean
          description: The agent takes no job now, and only says which jobs it can take later.
        volume_id: {$ref: '#/components/schemas/UUID'}
        writer_id: {$ref: '#/components/schemas/WriterID'}
        job_id: {$ref: '#/components/schemas/UUID'}
        skip:
          type: array
          description: Jobs that the caller does not want now.
          maxItems: 256
          items: {$ref: '#/components/schemas/UUID'}
        wait_seconds: {type: integer, format: int32, minimum: 0, maximum: 60}
    JobClaim:
      type: object
      required: [renew_every_seconds]
      properties:
        job:
          type: object
          x-go-type-skip-optional-pointer: false
          allOf:
            - $ref: '#/components/schemas/Job'
        renew_every_seconds:
          type: integer
          format: int32
          description: How often to report. The claim ends 10 seconds after the last report.
        seconds_left:
          type: integer
          format: int32
          x-go-type-skip-optional-pointer: false
          description: For `snapshot`, the time until the deadline. At 0, the owner only looks whether an earlier owner has taken the snapshot.
    JobReport:
      type: object
      required: [claim_id, state]
      additionalProperties: false
      properties:
        claim_id: {$ref: '#/components/schemas/UUID'}
        state:
          description: '`running` renews the claim, `waiting` leaves the job to another owner, and the other states end the job.'
          allOf:
            - $ref: '#/components/schemas/JobState'
        waits_for: {type: string, maxLength: 1024, description: 'With `waiting`, the reason.'}
        untouched:
          type: boolean
          description: With `waiting`, says that this owner has changed nothing, so its attempt does not count.
        progress: {$ref: '#/components/schemas/JobProgress'}
        notices:
          type: array
          description: All notices of this owner so far.
          maxItems: 32
          items: {$ref: '#/components/schemas/JobNotice'}
        result: {$ref: '#/components/schemas/JobResult'}
        problem_type: {type: string, maxLength: 128, description: 'With `failed`, the `type` of the problem; `job-failed` if absent.'}
        detail: {type: string, maxLength: 4096, description: 'With `failed`, what went wrong and what to do.'}
    OperatorList:
      type: object
      required: [items]
      properties:
        items:
          type: array
          items: {$ref: '#/components/schemas/OperatorStatus'}
        continue:
          type: string
          description: Absent on the last page.
    OperatorLimits:
      type: object
      required: &operatorLimitsRequired [grace_seconds, timeout_seconds, per_daemon, cluster, max_down_percent, scrub_every_seconds]
      properties: &operatorLimits
        grace_seconds:
          type: integer
          format: int64
          description: How long a daemon must be down, or a replica unfit, before the replica is replaced.
          minimum: 1
          maximum: 604800
        timeout_seconds:
          type: integer
          format: int64
          description: |
            How long a task may make no progress before it fails. Scrubs report no progress, so they have until the next
            scrub is due if that is longer, or a day if `scrub_every_seconds` is 0.
          minimum: 1
          maximum: 604800
        per_daemon:
          type: integer
          format: int32
          description: Maximum number of running tasks that involve one daemon.
          minimum: 1
          maximum: 1000
        cluster:
          type: integer
          format: int32
          description: |
            Maximum number of running tasks in the cluster. Scrubs are counted separately; their maximum is a quarter of this,
            and at least one.
          minimum: 1
          maximum: 10000
        max_down_percent:
          type: integer
          format: int32
          description: |
            Safety limit: no task starts while more than this percentage of the daemons, and more than one daemon, is down.
          minimum: 0
          maximum: 100
        scrub_every_seconds:
          type: integer
          format: int64
          description: How often the control plane schedules a scrub of each pool; 0 for never. Daemons also scrub on their own.
          minimum: 0
          maximum: 31536000
        max_imbalance_percent:
          type: integer
          format: int32
          description: |
            How many percentage points the fill of a store disk or a pool may differ from the mean before copies or replicas move; 100 turns
            balancing off. It is 5, and absent, until it is set. A request without it keeps the present value.
          minimum: 1
          maximum: 100
        max_fill_percent:
          type: integer
          format: int32
          description: |
            Up to which fill rebuilds, moves and jobs may write to a store disk. The rest is kept for guests. It is 90, and absent, until it is
            set. A request without it keeps the present value.
          minimum: 1
          maximum: 100
      example: {grace_seconds: 600, timeout_seconds: 900, per_daemon: 2, cluster: 16, max_down_percent: 25, scrub_every_seconds: 72000}
    NewOperatorLimits:
      type: object
      x-go-type: OperatorLimits
      description: The `OperatorLimits` of a request, which take no other members.
      required: *operatorLimitsRequired
      additionalProperties: false
      properties: *operatorLimits
    OperatorSettings:
      type: object
      required: [paused, limits]
      properties:
        paused: {type: boolean}
        limits: {$ref: '#/components/schemas/OperatorLimits'}
    HeartbeatAnswer:
      type: object
      required: [lease_ttl_seconds, renew_every_seconds, operators, grants]
      properties:
        lease_ttl_seconds:
          type: integer
          format: int64
          description: Remaining time of the lease, in seconds; 0 after `leaving`.
          minimum: 0
        renew_every_seconds:
          type: number
          format: double
          description: Time until the next heartbeat, in seconds.
          minimum: 0
        grants: {$ref: '#/components/schemas/GrantRules'}
        etcd_mark: {$ref: '#/components/schemas/EtcdMark'}
        operators:
          type: array
          items: {$ref: '#/components/schemas/Operator'}
        new_replicas:
          type: array
          description: |
            The daemon's replicas of new logs that it has not reported whole, at most 32. It creates them before a writer needs
            them, at a rate that does not slow down other logs.
          items: {$ref: '#/components/schemas/NewReplica'}
        untried:
          type: array
          description: |
            Daemons that can't dial their own address, at most 8. This daemon connects to them, as only others can tell whether
            writers will reach them. Those daemons notice the connection, so this daemon reports nothing.
          items: {$ref: '#/components/schemas/UntriedDaemon'}
        audit_round:
          type: integer
          format: int64
          description: When this number changes, the daemon reports its store disk at once, because the answer may ask for audits.
          minimum: 0
    UntriedDaemon:
      type: object
      description: A daemon that can't dial its own address.
      required: [daemon_id, tcp_addr, tcp_port]
      properties:
        daemon_id: {$ref: '#/components/schemas/ID'}
        tcp_addr: {$ref: '#/components/schemas/Host'}
        tcp_port: {$ref: '#/components/schemas/Port'}
    NewReplica:
      type: object
      description: An empty replica. The daemon may have created it already.
      required: [replica_id, log_id, capacity_bytes]
      properties:
        replica_id: {$ref: '#/components/schemas/UUID'}
        log_id: {$ref: '#/components/schemas/UUID'}
        capacity_bytes: {$ref: '#/components/schemas/LogCapacity'}
    Daemon:
      type: object
      required: [daemon_id, state, pool_id, incarnation, tcp_addr, tcp_port, media, transports, flush_modes, capacity_bytes, free_bytes, reserved_bytes, quarantined_bytes, labels, version, health, lease_ttl_seconds, replica_count, quarantined, missing, registered_at, last_seen, down_since]
      properties:
        daemon_id: {$ref: '#/components/schemas/ID'}
        state: {x-go-type: DaemonState, anyOf: [{$ref: '#/components/schemas/DaemonState'}, {type: string}]}
        pool_id: {$ref: '#/components/schemas/UUID'}
        incarnation: {$ref: '#/components/schemas/Incarnation'}
        tcp_addr: {$ref: '#/components/schemas/Host'}
        tcp_port: {$ref: '#/components/schemas/Port'}
        rnic_addr: {$ref: '#/components/schemas/RNICAddr'}
        rnic_port: {$ref: '#/components/schemas/RNICPort'}
        nvme_address: {type: string, description: The IP address and port at which the agent accepts NVMe hosts now.}
        media: {x-go-type: Media, anyOf: [{$ref: '#/components/schemas/Media'}, {type: string}]}
        transports:
          type: array
          items: {x-go-type: Transport, anyOf: [{$ref: '#/components/schemas/Transport'}, {type: string}]}
        flush_modes:
          type: array
          items: {x-go-type: FlushMode, anyOf: [{$ref: '#/components/schemas/FlushMode'}, {type: string}]}
        capacity_bytes: {$ref: '#/components/schemas/Bytes'}
        thin_pool_bytes: {type: integer, format: int64, minimum: 0, maximum: 1125899906842624, description: 'The disk space that a thin pool may take, while `capacity_bytes` is what it can promise. Absent for other pools.'}
        free_bytes:
          type: integer
          format: int64
          description: Space that is available for new replicas, in bytes; never more than the daemon reported.
          minimum: 0
        reserved_bytes:
          type: integer
          format: int64
          description: Space that is reserved for replicas, including condemned ones that are not removed yet, in bytes.
          minimum: 0
        quarantined_bytes:
          type: integer
          format: int64
          description: Space that quarantined replicas use, in bytes.
          minimum: 0
        labels: {$ref: '#/components/schemas/Labels'}
        version: {type: string}
        health:
          type: object
          x-go-type: Health
          description: The daemon's health, as the daemon reported it last.
          required: [state]
          properties:
            state: {x-go-type: HealthState, anyOf: [{$ref: '#/components/schemas/HealthState'}, {type: string}]}
            reason: {type: string}
        lease_ttl_seconds:
          type: integer
          format: int64
          description: The daemon's lease, in seconds.
          minimum: 0
        replica_count:
          type: integer
          description: Number of replicas placed on the daemon, including learners and replicas that it has not created yet.
          minimum: 0
        quarantined:
          type: array
          description: Replicas that match no log's record; the daemon keeps them but serves them to no client.
          items: {$ref: '#/components/schemas/UUID'}
        missing:
          type: array
          description: Replicas that should be in the pool, but that the daemon did not find.
          items: {$ref: '#/components/schemas/UUID'}
        identity:
          type: string
          description: Name in the certificate that the daemon ID is bound to; absent if the daemon registered without one.
        registered_at: {type: string, format: date-time}
        last_seen:
          type: string
          format: date-time
          description: When a server last noticed the daemon; for information only.
        down_since:
          type: string
          format: date-time
          nullable: true
          x-go-type-skip-optional-pointer: false
          description: Since when the daemon is down; null while it has a valid lease.
        maintenance_until:
          type: string
          format: date-time
          x-go-type-skip-optional-pointer: false
          description: When the daemon's maintenance ends; absent unless it is in maintenance.
        store: {$ref: '#/components/schemas/DaemonStore'}
        disks:
          type: array
          description: Its store disks, if it has several. `store` then has their sums, and the other members of the first disk that works.
          items: {$ref: '#/components/schemas/DaemonStore'}
    DiskNumber:
      type: integer
      description: Tells the store disks of a daemon apart; absent if the daemon has only one.
      minimum: 1
      maximum: 64
      example: 2
    DiskRef:
      type: string
      description: An ID, or a store disk as `DAEMON:NUMBER`.
      pattern: '^[a-z0-9][a-z0-9._-]{0,62}(:[0-9]{1,2})?$'
    MaintenanceRequest:
      type: object
      required: [seconds]
      additionalProperties: false
      properties:
        seconds:
          type: integer
          format: int64
          description: How long the maintenance lasts from now; at most 7 days.
          minimum: 1
          maximum: 604800
      example: {seconds: 3600}
    DrainDiskRequest:
      type: object
      required: [draining]
      additionalProperties: false
      properties:
        draining: {type: boolean, description: False ends the drain.}
      example: {draining: true}
    DaemonStore:
      type: object
      description: The disk that a daemon offers for copies of volumes, as last reported.
      x-go-type-skip-optional-pointer: false
      required: [disk_id, size_bytes, used_bytes, free_bytes, copy_count, damaged_count, reported_at]
      properties:
        disk_id: {$ref: '#/components/schemas/UUID'}
        number: {$ref: '#/components/schemas/DiskNumber'}
        draining: {type: boolean, description: Its copies are to move to other disks.}
        address: &storeAddress
          type: string
          description: Host and port at which gateways reach it.
          maxLength: 300
          example: 10.0.0.1:7072
        dir: &storeDir
          type: string
          description: Its folder on the daemon's host. A gateway there reads from the folder.
          maxLength: 4096
        place: &storePlace
          type: string
          description: What kind of file system it is on.
          maxLength: 256
        volatile: &storeVolatile
          type: boolean
          description: Whether it is lost when the host restarts.
        size_bytes: &storeSize
          type: integer
          format: int64
          description: What copies may take in all.
          minimum: 0
        used_bytes: &storeUsed
          type: integer
          format: int64
          description: What they take.
          minimum: 0
        free_bytes: &storeFree
          type: integer
          format: int64
          description: What can still be stored.
          minimum: 0
        error: &storeDiskError
          type: string
          description: Why nothing can be stored there at present; absent if it can.
          maxLength: 512
        unreachable:
          type: string
          description: Which other daemons can't connect to the address, and why; absent if they can. If none can, volumes get no more copies there.
        copy_count:
          type: integer
          format: int32
          description: How many copies are on the disk, also those that are no longer needed.
          minimum: 0
        weight: &storeWeight
          type: number
          format: double
          x-go-type-skip-optional-pointer: false
          description: Scales the disk's share of the data; 1 if absent. With 0, the disk gets no new copies.
          minimum: 0
          maximum: 100
        volume_count:
          type: integer
          format: int32
          description: How many volumes have a registered copy on the disk. Before the daemon can be removed, they get other copies.
          minimum: 0
        unlisted_count:
          type: integer
          format: int32
          description: How many copies no volume lists. They stay until an operator has them removed.
          minimum: 0
        unlisted_bytes:
          type: integer
          format: int64
          description: What these copies take.
          minimum: 0
        unlisted:
          type: array
          description: Up to 100 of these copies.
          items: {$ref: '#/components/schemas/UnlistedCopy'}
        damaged_count:
          type: integer
          format: int32
          description: How many objects are damaged. The gateways of their volumes replace them.
          minimum: 0
        reported_at:
          type: string
          format: date-time
          description: When the daemon has first reported this.
    ReportStoreRequest:
      type: object
      required: [incarnation, disk_id, address, size_bytes, used_bytes, free_bytes, copies]
      additionalProperties: false
      properties:
        incarnation: {$ref: '#/components/schemas/Incarnation'}
        disk_id: {$ref: '#/components/schemas/UUID'}
        address: *storeAddress
        dir: *storeDir
        place: *storePlace
        volatile: *storeVolatile
        size_bytes: *storeSize
        used_bytes: *storeUsed
        free_bytes: *storeFree
        error: *storeDiskError
        untested:
          type: boolean
          description: Other daemons shall not test whether they can connect to the address, such as when only clients can.
        audits:
          type: boolean
          description: The daemon audits copies when an answer asks for it.
        weight: *storeWeight
        client_level: {$ref: '#/components/schemas/ClientLevel'}
        several: {type: boolean, description: 'The daemon has other disks, too, each with its own reports.'}
        few_inodes:
          type: boolean
          description: The file system has so few free inodes that they limit `free_bytes`.
        slow_bytes_per_second:
          type: integer
          format: int64
          description: How fast the disk was in the daemon's last test, while that is too slow; else absent.
          minimum: 0
        describes:
          type: boolean
          description: The daemon stores descriptions when an answer asks for it.
        copies:
          type: array
          description: All copies on the disk.
          maxItems: 4096
          items: {$ref: '#/components/schemas/StoredCopy'}
        unreachable:
          type: array
          description: The disks that the daemon was asked to test, and to which it can't connect.
          maxItems: 16
          items: {$ref: '#/components/schemas/UnreachableStore'}
    StoreAddress:
      type: object
      description: Where a daemon's disk can be reached.
      required: [daemon_id, disk_id, address]
      properties:
        daemon_id: {$ref: '#/components/schemas/ID'}
        disk_id: {$ref: '#/components/schemas/UUID'}
        address: *storeAddress
    UnreachableStore:
      type: object
      required: [daemon_id, address, error]
      additionalProperties: false
      properties:
        daemon_id: {$ref: '#/components/schemas/ID'}
        address: *storeAddress
        error:
          type: string
          maxLength: 512
          example: 'dial tcp 10.0.0.2:7073: i/o timeout'
    StoredCopy:
      type: object
      required: [copy_id, volume_id, bytes]
      additionalProperties: false
      properties:
        copy_id: {$ref: '#/components/schemas/UUID'}
        volume_id: {$ref: '#/components/schemas/UUID'}
        bytes:
          type: integer
          format: int64
          description: What its objects take.
          minimum: 0
        damaged:
          type: integer
          format: int32
          description: How many of its objects are damaged or missing.
          minimum: 0
        missing: &missingObjects
          type: integer
          format: int32
          description: |
            How many objects the volume needs that the copy lacks, at least, as the daemon's last audit has found. `damaged` counts them, too.
          minimum: 0
        missing_sum:
          type: integer
          format: int64
          description: A checksum of the names of the missing objects. Copies with the same checksum can't repair each other.
          minimum: 0
        audited:
          type: integer
          format: int64
          description: The round of the copy's last audit; absent if an audit is due, and 1 for a new copy.
          minimum: 0
        described:
          type: integer
          format: int64
          description: The CRC32C of the copy's description; absent without one.
          minimum: 0
    CopyDescription:
      type: object
      description: What is needed besides a copy's objects to adopt its volume when etcd is lost.
      required: [copy_id, text]
      properties:
        copy_id: {$ref: '#/components/schemas/UUID'}
        text:
          type: string
          description: JSON with the volume's name, size and origin.
    CopyAudit:
      type: object
      description: A complete copy, and what it must have.
      required: [copy_id, round]
      properties:
        copy_id: {$ref: '#/components/schemas/UUID'}
        round:
          type: integer
          format: int64
          description: What the daemon reports as `audited` when the audit has ended.
          minimum: 2
        checkpoint:
          type: string
          description: The volume's newest registered checkpoint; absent if there is none.
        last_segment:
          type: string
          description: The volume's newest registered segment; a stored report may lack it.
        clones:
          type: array
          description: For a deleted volume, the clones for which it is kept. The copy must have only what they need.
          items: {$ref: '#/components/schemas/UUID'}
        spread:
          type: boolean
          description: The volume has several parts. The copy must have the objects that no other part has.
        prune:
          type: boolean
          description: The deleted volume has no other clones, so the daemon removes the objects that these don't need.
          x-go-type-skip-optional-pointer: true
    UnlistedCopy:
      type: object
      description: A copy on a daemon's disk that no volume lists.
      required: [copy_id, volume_id, bytes]
      properties:
        copy_id: {$ref: '#/components/schemas/UUID'}
        volume_id: {$ref: '#/components/schemas/UUID'}
        bytes:
          type: integer
          format: int64
          description: What its objects take.
          minimum: 0
    StoreTasks:
      type: object
      required: [remove, tend, report_every_seconds]
      properties:
        several_disks: {type: boolean, description: 'Always true. An agent of 0.12.0 reports only one disk without it.'}
        max_fill_percent: {type: integer, format: int32, description: 'Up to which fill rebuilds, moves and jobs may write to the disk.'}
        remove:
          type: array
          description: Copies that are no longer needed. The daemon removes them with all their objects.
          items: {$ref: '#/components/schemas/UUID'}
        tend:
          type: array
          description: |
            Idle volumes whose copies need repair. The daemon keeps each volume open until its copies are complete, and yields to any client. A volume
            that was deleted before its clones has no log to open.
          items: {$ref: '#/components/schemas/UUID'}
        test:
          type: array
          description: |
            Disks of other daemons. The daemon connects to each, to find out whether other hosts can, and its next reports name those that it
            can't reach.
          items: {$ref: '#/components/schemas/StoreAddress'}
        audit:
          type: array
          description: Copies that the daemon compares with what their volumes need. Its next reports count the objects that they lack.
          items: {$ref: '#/components/schemas/CopyAudit'}
        describe:
          type: array
          description: Copies whose description is missing or out of date. The daemon stores the text beside the copy's objects.
          items: {$ref: '#/components/schemas/CopyDescription'}
        report_every_seconds:
          type: number
          format: double
          minimum: 0
    DaemonList:
      type: object
      required: [items]
      properties:
        items:
          type: array
          items: {$ref: '#/components/schemas/Daemon'}
        continue:
          type: string
          description: Absent on the last page.
    Placement:
      type: object
      required: [daemons, revision]
      properties:
        daemons:
          type: array
          minItems: 1
          maxItems: 7
          items:
            type: object
            required: [daemon_id, media, free_bytes, labels]
            x-go-type-name: PlacedDaemon
            properties:
              daemon_id: {$ref: '#/components/schemas/ID'}
              media: {x-go-type: Media, anyOf: [{$ref: '#/components/schemas/Media'}, {type: string}]}
              free_bytes: {$ref: '#/components/schemas/Bytes'}
              labels: {$ref: '#/components/schemas/Labels'}
        revision:
          type: integer
          format: int64
          description: Revision of the view that the placement is based on.
          minimum: 0
    CreateLogRequest:
      type: object
      required: [name, capacity_bytes]
      additionalProperties: false
      properties:
        name: {$ref: '#/components/schemas/ID'}
        replicas:
          type: integer
          format: int32
          description: Number of replicas, each on another daemon; 3 if absent.
          minimum: 1
          maximum: 7
        ack_quorum:
          type: integer
          format: int32
          description: |
            How many replicas must persist a record before it is acknowledged: at least a majority (the default), at most all.
          minimum: 1
          maximum: 7
        capacity_bytes: {$ref: '#/components/schemas/LogCapacity'}
        placement: {$ref: '#/components/schemas/PlacementRules'}
      example: {name: l1, replicas: 3, ack_quorum: 2, capacity_bytes: 268435456}
    SetLogOwnerRequest:
      type: object
      additionalProperties: false
      description: What is absent stays as it is.
      properties:
        owner:
          type: string
          description: Name in the certificate or token of the new owner.
          minLength: 1
          maxLength: 128
        groups:
          type: array
          description: Groups whose members get the owner's rights, in place of the present ones.
          x-omitempty: false
          maxItems: 32
          items: {type: string, minLength: 1, maxLength: 128}
      example: {owner: vm-h2, groups: [gateways]}
    PlacementRules:
      type: object
      additionalProperties: false
      properties:
        failure_domain: {$ref: '#/components/schemas/FailureDomain'}
        transport: {$ref: '#/components/schemas/Transport'}
        media: {$ref: '#/components/schemas/Media'}
        labels: {$ref: '#/components/schemas/Labels'}
        exclude:
          type: array
          description: Daemons to exclude from the first placement. They may be chosen later, when a replica or a copy has to be replaced.
          maxItems: 64
          items: {$ref: '#/components/schemas/ID'}
    Log:
      type: object
      required: [log_id, name, state, replicas, ack_quorum, capacity_bytes, replica_bytes, set_version, epoch, writer, created_at]
      properties:
        log_id: {$ref: '#/components/schemas/UUID'}
        name: {$ref: '#/components/schemas/ID'}
        state: {x-go-type: LogState, anyOf: [{$ref: '#/components/schemas/LogState'}, {type: string}]}
        replicas:
          type: array
          items: {$ref: '#/components/schemas/Replica'}
        ack_quorum: {type: integer, format: int32, minimum: 1, maximum: 7}
        capacity_bytes: {$ref: '#/components/schemas/LogCapacity'}
        placement:
          type: object
          description: The log's `PlacementRules`, without `exclude`.
          x-go-type: PlacementRules
          properties:
            failure_domain: {type: string}
            transport: {type: string}
            media: {type: string}
            labels: {$ref: '#/components/schemas/Labels'}
        replica_bytes:
          type: integer
          format: int64
          description: Space that each replica uses in its pool, in bytes; the ring and its headers.
          minimum: 0
        set_version:
          type: integer
          format: int64
          description: Counts the changes of the replica set.
          minimum: 0
        epoch: {$ref: '#/components/schemas/Epoch'}
        writer:
          type: object
          nullable: true
          x-go-type: '*Writer'
          anyOf:
            - $ref: '#/components/schemas/Writer'
            - {type: object, nullable: true, enum: [null]}
        owner:
          type: string
          description: Name of the client that the log belongs to, at first its creator; absent if the server did not authenticate clients then.
        groups:
          type: array
          description: Groups whose members have the owner's rights; at first those that the creator was in.
          items: {type: string}
        created_at: {type: string, format: date-time}
        volume:
          type: string
          description: Name of the volume that the log belongs to; absent for other logs.
    Replica:
      type: object
      required: [replica_id, daemon_id, state, daemon_state, missing, reported, reported_at]
      properties:
        replica_id: {$ref: '#/components/schemas/UUID'}
        daemon_id: {$ref: '#/components/schemas/ID'}
        state: {x-go-type: ReplicaState, anyOf: [{$ref: '#/components/schemas/ReplicaState'}, {type: string}]}
        daemon_state: {x-go-type: DaemonState, anyOf: [{$ref: '#/components/schemas/DaemonState'}, {type: string}]}
        replaces:
          type: string
          description: The `replica_id` of the replica that this learner replaces; absent for other replicas.
        missing:
          type: boolean
          description: |
            The daemon is live, but can't find this replica, which should be `present`. Treat its contents as unknown, never as
            empty.
        lacks: {x-go-type: ReplicaLacks, anyOf: [{$ref: '#/components/schemas/ReplicaLacks'}, {type: string}]}
        reported:
          type: object
          nullable: true
          x-go-type: '*ReplicaSummary'
          description: The daemon's last report about this replica; null if there is none yet.
          anyOf:
            - $ref: '#/components/schemas/ReplicaSummary'
            - {type: object, nullable: true, enum: [null]}
        reported_at:
          type: string
          format: date-time
          nullable: true
          x-go-type-skip-optional-pointer: false
          description: When the daemon reported this.
    ReplicaLacks:
      type: string
      description: |
        Why this replica is incomplete; absent for a complete one and for a learner. `down`: its daemon is down or was
        deleted. `unreachable`: writers can't connect to its daemon. `missing`: its daemon can't find it. `damaged`: it has
        lost records that it once held. `unfilled`: no writer has ever filled it. `behind`: it lacks records that other
        replicas hold. While a log has a writer, `behind` can be out of date by up to three renewals of the writer's lease.
      enum: [down, unreachable, missing, damaged, unfilled, behind]
      x-enum-varnames: [LacksDaemon, LacksReach, LacksRegion, LacksRecords, LacksAll, LacksNewest]
    Writer:
      type: object
      description: The process that has the log open; no other one may append.
      required: [writer_id, host, pid, epoch, recovering, since]
      properties:
        writer_id: {$ref: '#/components/schemas/WriterID'}
        name: {type: string}
        host: {type: string}
        pid: {type: integer, format: int32}
        epoch: {$ref: '#/components/schemas/Epoch'}
        recovering:
          type: boolean
          description: The writer is an agent that recovers the log.
        role:
          type: string
          description: The `role` with which it opened the log; absent without one.
        since: {type: string, format: date-time}
        identity:
          type: string
          description: Name in the certificate or token with which it opened the log; absent without one.
    WriterID:
      type: string
      description: ID that the server gives a writer when it opens the log.
      pattern: '^[A-Za-z0-9._-]{1,64}$'
      example: 0b6b3c55-1f6c-4f2e-8d0e-6a3f9a4a7f10
    LogList:
      type: object
      required: [items]
      properties:
        items:
          type: array
          items: {$ref: '#/components/schemas/Log'}
        continue:
          type: string
          description: Absent on the last page.
    VolumeState:
      type: string
      description: |
        `served`: a gateway has the volume open. `idle`: no gateway has it open. `deleting`: its deletion has begun, and no gateway can open
        it. The volume's log has a state of its own.
      enum: [idle, served, deleting]
      x-enum-varnames: [VolumeIdle, VolumeServed, VolumeDeleting]
    VolumeStore:
      type: object
      description: The place that holds all of a volume's data except the newest writes. Keys of an S3 store are known only to the gateways.
      required: &volumeStoreRequired [store_id, url]
      properties: &volumeStore
        store_id:
          description: The UUID in the store's marker `graven-store`, by which a gateway recognizes the store.
          allOf:
            - $ref: '#/components/schemas/UUID'
        url:
          type: string
          description: |
            `file:///FOLDER` on the gateway's host, `s3://BUCKET/PREFIX?endpoint=URL&region=REGION` without keys, or `cluster://` for the
            disks of the cluster's own daemons.
          minLength: 1
          maxLength: 2048
          example: s3://volumes/?endpoint=https://s3.example.com&region=us-east-1
    FormerStore:
      type: object
      required: [store_id, url, emptied]
      properties:
        <<: *volumeStore
        emptied:
          type: boolean
          description: The store has no objects of the volume any more. Until then, the volume's gateway removes them.
    NewVolumeStore:
      type: object
      x-go-type: VolumeStore
      description: A `VolumeStore` in a request, which takes no other members.
      required: *volumeStoreRequired
      additionalProperties: false
      properties: *volumeStore
    BlockSize:
      type: integer
      format: int32
      description: The logical block size, 512 or 4096, of the disk that `graven volume attach` makes. Virtual machines see what QEMU is told.
      minimum: 512
      maximum: 4096
      example: 512
    VolumeSize:
      type: integer
      format: int64
      description: Size of the disk in bytes.
      minimum: 4096
      maximum: 17592186044416
      multipleOf: 4096
      example: 10737418240
    CreateVolumeRequest:
      type: object
      required: [name]
      additionalProperties: false
      properties:
        name: {$ref: '#/components/schemas/ID'}
        from: {$ref: '#/components/schemas/SnapshotOf'}
        adopt: {$ref: '#/components/schemas/Adoption'}
        size_bytes:
          description: Required without `from`. A clone has the snapshot's size, unless this is larger.
          allOf:
            - $ref: '#/components/schemas/VolumeSize'
        store: {type: string, minLength: 1, maxLength: 2048, description: 'As in `JobRequest`; the default store if absent.'}
        stores:
          type: array
          description: For a client that has prepared the store itself. Refused with `from`, because a clone uses its origin's store.
          minItems: 1
          maxItems: 1
          items: {$ref: '#/components/schemas/NewVolumeStore'}
        <<: *volumeSpec
        options: {$ref: '#/components/schemas/OptionTexts'}
        inherited:
          description: |
            With `stores`: the specification that the volume had in a backup, or before its adoption. It fills in the absent
            members, except for encryption. The server leaves out what the cluster or the caller's rights don't allow.
          x-go-type-skip-optional-pointer: false
          allOf:
            - $ref: '#/components/schemas/VolumeSpec'
        inherited_parties:
          type: array
          description: |
            With `inherited`: the `parties` of that volume's `Protection`. A client gets only those of its own groups.
          x-go-type-skip-optional-pointer: false
          maxItems: 64
          items: {type: string, maxLength: 128}
        copy_of:
          type: string
          maxLength: 64
          description: The ID of a volume that this one is a restored copy of. The copy gets its policies, and the default policies, only when it is renamed or that volume is deleted.
        for_import:
          type: boolean
          description: The client is about to import an image. The volume has an `unfinished_import` from the start, until an import has ended.
    UnfinishedImport:
      type: object
      x-go-type-skip-optional-pointer: false
      description: An import that runs, or was cut off. The disk has only a part of it, and no gateway serves the volume.
      properties:
        rollback_to:
          type: string
          description: The snapshot to which a rollback undoes the import; absent if there is none.
    ReplaceVolumeLogRequest:
      type: object
      description: What is absent is as in the old log.
      required: [log_id]
      additionalProperties: false
      properties:
        log_id:
          description: The log to replace. Naming it prevents a repeated request from replacing the new log.
          allOf:
            - $ref: '#/components/schemas/UUID'
        replicas:
          type: integer
          format: int32
          description: Number of replicas, each on another daemon.
          minimum: 1
          maximum: 7
        ack_quorum:
          type: integer
          format: int32
          description: |
            How many replicas must persist a write before it is acknowledged: at least a majority, at most all. If it is absent, but
            `replicas` is not, it is a majority.
          minimum: 1
          maximum: 7
        log_capacity_bytes:
          type: integer
          format: int64
          description: Size of the log's ring.
          minimum: 67108864
          maximum: 1099511627776
          multipleOf: 4096
        placement:
          x-go-type-skip-optional-pointer: false
          allOf:
            - $ref: '#/components/schemas/PlacementRules'
        handover:
          x-go-type-skip-optional-pointer: false
          allOf:
            - $ref: '#/components/schemas/Handover'
    Handover:
      type: object
      description: |
        A step with which the writer of `log_id` moves the volume to a new log. `prepare` creates the log `next-v-VOLUME_ID`.
        `commit` puts that log in the old log's place, and `abort` deletes it.
      required: [step, writer_id, epoch, nonce]
      additionalProperties: false
      properties:
        step:
          type: string
          enum: [prepare, commit, abort]
          x-enum-varnames: [HandoverPrepare, HandoverCommit, HandoverAbort]
        writer_id: {$ref: '#/components/schemas/WriterID'}
        epoch: {$ref: '#/components/schemas/Epoch'}
        nonce: {$ref: '#/components/schemas/Nonce'}
        next_log_id: {$ref: '#/components/schemas/UUID'}
        next_writer_id: {$ref: '#/components/schemas/WriterID'}
    Adoption:
      type: object
      description: A volume whose objects are in a store, and that the cluster does not know. It can't be combined with `from`.
      x-go-type-skip-optional-pointer: false
      required: [volume_id, epoch, initial_format]
      additionalProperties: false
      properties:
        volume_id: {$ref: '#/components/schemas/UUID'}
        epoch:
          description: The highest epoch in the names of its objects. The new log's epochs follow it.
          allOf:
            - $ref: '#/components/schemas/Epoch'
        initial_format:
          type: integer
          format: int32
          description: The format of its objects.
          minimum: 1
          maximum: 3
        compressed: {type: boolean, description: Its newest checkpoint names compressed objects.}
        keys: {$ref: '#/components/schemas/WrappedKeys'}
        owner: &adoptedOwner
          type: string
          description: Its owner; the caller if absent.
          maxLength: 128
        groups: &adoptedGroups
          type: array
          description: Groups whose members have the owner's rights.
          maxItems: 32
          items: {type: string, minLength: 1, maxLength: 128}
        origins:
          type: array
          description: |
            For a clone: its origin, that volume's origin, and so on, up to the first one that the cluster knows. Those that the cluster does not
            know must have been deleted, and are adopted with the clone.
          maxItems: 1000
          items: {$ref: '#/components/schemas/AdoptedOrigin'}
    AdoptedOrigin:
      type: object
      description: The snapshot from which the adopted volume, or the previous origin in the list, was cloned.
      required: [volume_id, snapshot_id, volume, snapshot]
      additionalProperties: false
      properties:
        copies: {$ref: '#/components/schemas/CopyCount'}
        volume_id: {$ref: '#/components/schemas/UUID'}
        snapshot_id: {$ref: '#/components/schemas/UUID'}
        volume: {$ref: '#/components/schemas/ID'}
        snapshot: {$ref: '#/components/schemas/SnapshotName'}
        checkpoint:
          type: string
          description: Only for a deleted volume. Its last checkpoint, which keeps the snapshot for the clone.
          maxLength: 64
        owner: *adoptedOwner
        groups: *adoptedGroups
    SnapshotOf:
      type: object
      description: A snapshot of a volume, each by its ID or name.
      x-go-type-skip-optional-pointer: false
      required: [volume, snapshot]
      additionalProperties: false
      properties:
        volume: {$ref: '#/components/schemas/ID'}
        snapshot: {$ref: '#/components/schemas/SnapshotName'}
    ClonedFrom:
      type: object
      description: The snapshot as which a clone began.
      x-go-type-skip-optional-pointer: false
      required: [volume_id, snapshot_id, volume, snapshot, held]
      properties:
        volume_id: {$ref: '#/components/schemas/UUID'}
        snapshot_id: {$ref: '#/components/schemas/UUID'}
        volume:
          type: string
          description: The volume's name.
        snapshot:
          type: string
          description: The snapshot's name. It may have been deleted; the store keeps what clones need of it.
        held:
          type: boolean
          description: Whether the volume's gateway keeps the snapshot for the clone. The first gateway of the clone waits for that.
        error:
          type: string
          description: Why the gateway can't hold the snapshot. A clone that no gateway has opened has to be deleted then.
        retired: {$ref: '#/components/schemas/RetiredVolume'}
    RetiredVolume:
      type: object
      description: What is left of a volume that was deleted before its clones. Absent while the volume exists.
      x-go-type-skip-optional-pointer: false
      required: [checkpoint, clones]
      properties:
        checkpoint:
          type: string
          description: The name of its last checkpoint, which says what the clones need.
        clones:
          type: array
          description: The IDs of the clones that are left.
          items: {$ref: '#/components/schemas/UUID'}
    Clone:
      type: object
      required: [volume_id, name, snapshot_id, held]
      properties:
        volume_id: {$ref: '#/components/schemas/UUID'}
        name:
          type: string
          description: The clone's name, or the one that it had, if it was deleted before its own clones.
        snapshot_id: {$ref: '#/components/schemas/UUID'}
        held:
          type: boolean
          description: Whether the volume's gateway keeps the snapshot for it.
    Volume:
      type: object
      required: [volume_id, name, state, size_bytes, stores, log, report, created_at]
      properties:
        spec:
          type: object
          x-go-type: VolumeSpec
          description: The volume's present `VolumeSpec`.
          properties: &answeredSpec
            <<: *volumeSpec
            placement: {type: object, additionalProperties: true, description: As in `PlacementRules`.}
            limits: {$ref: '#/components/schemas/VolumeLimits'}
        volume_id: {$ref: '#/components/schemas/UUID'}
        name: {$ref: '#/components/schemas/ID'}
        state: {x-go-type: VolumeState, anyOf: [{$ref: '#/components/schemas/VolumeState'}, {type: string}]}
        no_locality: {type: boolean, description: No copy follows the volume's gateway to its host.}
        host_risk:
          type: string
          description: Why one failed host would stop the volume, and what prevents that. Absent if its log and its copies would go on; it says nothing of a folder or a bucket.
        independent_copies:
          type: integer
          format: int32
          x-go-type-skip-optional-pointer: false
          description: |
            How many copies count in the weakest part of the volume and its origins: they are complete, available, in different failure domains,
            and on daemons with the volume's labels. Absent for other stores, and for a volume that was never opened.
        wanted_copies: {type: integer, format: int32, description: How many copies the volume shall have on the cluster's own disks.}
        size_bytes: {$ref: '#/components/schemas/VolumeSize'}
        block_size_bytes:
          allOf:
            - $ref: '#/components/schemas/BlockSize'
        stores:
          type: array
          description: One store; two while the volume is being moved from the first to the second.
          items: {$ref: '#/components/schemas/VolumeStore'}
        origins:
          type: array
          description: For a clone on the cluster's own disks. The volumes from which it descends, the nearest first, whose copies it reads.
          items: {$ref: '#/components/schemas/OriginCopies'}
        publication: {$ref: '#/components/schemas/Publication'}
        clients: {$ref: '#/components/schemas/VolumeClients'}
        unreconciled:
          type: boolean
          description: |
            etcd was restored, and the volume has not been compared with its store since. Its name, size, snapshots and clones may be out of
            date, and it can't be deleted or moved. Any open of the volume ends this state, as does `graven volume reconcile`.
        differences:
          type: array
          description: What that comparison has found, until a user settles it.
          items: {$ref: '#/components/schemas/Difference'}
        adopting:
          type: boolean
          description: Its adoption is not finished, so no gateway can serve it. `graven volume adopt` finishes it.
        former_stores:
          type: array
          description: |
            Folders and buckets that the volume has left, or to which a move was cancelled. It can't be moved to them again, because a gateway that
            was
            stopped while it removed the volume's objects there may resume that later.
          items: {$ref: '#/components/schemas/FormerStore'}
        log:
          description: The volume's log. Its writer is the gateway that serves the volume, its owner is the volume's.
          allOf:
            - $ref: '#/components/schemas/Log'
        initial_format:
          type: integer
          format: int32
          description: |
            The format that the volume has at least; `format_version` in the report says what it has now. It is 3 for a
            new volume, and becomes 3 when a stored volume is opened.
          minimum: 0
        report:
          type: object
          nullable: true
          x-go-type: '*VolumeReport'
          description: The last gateway's last report; null if there is none yet.
          anyOf:
            - $ref: '#/components/schemas/VolumeReport'
            - {type: object, nullable: true, enum: [null]}
        snapshot_count:
          type: integer
          format: int32
          description: How many snapshots the volume has; absent if it has none.
          minimum: 0
        unfinished_import: {$ref: '#/components/schemas/UnfinishedImport'}
        cloned_from: {$ref: '#/components/schemas/ClonedFrom'}
        encryption: {$ref: '#/components/schemas/WrappedKeys'}
        plaintext: {x-go-type: Plaintext, anyOf: [{$ref: '#/components/schemas/Plaintext'}, {type: string}]}
        next_master_keys:
          type: array
          description: The master keys of unfinished `rewrap` jobs. The volume may need any of them.
          items: {$ref: '#/components/schemas/MasterKeyName'}
        clone_count:
          type: integer
          format: int32
          description: How many volumes were cloned from this one, and need its objects. Absent if there are none.
          minimum: 0
        clones:
          type: array
          description: These volumes, by name. Only in the answer of `getVolume`.
          items: {$ref: '#/components/schemas/Clone'}
        copies:
          type: array
          description: |
            Its copies on the cluster's own disks; absent if the volume's store is elsewhere. With several parts, these are the copies of the
            part that has the fewest complete, available copies.
          items: {$ref: '#/components/schemas/VolumeCopy'}
        parts:
          type: array
          description: All of its parts; absent unless it has several.
          items: {$ref: '#/components/schemas/VolumePart'}
        hosts:
          type: array
          description: The host that has the volume, and during a live migration the one to which it moves. Absent if there is none.
          items: {$ref: '#/components/schemas/VolumeHost'}
        lost_gateway: {$ref: '#/components/schemas/LostGateway'}
        host:
          type: string
          description: The host of the volume's gateway, also of a lost gateway; absent if there is none.
        severity:
          type: string
          description: The `Severity` of the volume's worst alarm; absent without alarms. Only in a list with `sort`.
        limits: {$ref: '#/components/schemas/VolumeLimits'}
        protection: {$ref: '#/components/schemas/Protection'}
        guest: {$ref: '#/components/schemas/GuestRates'}
        recent_iops:
          type: array
          description: Only in a list with `recent`. Reads and writes a second in up to 20 steps, the oldest first.
          items: {type: number, format: double, minimum: 0}
        created_at: {type: string, format: date-time}
    LostGateway:
      type: object
      description: |
        The volume's last gateway, if it has ended without being stopped, or under its clients, or can't reach the API. Absent
        once another gateway serves the volume, or its host has released it.
      x-go-type-skip-optional-pointer: false
      required: [host]
      properties:
        host: {type: string}
        since:
          type: string
          format: date-time
          x-go-type-skip-optional-pointer: false
          description: Since when the gateway has been lost; absent if that is not known.
        stopped:
          type: boolean
          description: It was stopped while clients were connected.
    HostName:
      type: string
      description: The name of a host, as its gateways and commands give it.
      minLength: 1
      maxLength: 255
      example: h1
    VolumeHost:
      type: object
      description: A host's entry in a volume's list.
      required: [entry_id, host, pinned]
      properties:
        entry_id: {$ref: '#/components/schemas/UUID'}
        host: {$ref: '#/components/schemas/HostName'}
        pinned:
          type: boolean
          description: |
            A command has listed the host, and only a command or a live migration removes it. Else another host that has a client can replace
            it while no gateway has the volume.
        kept:
          type: boolean
          description: |
            Clients may wait there for a gateway, since the last one has ended under them, or the source of their migration was released. Another
            host does not replace it by itself, and commands don't change the disk.
        socket:
          type: string
          description: The path at which its last gateway has served the volume.
        tenure:
          x-go-type-skip-optional-pointer: false
          description: The last tenure that has begun on the host since it was listed. Before that, the holder is the ID of its first entry.
          allOf:
            - $ref: '#/components/schemas/Tenure'
        address: &gatewayAddress
          type: string
          description: IP address and port at which its gateway serves reads to the other host of a live migration.
          maxLength: 128
          example: 10.0.0.1:7100
        key: &gatewayKey
          description: The key by which the other gateway of a live migration recognizes this one.
          allOf:
            - $ref: '#/components/schemas/ClientKey'
    PublishRequest:
      type: object
      additionalProperties: false
      properties:
        shared:
          type: boolean
          description: Whether many clients may write at once. It can change only while the volume has no clients. Absent keeps the volume's setting.
          x-go-type-skip-optional-pointer: false
      example: {shared: false}
    Publication:
      type: object
      description: How a published volume is served.
      x-go-type-skip-optional-pointer: false
      required: [state, since, proxies]
      properties:
        state: {x-go-type: PublicationState, anyOf: [{$ref: '#/components/schemas/PublicationState'}, {type: string}]}
        since: {type: string, format: date-time, description: When the volume was published.}
        daemon_id: {$ref: '#/components/schemas/ID'}
        problem: {type: string, description: Why the volume has no gateway.}
        stays: {type: boolean, description: 'The gateway stays on a daemon that is in maintenance, because no other agent can run it.'}
        proxies:
          type: array
          description: Up to 8 agents to which clients can connect. The agent that runs the gateway comes first.
          items: {$ref: '#/components/schemas/Proxy'}
    PublicationState:
      type: string
      description: While the gateway is `starting`, clients wait.
      enum: [starting, serving, stopping]
      x-enum-varnames: [PublicationStarting, PublicationServing, PublicationStopping]
    Proxy:
      type: object
      description: An agent's address for NBD clients.
      required: [address]
      properties: &proxyMembers
        address: {type: string, maxLength: 300, description: Host and port.}
        tls: {type: boolean, description: Clients need a certificate.}
    ReportedProxy:
      type: object
      description: A Proxy in a request.
      x-go-type: Proxy
      required: [address]
      additionalProperties: false
      properties: *proxyMembers
    VolumeClients:
      type: object
      description: The machines that use a published volume, or are refused.
      x-go-type-skip-optional-pointer: false
      required: [number, shared, items]
      properties:
        number: {type: integer, format: int64, minimum: 0, maximum: 9007199254740991, description: Rises with each change of a state.}
        shared: {type: boolean, description: Many clients may write at once.}
        restored: {type: boolean, description: The list is from before a restore of etcd. Only getVolumeClients says so.}
        dormant:
          type: array
          description: |
            Machines that have given the volume up, but on which a guest may still run that has lost its connection. They may return until
            another client writes, or a command changes the disk. Then they are listed as `replaced`.
          maxItems: 128
          items: {$ref: '#/components/schemas/HostName'}
        items:
          type: array
          description: The clients, by name.
          maxItems: 128
          items: {$ref: '#/components/schemas/VolumeClient'}
    ReportedClients:
      type: object
      description: A VolumeClients in a request.
      x-go-type: VolumeClients
      x-go-type-skip-optional-pointer: false
      required: [number, shared, items]
      additionalProperties: false
      properties:
        number: {type: integer, format: int64, minimum: 0, maximum: 9007199254740991, description: Rises with each change of a state.}
        shared: {type: boolean, description: Many clients may write at once.}
        items:
          type: array
          description: The clients, by name.
          maxItems: 128
          items: {$ref: '#/components/schemas/ReportedClient'}
    VolumeClient:
      type: object
      description: A client has the name in its certificate, or without TLS its IP address. With `graven volume serve` it has its host's name.
      required: [name, state]
      properties:
        name: {$ref: '#/components/schemas/HostName'}
        state: {x-go-type: ClientState, anyOf: [{$ref: '#/components/schemas/ClientState'}, {type: string}]}
        connection: {$ref: '#/components/schemas/ClientConnection'}
        mapping: {$ref: '#/components/schemas/Mapping'}
    HostNQN:
      type: string
      description: The NVMe Qualified Name of a host, which Linux has in /etc/nvme/hostnqn.
      maxLength: 223
      example: nqn.2014-08.org.nvmexpress:uuid:0b7a3c52-6f0e-4c1d-8a43-2f6d9e1b7c55
    MapRequest:
      type: object
      description: Without `host_nqn`, the request returns or confirms a mapping, and never begins one.
      additionalProperties: false
      properties:
        host_nqn: {$ref: '#/components/schemas/HostNQN'}
        key:
          type: string
          description: |
            The host's key for DH-HMAC-CHAP, as `nvme gen-dhchap-key` prints it. By default the mapping gets the key that
            this NQN has for the caller's other volumes, or else a random key.
        no_key: {type: boolean, description: Any machine that names the NQN can use the volume.}
        confirm:
          type: boolean
          description: |
            The mapping has not ended since the backup from which etcd was restored. An `unconfirmed` mapping needs this.
            If it has ended, the writes that its host has queued land on newer data.
      example: {host_nqn: 'nqn.2014-08.org.nvmexpress:uuid:0b7a3c52-6f0e-4c1d-8a43-2f6d9e1b7c55'}
    Mapping:
      type: object
      description: How a host has a volume by NVMe/TCP.
      x-go-type-skip-optional-pointer: false
      required: [host_nqn, subsystem_nqn, authenticates, paths]
      properties:
        host_nqn: {$ref: '#/components/schemas/HostNQN'}
        subsystem_nqn: {type: string, description: Each mapping has a subsystem of its own.}
        authenticates: {type: boolean, description: The host needs a key.}
        key: {type: string, description: That key. Only mapVolume returns it.}
        unconfirmed:
          type: boolean
          description: |
            The mapping is from a backup of etcd, and may have ended since. The host's I/O waits until mapVolume is
            repeated with `confirm`, or until unmapVolume.
        paths:
          type: array
          description: The agents that discovery names now, and all others to which the host is connected.
          items: {$ref: '#/components/schemas/MappingPath'}
    MappingPath:
      type: object
      description: A host's path through one agent.
      required: [daemon_id, address, state]
      properties:
        daemon_id: {$ref: '#/components/schemas/ID'}
        address: {type: string, description: IP address and port.}
        state:
          type: string
          description: |
            `active` carries the host's commands, and `standby` is ready to. `unavailable` has no connection to the gateway.
            `single` is a device of its own, on a host without multipath.
            `disconnected` means that the host has no controller at this agent. Agents report a change within about a second.
    AgentMapping:
      type: object
      description: A mapping, as agents and gateways know it.
      required: [client, mapping_id, host_nqn, block_size_bytes]
      properties: &agentMappingMembers
        client: {$ref: '#/components/schemas/HostName'}
        mapping_id: {$ref: '#/components/schemas/UUID'}
        host_nqn: {$ref: '#/components/schemas/HostNQN'}
        key: {type: string, maxLength: 128, description: For DH-HMAC-CHAP.}
        block_size_bytes: {type: integer, format: int32, minimum: 512, maximum: 4096, description: Of the host's disk.}
        user: {type: string, maxLength: 1024, description: 'The caller that has mapped the volume, unless that was an admin.'}
        since: {type: integer, format: int64, minimum: 0, description: The number of the first list of clients that had it.}
        unconfirmed: {type: boolean, description: As in a Mapping.}
    ReportedMapping:
      type: object
      description: An AgentMapping in a request.
      x-go-type: AgentMapping
      required: [client, mapping_id, host_nqn, block_size_bytes]
      additionalProperties: false
      properties: *agentMappingMembers
    ReportedTarget:
      type: object
      description: An agent's listener for NVMe hosts.
      x-go-type-skip-optional-pointer: false
      required: [address]
      additionalProperties: false
      properties:
        address: {type: string, maxLength: 64, description: IP address and port.}
        paths:
          type: array
          description: The mappings whose hosts are connected.
          maxItems: 2048
          items: {$ref: '#/components/schemas/ReportedPath'}
    ReportedPath:
      type: object
      description: A MappingPath in a request.
      required: [mapping_id, state]
      additionalProperties: false
      properties:
        mapping_id: {$ref: '#/components/schemas/UUID'}
        state: {type: string, maxLength: 16, description: As in a MappingPath.}
    ReportedClient:
      type: object
      description: A VolumeClient in a request.
      x-go-type: VolumeClient
      required: [name, state]
      additionalProperties: false
      properties:
        name: {$ref: '#/components/schemas/HostName'}
        state: {$ref: '#/components/schemas/ClientState'}
        connection: {$ref: '#/components/schemas/ReportedConnection'}
    ClientState:
      type: string
      description: |
        A `writer` uses the disk. A `joining` client is the target of a live migration; with its first write, the source is `replaced`.
        So is any machine whose guest may have cached a disk that has changed since. Replaced and `evicted` clients are refused.
      enum: [writer, joining, replaced, evicted]
      x-enum-varnames: [ClientWriter, ClientJoining, ClientReplaced, ClientEvicted]
    ClientConnection:
      type: object
      description: A client's connection to the disk.
      x-go-type-skip-optional-pointer: false
      required: [address]
      properties:
        address: {type: string, maxLength: 300, description: The client's IP address.}
        since: {type: string, format: date-time, description: When the client connected.}
        contested: {type: boolean, description: Connections with this name keep displacing each other.}
    ReportedConnection:
      type: object
      description: A ClientConnection in a request.
      x-go-type: ClientConnection
      x-go-type-skip-optional-pointer: false
      required: [address]
      additionalProperties: false
      properties:
        address: {type: string, maxLength: 300, description: The client's IP address.}
        contested: {type: boolean, description: Connections with this name keep displacing each other.}
    ClientChange:
      type: object
      x-go-type-skip-optional-pointer: false
      required: [action, client]
      additionalProperties: false
      properties:
        action: {$ref: '#/components/schemas/ClientAction'}
        client: {$ref: '#/components/schemas/HostName'}
      example: {action: evict, client: h2}
    ClientAction:
      type: string
      description: |
        `evict` refuses the client until `admit`. `enter` reserves the volume for it, unless another client has the volume; `takeover` evicts
        that client. `join` makes it the target of a live migration. `release` forgets a client that has stopped. Gateways send `write` for
        the first write of a joining client, and `leave` for a disconnect in order.
      enum: [evict, admit, enter, takeover, join, release, write, leave]
      x-enum-varnames: [ClientEvict, ClientAdmit, ClientEnter, ClientTakeover, ClientJoin, ClientRelease, ClientWrite, ClientLeave]
    HostedGateway:
      type: object
      description: How proxies reach the gateway of a published volume.
      x-go-type-skip-optional-pointer: false
      required: [epoch, address, secret]
      properties: &hostedGatewayMembers
        epoch: {type: integer, format: int64, minimum: 1, maximum: 9007199254740991, description: In which the gateway has opened the log.}
        address: {type: string, maxLength: 300, description: IP address and port.}
        key: {type: string, maxLength: 64, description: The SHA-256 of the gateway's TLS key; absent without TLS.}
        secret: {type: string, maxLength: 64, description: By which the gateway recognizes proxies.}
    ReportedGateway:
      type: object
      description: A HostedGateway in a request.
      x-go-type: HostedGateway
      x-go-type-skip-optional-pointer: false
      required: [epoch, address, secret]
      additionalProperties: false
      properties: *hostedGatewayMembers
    PublicationReport:
      type: object
      description: |
        `gateway` is absent until the log is open. With `clients`, the gateway confirms that list, and names its connections.
        A `change` is made only if the list still has the number `known`. A gateway that starts sends its agent's `etcd_mark`.
      required: [daemon_id, entry_id]
      additionalProperties: false
      properties:
        daemon_id: {$ref: '#/components/schemas/ID'}
        entry_id: {$ref: '#/components/schemas/UUID'}
        ticket: {type: string, maxLength: 64, description: From the last answer. It proves the assignment to a restored etcd.}
        etcd_mark: {$ref: '#/components/schemas/ReportedEtcdMark'}
        gateway: {$ref: '#/components/schemas/ReportedGateway'}
        clients: {$ref: '#/components/schemas/ReportedClients'}
        dormant:
          type: array
          description: The member of that name of `clients`.
          x-go-type-skip-optional-pointer: false
          maxItems: 128
          items: {$ref: '#/components/schemas/HostName'}
        mappings:
          type: array
          description: Of `clients`. A restored etcd may lack them.
          x-go-type-skip-optional-pointer: false
          maxItems: 128
          items: {$ref: '#/components/schemas/ReportedMapping'}
        change: {$ref: '#/components/schemas/ClientChange'}
        refined:
          type: string
          maxLength: 16
          description: Replaces the action of `change`. `suspend` makes the client dormant; `claim` precedes a write that outdates the dormant clients.
        known: {type: integer, format: int64, minimum: 0, maximum: 9007199254740991, description: The number of the newest list of clients that the gateway has.}
        wait: {type: boolean, description: Wait up to 20 seconds for new orders.}
        exited: {type: boolean, description: The gateway's process has ended.}
        error: {type: string, maxLength: 512, description: 'Why the gateway keeps failing on this agent; without `exited`, which replicas it can''t reach.'}
        unreachable: {type: boolean, description: 'The report is from a proxy that has found no way to `gateway`. With `error`, a peer has confirmed that.'}
      example: {daemon_id: d1, entry_id: 7c9e6679-7425-40de-944b-e07fc1f90ae7}
    PublicationOrders:
      type: object
      required: [clients, ticket]
      properties:
        clients: {$ref: '#/components/schemas/VolumeClients'}
        mappings: {type: array, items: {$ref: '#/components/schemas/AgentMapping'}, description: Of `clients`.}
        ticket: {type: string, description: For the next report.}
        stop: {type: boolean, description: The volume is being unpublished.}
    ProxyAnnouncement:
      type: object
      required: [proxy, gateways]
      additionalProperties: false
      properties:
        proxy: {$ref: '#/components/schemas/ReportedProxy'}
        nvme: {$ref: '#/components/schemas/ReportedTarget'}
        gateways: {type: integer, format: int32, minimum: 0, maximum: 1024, description: How many gateways the agent runs at most. 0 moves its gateways to other agents.}
        stores:
          type: array
          description: The folders and buckets that its gateways may use.
          maxItems: 64
          items: {type: string, maxLength: 2048}
        known: {type: string, maxLength: 64, description: A `version` that the agent has. The server waits up to 20 seconds for another version.}
        expiring:
          type: array
          description: The certificates of its clients that expire soon, or have expired.
          maxItems: 32
          items: {$ref: '#/components/schemas/ExpiringClient'}
      example: {proxy: {address: '10.0.0.1:10809', tls: true}, gateways: 64}
    ExpiringClient:
      type: object
      description: The certificate with which a client of a published volume has connected.
      required: [name, expires]
      additionalProperties: false
      properties:
        name: {$ref: '#/components/schemas/HostName'}
        expires: {type: string, format: date-time, description: The end of its validity.}
    ProxyPeer:
      type: object
      description: An agent that accepts NBD clients. A proxy that can't reach a gateway connects through its peers.
      required: [daemon_id, address]
      properties:
        daemon_id: {$ref: '#/components/schemas/ID'}
        address: {type: string, description: Host and port.}
    ProxyRoutes:
      type: object
      required: [version]
      properties:
        version: {type: string, description: Changes with the items and the peers.}
        peers:
          type: array
          description: All proxies; absent if the version is the known one.
          items: {$ref: '#/components/schemas/ProxyPeer'}
        items:
          type: array
          description: All published volumes; absent if the version is the known one.
          items: {$ref: '#/components/schemas/ProxyRoute'}
    ProxyRoute:
      type: object
      description: A published volume, the agent that has to run its gateway, and who may use it.
      required: [volume, volume_id]
      properties:
        volume: {$ref: '#/components/schemas/ID'}
        volume_id: {$ref: '#/components/schemas/UUID'}
        daemon_id: {$ref: '#/components/schemas/ID'}
        entry_id: {$ref: '#/components/schemas/UUID'}
        gateway: {$ref: '#/components/schemas/HostedGateway'}
        owner: {type: string, description: Of the volume.}
        groups: {type: array, items: {type: string}, description: Whose members may use the volume.}
        mappings: {type: array, items: {$ref: '#/components/schemas/AgentMapping'}, description: Of the hosts that have the volume by NVMe.}
        size_bytes: {type: integer, format: int64, description: Of a volume with mappings.}
        portals: {type: array, items: {type: string}, description: The IP addresses and ports that discovery names for its mappings.}
    Tenure:
      type: object
      description: |
        Names a writer that was allowed to change a volume's disk. A gateway refuses its earlier clients if another writer has come between.
      properties:
        holder: {$ref: '#/components/schemas/UUID'}
        epoch:
          type: integer
          format: int64
          description: The epoch in which the writer opened the volume's log.
          minimum: 0
          maximum: 9007199254740991
        restored:
          type: boolean
          description: A restore of etcd has lost the holder; `epoch` is the last epoch that the log's replicas have seen before.
    VolumeHosts:
      type: object
      description: All that the gateways of a volume obey.
      required: [version, generation, hosts, size_bytes]
      properties:
        version:
          type: string
          description: Changes whenever another member changes, except for `rewritten`, `socket` and `tenure`.
        generation:
          type: integer
          format: int64
          description: The cluster generation. Each restore of etcd begins a new one, with empty lists.
          minimum: 0
        hosts:
          type: array
          items: {$ref: '#/components/schemas/VolumeHost'}
        rewritten:
          type: boolean
          description: A command has changed the disk since a gateway last opened the volume. Gateways refuse the clients that they had before.
        tenure:
          x-go-type-skip-optional-pointer: false
          description: The newest tenure; absent if it is not known.
          allOf:
            - $ref: '#/components/schemas/Tenure'
        last_host:
          description: The host whose gateway has opened the volume last.
          allOf:
            - $ref: '#/components/schemas/HostName'
        writer:
          x-go-type-skip-optional-pointer: false
          description: The process that has the lease of the volume's log; absent if none has.
          allOf:
            - $ref: '#/components/schemas/Writer'
        limits: {$ref: '#/components/schemas/VolumeLimits'}
        compress: {type: boolean, x-go-type-skip-optional-pointer: false, description: As in the volume's `spec`.}
        size_bytes: {$ref: '#/components/schemas/VolumeSize'}
    HostAction:
      type: string
      description: |
        `join`: be the second host, to which the guest is about to migrate. `takeover`: be the only one. `enter`: be the only one, unless
        another host uses the volume.
      enum: [join, takeover, enter]
      x-enum-varnames: [HostJoin, HostTakeover, HostEnter]
    ListHostRequest:
      type: object
      required: [action, entry_id, host]
      additionalProperties: false
      properties:
        client_level: {$ref: '#/components/schemas/ClientLevel'}
        action: {$ref: '#/components/schemas/HostAction'}
        entry_id:
          description: A new random ID for the entry. A request that is repeated with it changes nothing.
          allOf:
            - $ref: '#/components/schemas/UUID'
        host: {$ref: '#/components/schemas/HostName'}
        pin:
          type: boolean
          description: Set by commands and managers of virtual machines, which release the entry later.
        wanted:
          type: boolean
          description: With `enter`, says that a client waits on this host. Only then an entry that is not pinned is replaced.
        replaces:
          description: With `enter`, the entry of the gateway's predecessor on the same socket. If that is listed, it gets the new name of its host.
          allOf:
            - $ref: '#/components/schemas/UUID'
      example: {action: join, entry_id: 7b0c1d0e-52a4-4c1b-9d57-3f6f0c2a9e11, host: h2, pin: true}
    AnnounceGatewayRequest:
      type: object
      additionalProperties: false
      properties:
        client_level: {$ref: '#/components/schemas/ClientLevel'}
        address: *gatewayAddress
        key: *gatewayKey
        ending:
          type: boolean
          description: The gateway is stopping while it has clients, which wait for the next gateway on this host.
    RenameVolumeRequest:
      type: object
      required: [name]
      additionalProperties: false
      properties:
        name: {$ref: '#/components/schemas/ID'}
    VolumeCopyState:
      type: string
      description: |
        `ok`: the daemon is up and its disk works. `draining`: the disk works, but the copy will be moved, because the daemon is drained or its disk
        is nearly full. `down`: the daemon has no lease. `failed`:
        its disk does not work at present. `lost`: the daemon was deleted, or has another disk now.
      enum: [ok, draining, down, failed, lost]
      x-enum-varnames: [CopyOK, CopyDraining, CopyDown, CopyFailed, CopyLost]
    OriginCopies:
      type: object
      description: A volume from which a clone descends, and the copies of its weakest part.
      required: [volume_id, volume, copies]
      properties:
        volume_id: {$ref: '#/components/schemas/UUID'}
        volume:
          type: string
          description: Its name.
        retired:
          type: boolean
          description: It was deleted, and its copies are kept for its clones.
        copies:
          type: array
          items: {$ref: '#/components/schemas/VolumeCopy'}
    VolumeCopy:
      type: object
      description: A copy of a volume's objects on a daemon's disk.
      required: [copy_id, volume_id, daemon_id, disk_id, complete, state]
      properties:
        copy_id: {$ref: '#/components/schemas/UUID'}
        volume_id: {$ref: '#/components/schemas/UUID'}
        daemon_id: {$ref: '#/components/schemas/ID'}
        disk_id: {$ref: '#/components/schemas/UUID'}
        disk_number: {$ref: '#/components/schemas/DiskNumber'}
        complete:
          type: boolean
          description: Whether it has got everything that the volume needs. `damaged` and `missing` count what it has lost since.
        retired:
          type: boolean
          description: Its volume was deleted, and has no gateway any more. The gateways of its clones may replace it.
        state: {x-go-type: VolumeCopyState, anyOf: [{$ref: '#/components/schemas/VolumeCopyState'}, {type: string}]}
        counts:
          type: boolean
          x-go-type-skip-optional-pointer: false
          description: |
            Whether the copy counts towards `wanted_copies`: it is complete and available, lacks no object, and is not misplaced.
        misplaced:
          type: string
          description: Why the copy does not count, if it shares its failure domain with another copy, or its daemon lacks a label that the volume requires.
          example: shares the rack a with the copy on a1
        away_seconds:
          type: number
          format: double
          description: For how long the daemon has been down, or its disk has failed; absent while both work.
          minimum: 0
        postponed:
          type: boolean
          description: The copy is not rebuilt elsewhere, however long it is unavailable, because its daemon is in maintenance and the other copies work.
        bytes:
          type: integer
          format: int64
          description: What the copy takes, as the daemon has last reported.
          minimum: 0
        damaged:
          type: integer
          format: int32
          description: How many of its objects are damaged.
          minimum: 0
        missing: *missingObjects
        address: *storeAddress
        dir: *storeDir
    ChangeCopiesRequest:
      type: object
      description: Without a change, only the list and the grant are wanted.
      additionalProperties: false
      properties:
        writer_id:
          description: The writer of the volume's log, with its epoch and nonce; required for a change, unless the volume was deleted.
          allOf:
            - $ref: '#/components/schemas/WriterID'
        epoch: {$ref: '#/components/schemas/Epoch'}
        nonce: {$ref: '#/components/schemas/Nonce'}
        client_key: {$ref: '#/components/schemas/ClientKey'}
        number:
          type: integer
          format: int64
          description: The number of the list that the change is for.
          minimum: 0
        client_level: {$ref: '#/components/schemas/ClientLevel'}
        incomplete:
          type: array
          description: |
            Copies to register as incomplete. Each such change gives the list a new number, even if the copies are already incomplete, so that a
            delayed request to register a copy as complete can't take effect.
          maxItems: 5
          items: {$ref: '#/components/schemas/UUID'}
        complete:
          type: array
          description: Copies that lack nothing.
          maxItems: 5
          items: {$ref: '#/components/schemas/UUID'}
        remove:
          type: array
          description: Copies that are no longer needed. The last complete one is never removed.
          maxItems: 5
          items: {$ref: '#/components/schemas/UUID'}
        adopt:
          type: array
          description: |
            Copies that the volume's log names, and that are not in the list, since etcd was restored to an earlier state. Those that a daemon
            has reported are added as incomplete.
          maxItems: 5
          items: {$ref: '#/components/schemas/UUID'}
        unlisted:
          type: boolean
          description: If the cluster does not know the volume's ID, an admin gets the copies that daemons have reported, and a grant to read them.
        add:
          type: boolean
          description: Another copy is wanted, on a host that has none. It is incomplete.
        part:
          description: The further part to which `number` and the changes apply; absent for the first part.
          allOf:
            - $ref: '#/components/schemas/PartID'
        create:
          type: boolean
          description: Places `part` as a new, pending part, or answers with `no_disk`. It replaces any other pending part.
        full_disks:
          type: array
          description: Disks that the new part must avoid. The gateway knows that they are full before their daemons report it.
          maxItems: 1280
          items: {$ref: '#/components/schemas/UUID'}
        abandon:
          type: boolean
          description: Gives `part` up, with its objects, because none of its copies can be read.
        parts:
          type: array
          description: The further parts that the gateway knows. Those that a restored etcd lacks are added.
          maxItems: 255
          items: {$ref: '#/components/schemas/PartID'}
        discover:
          type: boolean
          description: For a recovery. Adds the parts that daemons have reported, and that have no complete copy.
    PartID:
      type: string
      description: Names a further part of a volume. The IDs of the part's copies begin with it.
      pattern: '^[0-9a-f]{8}$'
    VolumePart:
      type: object
      description: A share of a volume's objects, with copies of its own. The first part has no ID, and holds the volume's map.
      required: [copies]
      properties:
        part_id: {$ref: '#/components/schemas/PartID'}
        copies:
          type: array
          items: {$ref: '#/components/schemas/VolumeCopy'}
    GrantedPart:
      type: object
      description: A further part of a volume or of an origin, with the grant to use its copies.
      required: [volume_id, part_id, number, copies, grant]
      properties:
        volume_id: {$ref: '#/components/schemas/UUID'}
        part_id: {$ref: '#/components/schemas/PartID'}
        number: {type: integer, format: int64, minimum: 0, description: Each change of the part gives it another number.}
        pending: {type: boolean, description: 'The part has never had a complete copy, so it has no objects.'}
        copies:
          type: array
          items: {$ref: '#/components/schemas/VolumeCopy'}
        grant: {type: string, description: Empty if the part has no copies.}
    CopySet:
      type: object
      required: [number, min_copies, copies, grant]
      properties:
        number:
          type: integer
          format: int64
          description: Each change of the list gives it another one.
          minimum: 0
        wanted_copies: {type: integer, format: int32, description: How many copies the volume shall have on the cluster's own disks.}
        min_copies:
          type: integer
          format: int32
          description: How many copies must have a write before the log drops it, even while no other host has room.
          minimum: 1
        copies:
          type: array
          items: {$ref: '#/components/schemas/VolumeCopy'}
        origins:
          type: array
          description: Copies of the volumes from which this one was cloned. The grant allows to read only what the cloned snapshots need.
          items: {$ref: '#/components/schemas/VolumeCopy'}
        parts:
          type: array
          description: |
            The further parts of the volume and of its origins; the other members describe the first parts. A volume's parts are all
            listed if its first part has a complete copy.
          items: {$ref: '#/components/schemas/GrantedPart'}
        part_bytes: {type: integer, format: int64, minimum: 0, description: 'The size to which a part grows, if the server was told one.'}
        no_disk:
          type: string
          description: Why no copy was added although one is wanted.
        retired:
          description: Only for a deleted volume. Clones that are being deleted are left out.
          allOf:
            - $ref: '#/components/schemas/RetiredVolume'
        grant:
          type: string
          description: JSON Web Token, signed with Ed25519, that the client presents to the daemons.
    VolumeReport:
      type: object
      required: [at, used_bytes, stored_bytes, unstored_bytes]
      properties:
        at: {type: string, format: date-time}
        used_bytes: &used
          type: integer
          format: int64
          description: How much of the disk holds data. Until the next checkpoint, blocks that were overwritten may count twice.
          minimum: 0
        stored_bytes: &stored
          type: integer
          format: int64
          description: What the volume's objects take in the store. A gateway reports 0 while it still counts them; the server then keeps the former figures.
          minimum: 0
        freeing_bytes: &freeing
          type: integer
          format: int64
          description: The part of `stored_bytes` that the disk no longer needs and that is about to be deleted, as far as is known.
          minimum: 0
        garbage_bytes: &garbage
          type: integer
          format: int64
          description: The part of `stored_bytes` that is deleted if a store disk of the volume is more than 70% full; an estimate.
          minimum: 0
        compression: {$ref: '#/components/schemas/Compression'}
        unstored_bytes: &unstored
          type: integer
          format: int64
          description: The part of the log that the store does not have yet.
          minimum: 0
        unstored_since:
          type: string
          format: date-time
          nullable: true
          x-go-type-skip-optional-pointer: false
          description: When the oldest write that the store does not have yet was acknowledged; null if it has everything.
        store_error: &storeError
          type: string
          description: Why the gateway can't write to the store at present; absent if it can.
          maxLength: 512
        damage: &damage
          type: string
          description: |
            What is damaged or missing in the store; absent if nothing was found. Either the first such object, whose blocks can't
            be read, or why the volume can't be opened.
          maxLength: 512
        checkpoint: &checkpoint
          type: string
          description: |
            Names the newest checkpoint in the store. If the volume's log is lost, the disk is recovered from this checkpoint, so the gateway deletes
            no object that the checkpoint needs until a newer checkpoint is registered.
          maxLength: 64
          pattern: ^[0-9a-f-]*$
        last_segment: &lastSegment
          type: string
          description: |
            Names the newest segment in the store; its number is 0 before the first. With the checkpoint, it tells daemons what a complete copy must have.
          maxLength: 64
          pattern: ^[0-9a-f-]*$
        format_version: &formatVersion
          type: integer
          format: int32
          description: |
            The format of the volume in its store. Each open gives a volume format 3.
          minimum: 0
        uncopied_bytes: &uncopied
          type: integer
          format: int64
          description: |
            While the volume is being moved: what its new store still lacks. Otherwise, with the store `cluster://`: what the copy that is being
            filled still lacks. 0 if nothing is being copied, or while the gateway finds out what is missing.
          minimum: 0
        uncopied_seconds: &uncopiedTime
          type: integer
          format: int64
          description: How long the gateway will need for `uncopied_bytes`; 0 while that is not known.
          minimum: 0
        copy_error: &copyError
          type: string
          description: Why the move of the volume, or the filling of a copy, is stalled; absent if it is making progress. The gateway retries.
          maxLength: 512
        waits_for: &waitsFor
          type: string
          description: The reason why writes have been waiting for several seconds; absent if writes are not waiting.
          maxLength: 512
        writes_fail: &writesFail
          type: boolean
          description: The store and the log are full, so that writes fail.
        waiting_since:
          type: string
          format: date-time
          x-go-type-skip-optional-pointer: false
          description: Since when writes wait or fail; absent if they don't.
    Compression:
      type: object
      description: |
        How much of a volume and its snapshots is compressed; absent if nothing is, or will be. The ratio is
        (`stored_bytes` + `saved_bytes`) / `stored_bytes`.
      properties: &compression
        enabled: {type: boolean, description: The gateway compresses cold data.}
        examined: {type: boolean, description: 'Some data is compressed, or was found not to compress.'}
        saved_bytes: {type: integer, format: int64, minimum: 0, description: How much more the objects would take without compression.}
        waiting_bytes: {type: integer, format: int64, minimum: 0, description: 'Data that remains to be compressed, or to be expanded.'}
        held_bytes: {type: integer, format: int64, minimum: 0, description: 'Data that stays as it is, because it is not newer than a snapshot with clones.'}
        shared_bytes: {type: integer, format: int64, minimum: 0, description: 'Data that stays as it is, because it belongs to the origin of this clone.'}
        stuck_bytes: {type: integer, format: int64, minimum: 0, description: 'Data that could not be converted at the last attempt, for example because it is damaged.'}
    ReportedCompression:
      type: object
      x-go-type: Compression
      description: A `Compression` in a request, which takes no other members.
      additionalProperties: false
      properties: *compression
    ReportVolumeRequest:
      type: object
      required: [writer_id, epoch, nonce, used_bytes, stored_bytes, unstored_bytes]
      additionalProperties: false
      properties:
        writer_id: {$ref: '#/components/schemas/WriterID'}
        epoch: {$ref: '#/components/schemas/Epoch'}
        nonce: {$ref: '#/components/schemas/Nonce'}
        used_bytes: *used
        stored_bytes: *stored
        freeing_bytes: *freeing
        garbage_bytes: *garbage
        compression: {$ref: '#/components/schemas/ReportedCompression'}
        unstored_bytes: *unstored
        unstored_seconds:
          type: integer
          format: int64
          description: How long ago the oldest write that the store does not have yet was acknowledged; 0 if it has everything.
          minimum: 0
          maximum: 4294967295
        store_error: *storeError
        damage: *damage
        checkpoint: *checkpoint
        last_segment: *lastSegment
        format_version: *formatVersion
        uncopied_bytes: *uncopied
        uncopied_seconds: *uncopiedTime
        copy_error: *copyError
        waits_for: *waitsFor
        writes_fail: *writesFail
        waiting_seconds:
          type: integer
          format: int64
          description: For how long writes have been waiting or failing; 0 if they don't.
          minimum: 0
          maximum: 4294967295
    MasterKeyName:
      type: string
      description: The name of a file in the API servers' folder without `.key`, or `transit:` and the name of a key in OpenBao or Vault.
      pattern: '^(transit:)?[A-Za-z0-9][A-Za-z0-9._-]{0,62}$'
      maxLength: 71
      example: default
    WrappedKeys:
      type: object
      description: The data keys of a volume, encrypted with a master key.
      x-go-type-skip-optional-pointer: false
      required: [master_key, sealed, digest]
      properties:
        master_key: {$ref: '#/components/schemas/MasterKeyName'}
        sealed: {type: string, maxLength: 32768, description: The ciphertext.}
        digest: {type: string, maxLength: 64, description: The SHA-256 of the data keys.}
    DataKeys:
      type: object
      required: [data_keys]
      properties:
        data_keys: {type: string, format: byte, description: 'Keys of 64 bytes: those of the origins, and then the own key.'}
    UnwrapVolumeKeysRequest:
      type: object
      required: [keys]
      additionalProperties: false
      properties:
        keys: {$ref: '#/components/schemas/WrappedKeys'}
    RecordVolumeKeysRequest:
      type: object
      required: [writer_id, epoch, nonce, keys]
      additionalProperties: false
      properties:
        writer_id: {$ref: '#/components/schemas/WriterID'}
        epoch: {$ref: '#/components/schemas/Epoch'}
        nonce: {$ref: '#/components/schemas/Nonce'}
        keys: {$ref: '#/components/schemas/WrappedKeys'}
        plaintext: {$ref: '#/components/schemas/Plaintext'}
    Plaintext:
      type: string
      description: |
        Whether an encrypted volume or its snapshots have blocks of a plain origin, which a `flatten` encrypts. It is `unknown` for an
        adopted volume, and for one whose stored record lacks the fact, until the volume is opened. Absent for a plain volume.
      enum: [none, some, unknown]
      x-enum-varnames: [PlaintextNone, PlaintextSome, PlaintextUnknown]
    RewrapVolumeKeysRequest:
      type: object
      required: [writer_id, epoch, nonce, keys, master_key]
      additionalProperties: false
      properties:
        writer_id: {$ref: '#/components/schemas/WriterID'}
        epoch: {$ref: '#/components/schemas/Epoch'}
        nonce: {$ref: '#/components/schemas/Nonce'}
        keys: {$ref: '#/components/schemas/WrappedKeys'}
        master_key: {$ref: '#/components/schemas/MasterKeyName'}
    MasterKey:
      type: object
      required: [name, volumes]
      properties:
        name: {$ref: '#/components/schemas/MasterKeyName'}
        volumes: {type: array, items: {type: string}, description: The names of the volumes that need the key.}
        partly_plain_volumes: {type: array, items: {type: string}, description: Those of them whose `plaintext` is `some`.}
        unexamined_volumes: {type: array, items: {type: string}, description: Those of them whose `plaintext` is `unknown`.}
        error: {type: string, description: Why this server can't use the key; absent if it can.}
    MasterKeyList:
      type: object
      required: [items, default_master_key]
      properties:
        items: {type: array, items: {$ref: '#/components/schemas/MasterKey'}}
        default_master_key: {$ref: '#/components/schemas/MasterKeyName'}
        encrypts: {type: boolean, description: New volumes are encrypted unless the request says otherwise.}
        unreconciled: {type: boolean, description: 'etcd was restored, so some volumes may need other keys than the list says.'}
    VolumeArrivedRequest:
      type: object
      required: [writer_id, epoch, nonce, store_id]
      additionalProperties: false
      properties:
        writer_id: {$ref: '#/components/schemas/WriterID'}
        epoch: {$ref: '#/components/schemas/Epoch'}
        nonce: {$ref: '#/components/schemas/Nonce'}
        store_id:
          description: The ID of the last one of `stores`, or, with `emptied`, of a former one.
          allOf:
            - $ref: '#/components/schemas/UUID'
        emptied:
          type: boolean
          description: The store has nothing of the volume any more.
    Space:
      type: object
      description: The store disks that work, and the volumes on them. `rebuild` is for degraded volumes, and `balance` for all other moves of copies.
      required: [size_bytes, used_bytes, free_bytes, stored_bytes, usable_bytes, copies, promised_bytes, host_loss, rebuild, balance]
      properties:
        size_bytes: {type: integer, format: int64, description: "The raw size of the disks."}
        used_bytes: {type: integer, format: int64, description: "What all copies take."}
        free_bytes: {type: integer, format: int64, description: "The raw free space."}
        stored_bytes: {type: integer, format: int64, description: "What one copy of each volume takes."}
        usable_bytes: {type: integer, format: int64, description: "How much more the volumes can store, without the disks' reserves."}
        copies: {type: integer, description: "The number of copies on different hosts that `usable_bytes` assumes."}
        promised_bytes: {type: integer, format: int64, description: "The sum of the volumes' sizes."}
        saved_bytes: {type: integer, format: int64, description: "How much more `stored_bytes` would be without compression."}
        nearly_full_percent: {type: integer, description: "The fill above which a disk is nearly full."}
        max_fill_percent: {type: integer, description: "The fill at which rebuilds, moves and jobs stop writing to a disk."}
        host_loss: {$ref: '#/components/schemas/HostLoss'}
        rebuild: {$ref: '#/components/schemas/Backlog'}
        balance: {$ref: '#/components/schemas/Backlog'}
    HostLoss:
      type: object
      description: Whether the other hosts could take the copies of any one host. They could if both counts are 0.
      required: [no_domain_count, no_room_count, no_room_bytes]
      properties:
        host: {type: string, description: "The largest host whose copies would find no room, or else no failure domain; otherwise the largest host. Absent if no host has a store disk."}
        no_domain_count: {type: integer, description: "Copies for which no other failure domain has a suitable disk."}
        no_room_count: {type: integer, description: "Other copies that may find no room below `max_fill_percent`."}
        no_room_bytes: {type: integer, format: int64, description: "The size of these other copies."}
    Backlog:
      type: object
      description: Data that has to be copied between store disks.
      required: [volume_count, bytes]
      properties:
        volume_count: {type: integer, description: "The volumes that need another copy now."}
        bytes: {type: integer, format: int64, description: "An estimate of what remains to be copied."}
        seconds_left: {type: integer, format: int64, description: "The time for that at the present rate; absent while the rate is not known."}
    ClientLevel:
      type: integer
      format: int32
      description: Graven's agents, gateways and commands send 3. A Go client that sends less counts as one from before 0.12.0, and is refused (400). To list a host, it may leave the level out.
      minimum: 0
    CopyCount:
      type: integer
      format: int32
      description: |
        How many copies a volume with the store `cluster://` has, each in another failure domain. By default, a clone has as many as its
        origin, and another volume has the `default_copies` of the list of volumes.
      minimum: 2
      maximum: 3
    SetCopyPolicyRequest:
      type: object
      description: An absent member keeps its value.
      additionalProperties: false
      properties:
        locality:
          type: boolean
          x-go-type-skip-optional-pointer: false
          description: Whether a copy moves to the host on which the volume has been served for an hour. It is on for a new volume.
        copies: {$ref: '#/components/schemas/CopyCount'}
      example: {copies: 3}
    MoveCopyRequest:
      type: object
      required: [from]
      additionalProperties: false
      properties:
        from:
          description: The ID of the copy, its daemon, or its disk.
          allOf:
            - $ref: '#/components/schemas/DiskRef'
        to:
          description: The daemon or the disk that gets the copy. By default, the server chooses it.
          allOf:
            - $ref: '#/components/schemas/DiskRef'
      example: {from: d2, to: d4}
    ReconcileVolumeRequest:
      type: object
      additionalProperties: false
      properties:
        copies: {$ref: '#/components/schemas/CopyCount'}
        moved:
          type: boolean
          description: The volume's log names another store than its record. The other members are ignored, and the volume stays `unreconciled`.
        name:
          description: The name in the volume's description. Without it, the block size, the owners, `is_clone` and `deleted` are ignored.
          allOf:
            - $ref: '#/components/schemas/ID'
        block_size_bytes: {$ref: '#/components/schemas/BlockSize'}
        owner: {type: string, maxLength: 128}
        groups:
          type: array
          maxItems: 32
          items: {type: string, minLength: 1, maxLength: 128}
        is_clone: {type: boolean, description: The description names an origin.}
        deleted: {type: boolean, description: The description says that the volume was deleted before its clones.}
        holds:
          type: array
          description: The clones for which the volume's newest checkpoint keeps snapshots.
          items: {$ref: '#/components/schemas/CloneHold'}
        checkpoint:
          type: string
          pattern: '^[0-9a-f]{16}-[0-9a-f]{16}-[0-9a-f]{16}$'
          description: The newest checkpoint in the store, from a client that has not opened the volume.
      example: {name: db, block_size_bytes: 512}
    CloneHold:
      type: object
      required: [clone_id, snapshot_id, snapshot]
      additionalProperties: false
      properties:
        clone_id: {$ref: '#/components/schemas/UUID'}
        snapshot_id: {$ref: '#/components/schemas/UUID'}
        snapshot: {type: string, maxLength: 63, description: The snapshot's name.}
        origin_id:
          description: Only from an admin who adopts the volume. The snapshot belongs to this deleted origin, and not to the volume.
          allOf:
            - $ref: '#/components/schemas/UUID'
    DifferenceKind:
      type: string
      enum: [name, deleted, store, block-size, owner, flattened, clone]
      x-enum-varnames: [DifferenceName, DifferenceDeleted, DifferenceStore, DifferenceBlockSize, DifferenceOwner, DifferenceFlattened, DifferenceClone]
    Difference:
      type: object
      description: A fact in which a volume's store contradicts the records of a restored etcd.
      required: [kind, detail]
      properties:
        kind: {x-go-type: DifferenceKind, anyOf: [{$ref: '#/components/schemas/DifferenceKind'}, {type: string}]}
        stored: {type: string, description: "The store's name, block size or owners of the volume, or the ID of the unknown clone."}
        detail: {type: string, description: "The difference and its remedy, for users."}
    VolumeFlattenedRequest:
      type: object
      required: [writer_id, epoch, nonce, checkpoint]
      additionalProperties: false
      properties:
        writer_id: {$ref: '#/components/schemas/WriterID'}
        epoch: {$ref: '#/components/schemas/Epoch'}
        nonce: {$ref: '#/components/schemas/Nonce'}
        checkpoint:
          type: string
          pattern: '^[0-9a-f]{16}-[0-9a-f]{16}-[0-9a-f]{16}$'
          description: The name of a checkpoint that shares no objects. This checkpoint or a newer one must be registered.
        emptied_origin:
          description: The `empty_origin` of the last answer, whose objects have been removed.
          allOf:
            - $ref: '#/components/schemas/UUID'
    VolumeFlattenedAnswer:
      type: object
      properties:
        empty_origin:
          description: A deleted origin whose objects nothing needs any more. Absent when the volume is no longer a clone.
          allOf:
            - $ref: '#/components/schemas/UUID'
    RollbackVolumeRequest:
      type: object
      required: [snapshot]
      additionalProperties: false
      example: {snapshot: monday}
      properties:
        snapshot: {$ref: '#/components/schemas/SnapshotName'}
    UpdateVolumeRequest:
      type: object
      description: An absent member keeps its value. `name` and `block_size_bytes` need an idle volume.
      additionalProperties: false
      example: {size_bytes: 21474836480, limits: {iops: 2000}}
      properties:
        name: {$ref: '#/components/schemas/ID'}
        block_size_bytes: {$ref: '#/components/schemas/BlockSize'}
        copies: {$ref: '#/components/schemas/CopyCount'}
        locality: {type: boolean, x-go-type-skip-optional-pointer: false, description: As in `SetCopyPolicyRequest`.}
        compress: {type: boolean, x-go-type-skip-optional-pointer: false, description: 'As in `VolumeSpec`. With false, compressed data is expanded in the background.'}
        replicas: {type: integer, format: int32, minimum: 1, maximum: 7, description: 'This and the next three members start a job `reconfigure`, and exclude all others.'}
        ack_quorum: {type: integer, format: int32, minimum: 1, maximum: 7, description: 'With `replicas`, the default is a majority.'}
        log_capacity_bytes: {type: integer, format: int64, minimum: 67108864, maximum: 1099511627776, multipleOf: 4096}
        placement:
          description: Replaces all rules.
          x-go-type-skip-optional-pointer: false
          allOf:
            - $ref: '#/components/schemas/PlacementRules'
        limits:
          type: object
          description: As in `VolumeLimits`. An absent member keeps its value, and null removes it.
          x-go-type: map[string]any
          additionalProperties: false
          properties:
            iops: {type: integer, format: int64, nullable: true, minimum: 1, maximum: 100000000}
            bytes_per_second: {type: integer, format: int64, nullable: true, minimum: 65536, maximum: 1099511627776}
            burst_seconds: {type: number, format: double, nullable: true, minimum: 0.1, maximum: 3600}
            locked: {type: boolean, nullable: true}
        policies:
          type: array
          description: As in `SetProtectionRequest`.
          x-go-type-skip-optional-pointer: false
          maxItems: 8
          items: {$ref: '#/components/schemas/PolicyName'}
        together: {type: string, maxLength: 63, x-go-type-skip-optional-pointer: false, description: As in `SetProtectionRequest`.}
        claim: {type: string, maxLength: 340, x-go-type-skip-optional-pointer: false, description: As in `SetProtectionRequest`.}
        owner: {type: string, minLength: 1, maxLength: 128, description: As in `SetLogOwnerRequest`.}
        groups:
          type: array
          description: As in `SetLogOwnerRequest`.
          x-go-type-skip-optional-pointer: false
          maxItems: 32
          items: {type: string, minLength: 1, maxLength: 128}
        options:
          description: An option for placement keeps the volume's other rules.
          allOf:
            - $ref: '#/components/schemas/OptionTexts'
        size_bytes:
          description: At least the present size.
          allOf:
            - $ref: '#/components/schemas/VolumeSize'
    ResizeVolumeRequest:
      type: object
      description: Either `size_bytes` or `block_size_bytes`.
      additionalProperties: false
      properties:
        shrink:
          type: boolean
          description: Cut the disk off at `size_bytes`. What lies beyond is lost, except in snapshots.
        size_bytes: {$ref: '#/components/schemas/VolumeSize'}
        block_size_bytes: {$ref: '#/components/schemas/BlockSize'}
        reconnect:
          type: boolean
          description: |
            The gateway then ends its connections to the disk, except those of the kernel. QEMU with `reconnect-delay` connects again with its
            next request, and learns the size.
    SnapshotName:
      type: string
      description: Name of a snapshot, unique in its volume. It must not be a UUID, because snapshot IDs are UUIDs.
      pattern: '^[A-Za-z0-9][A-Za-z0-9._:+-]{0,62}$'
      example: monday
    Snapshot:
      type: object
      description: What a volume's disk was at one moment.
      required: [snapshot_id, name, created_at, size_bytes, alone_bytes]
      properties:
        snapshot_id: {$ref: '#/components/schemas/UUID'}
        name: {$ref: '#/components/schemas/SnapshotName'}
        created_at: {type: string, format: date-time}
        size_bytes: {$ref: '#/components/schemas/VolumeSize'}
        frozen: {type: boolean, description: A policy has frozen the guest for this snapshot.}
        alone_bytes: &alone
          type: integer
          format: int64
          description: The space that only this snapshot holds, and that its deletion would free. Objects that a clone may need don't count.
          minimum: 0
    SnapshotList:
      type: object
      required: [items]
      properties:
        items:
          type: array
          items: {$ref: '#/components/schemas/Snapshot'}
    CreateSnapshotRequest:
      type: object
      required: [name]
      additionalProperties: false
      properties:
        name: {$ref: '#/components/schemas/SnapshotName'}
        group: {$ref: '#/components/schemas/SnapshotGroupStep'}
    SnapshotGroupStep:
      type: object
      x-go-type-skip-optional-pointer: false
      description: |
        A step towards snapshots of several volumes that are crash-consistent together. Send `pause` for each volume. When all have
        answered, send `take` for each. If any request fails, send `abort` for each. A step can be repeated.
      required: [step, snapshot_id]
      additionalProperties: false
      properties:
        step:
          description: |
            `pause` makes writes wait, for at most 5 seconds. `take` takes the snapshot and ends the pause; it fails if the pause has
            ended already. `abort` ends the pause, and deletes the snapshot if it exists. Policies also send `freeze` before
            these steps, and `thaw` after them.
          allOf:
            - $ref: '#/components/schemas/SnapshotTaskKind'
        snapshot_id:
          description: The snapshot's ID. Choose a new random ID for each volume and each attempt.
          allOf:
            - $ref: '#/components/schemas/UUID'
        epoch: {type: integer, format: int64, minimum: 0, description: 'For `pause`, the epoch of the log of the volume. A gateway with another epoch refuses.'}
    ReportedSnapshot:
      type: object
      description: A snapshot as the gateway knows it.
      required: [snapshot_id, name, age_seconds, size_bytes, alone_bytes]
      additionalProperties: false
      properties:
        snapshot_id: {$ref: '#/components/schemas/UUID'}
        name: {$ref: '#/components/schemas/SnapshotName'}
        age_seconds:
          type: integer
          format: int64
          description: How long ago the snapshot was taken. If the snapshot is already registered, the server keeps the registered time.
          minimum: 0
          maximum: 4294967295
        size_bytes: {$ref: '#/components/schemas/VolumeSize'}
        alone_bytes: *alone
    NextSnapshotTaskRequest:
      type: object
      required: [writer_id, epoch, nonce]
      additionalProperties: false
      properties:
        writer_id: {$ref: '#/components/schemas/WriterID'}
        epoch: {$ref: '#/components/schemas/Epoch'}
        nonce: {$ref: '#/components/schemas/Nonce'}
        wait_seconds:
          type: integer
          format: int32
          description: How long to wait for a task if there is none; 0 to get the answer at once.
          minimum: 0
          maximum: 30
        snapshots:
          type: array
          x-go-type-skip-optional-pointer: false
          description: All snapshots of the volume, the oldest first; absent if they are as last reported.
          maxItems: 1024
          items: {$ref: '#/components/schemas/ReportedSnapshot'}
        size_bytes:
          description: Size of the disk; counts only with `snapshots`.
          allOf:
            - $ref: '#/components/schemas/VolumeSize'
        deleting:
          type: array
          x-go-type-skip-optional-pointer: false
          description: |
            The snapshots that the gateway is about to delete; counts only with `snapshots`. They get no further clones, and the `hold` tasks of
            their clones are handed out first. Carry these out before the deletion.
          maxItems: 1024
          items: {$ref: '#/components/schemas/UUID'}
        list_number:
          type: integer
          format: int64
          description: |
            Counts the different lists and sizes that this gateway has reported. Those with a lower number than the recorded one were
            delayed on their way, and are ignored.
          minimum: 0
        rolled_back_to:
          type: string
          description: Name of the snapshot to which the disk was rolled back just now; for the journal.
          maxLength: 63
        no_releases:
          type: boolean
          description: Hand out no task of the kind `release`. The last one has failed, and others should not wait for it.
        result:
          x-go-type-skip-optional-pointer: false
          description: The result of the gateway's previous task; absent if it got none.
          allOf:
            - $ref: '#/components/schemas/SnapshotTaskResult'
    SnapshotTaskResult:
      type: object
      description: The result of the gateway's previous task.
      required: [task_id]
      additionalProperties: false
      properties:
        task_id: {$ref: '#/components/schemas/UUID'}
        kind:
          description: The task's kind. A clone's tasks `hold` and `release` have the same ID.
          x-go-type: SnapshotTaskKind
          anyOf: [{$ref: '#/components/schemas/SnapshotTaskKind'}, {type: string}]
        name_taken:
          type: boolean
          description: Another snapshot has the name.
        error:
          type: string
          description: Why the gateway could not carry out the task; absent if it did.
          maxLength: 512
    SnapshotTaskKind:
      type: string
      description: |
        `create` and `delete` a snapshot, `resize` the disk, `move` the volume as its registered `stores` say; `hold` a snapshot for a clone, of which
        `task_id` is the volume ID, and
        `release` it when the clone is deleted. Before the gateway reports that it holds a snapshot, it reports the checkpoint that says so.
        `freeze`, `pause`, `take`, `abort` and `thaw` are the steps of `SnapshotGroupStep`.
      enum: [create, delete, resize, move, hold, release, pause, take, abort, freeze, thaw]
      x-enum-varnames: [SnapshotTaskCreate, SnapshotTaskDelete, SnapshotTaskResize, SnapshotTaskMove, SnapshotTaskHold, SnapshotTaskRelease, SnapshotTaskPause, SnapshotTaskTake, SnapshotTaskAbort, SnapshotTaskFreeze, SnapshotTaskThaw]
    SnapshotTask:
      type: object
      description: What a client wants the gateway to do.
      required: [task_id, kind]
      properties:
        task_id: {$ref: '#/components/schemas/UUID'}
        kind: {x-go-type: SnapshotTaskKind, anyOf: [{$ref: '#/components/schemas/SnapshotTaskKind'}, {type: string}]}
        snapshot_id: {$ref: '#/components/schemas/UUID'}
        name: {$ref: '#/components/schemas/SnapshotName'}
        size_bytes:
          description: The new size of the disk; only for `resize`.
          allOf:
            - $ref: '#/components/schemas/VolumeSize'
        reconnect:
          type: boolean
          description: With `resize`, the gateway then ends its connections to the disk, except those of the kernel.
        epoch: {type: integer, format: int64, description: 'With `pause`, the epoch of the only gateway that may pause.'}
    NextSnapshotTask:
      type: object
      properties:
        reconcile:
          type: boolean
          description: etcd was restored. The gateway reports everything again, and then calls `reconcileVolume`.
        task:
          x-go-type-skip-optional-pointer: false
          description: Absent if no client wants anything.
          allOf:
            - $ref: '#/components/schemas/SnapshotTask'
    VolumeList:
      type: object
      required: [items]
      properties:
        items:
          type: array
          items: {$ref: '#/components/schemas/Volume'}
        continue:
          type: string
          description: Absent on the last page.
        unlisted:
          type: array
          description: With the parameter `unlisted`. The volumes that the cluster does not know, and of which store disks have copies.
          items: {$ref: '#/components/schemas/UUID'}
        retired:
          type: array
          description: With the parameter `unlisted`. The deleted volumes whose objects are kept for clones.
          items: {$ref: '#/components/schemas/UUID'}
        total: {type: integer, description: With `sort`. How many volumes all pages have together.}
        default_copies: {type: integer, format: int32, description: How many copies a new volume gets on the cluster's own disks; 2 if absent.}
        default_store:
          type: string
          description: |
            Where clients should create volumes when the user names no store, as a store's `url`; absent if the servers' operator
            has set none.
    OpenLogRequest:
      type: object
      required: [writer]
      additionalProperties: false
      properties:
        writer: {$ref: '#/components/schemas/WriterInfo'}
        takeover:
          type: boolean
          description: Open the log even if another writer has it open; the replicas then refuse that writer.
        takeover_from:
          description: Open the log if nobody, or the writer with this `writer_id`, has it open.
          allOf:
            - $ref: '#/components/schemas/WriterID'
        volume:
          type: boolean
          description: Set by the gateway of a volume; others can't open the volume's log, except to recover it.
        clone:
          type: boolean
          description: |
            Set with `volume` by a gateway that knows that the volume is a clone. Servers of 0.12.0 open the log of a clone only with it.
        keeps_clones:
          type: boolean
          description: |
            Set with `volume` by a writer that reports `deleting` before it deletes a snapshot. Only servers of 0.12.0 need it.
        host_entry:
          description: |
            The gateway's entry in the volume's list of hosts. The first host may open the log while a gateway on another one has it; the second
            only with `writes`. Without an entry, a gateway is refused if a command has put the volume on another host.
          allOf:
            - $ref: '#/components/schemas/UUID'
        writes:
          type: boolean
          description: Set with `host_entry` when the guest waits with a write. The open then removes the host before this one from the list.
        socket:
          type: string
          description: Set with `host_entry` to the path at which the gateway serves the volume.
          maxLength: 107
        holder:
          description: Set with `host_entry` to the name that the gateways on this socket share. It becomes the holder of the volume's tenure.
          allOf:
            - $ref: '#/components/schemas/UUID'
        tenure_epoch:
          type: integer
          format: int64
          description: |
            Set with `holder` to the epoch of the tenure that the gateway has read. The open fails with `other-host` if another holder has
            begun a tenure since.
          minimum: 0
          maximum: 9007199254740991
        client_level: {$ref: '#/components/schemas/ClientLevel'}
        rewrites:
          type: boolean
          description: Set with `volume` by a writer that is no gateway, and changes what the disk holds. It sets `rewritten` for the volume's hosts.
        upgrades:
          type: boolean
          description: Writers of 0.12.0 send it. It has no effect, because each open raises `initial_format` to 3.
        takes_jobs:
          type: array
          x-go-type-skip-optional-pointer: false
          description: Set with `volume` by a gateway, to the kinds of jobs that the gateway claims.
          maxItems: 32
          items: {type: string, maxLength: 32}
        recovering:
          type: boolean
          description: Set by an agent that recovers the log without a client; a client's open takes precedence.
        role:
          type: string
          description: Set with `recovering`, to `job` by the owner of a job, which closes the log in a moment, or to `repair` by an agent that repairs copies.
          maxLength: 32
        min_epoch:
          type: integer
          format: int64
          description: |
            The lowest acceptable epoch. After etcd was rolled back, send the highest epoch found on a replica plus one. The
            server refuses a value that is more than 2^32 above every epoch that the control plane can account for.
          minimum: 0
          maximum: 9007199254740991
        lease_ttl_seconds: {$ref: '#/components/schemas/LeaseTTL'}
        client_key: {$ref: '#/components/schemas/ClientKey'}
      example:
        writer: {name: backup, host: h1, pid: 4711}
        takeover: false
    WriterInfo:
      type: object
      description: Describes the writer, for information only.
      required: [host, pid]
      additionalProperties: false
      properties:
        name: {type: string, maxLength: 63, example: backup}
        host: {type: string, minLength: 1, maxLength: 255, example: h1}
        pid: {type: integer, format: int32, minimum: 0, example: 4711}
    OpenedLog:
      type: object
      required: [log_id, name, cluster_id, epoch, nonce, set_version, ack_quorum, capacity_bytes, replicas, grant, writer_id, lease_ttl_seconds, renew_every_seconds]
      properties:
        log_id: {$ref: '#/components/schemas/UUID'}
        name: {$ref: '#/components/schemas/ID'}
        cluster_id: {$ref: '#/components/schemas/UUID'}
        epoch: {$ref: '#/components/schemas/Epoch'}
        nonce: {$ref: '#/components/schemas/Nonce'}
        set_version: {type: integer, format: int64, minimum: 0}
        ack_quorum: {type: integer, format: int32, minimum: 1, maximum: 7}
        capacity_bytes: {$ref: '#/components/schemas/LogCapacity'}
        replicas:
          type: array
          items: {$ref: '#/components/schemas/Endpoint'}
        grant:
          type: string
          description: JSON Web Token, signed with Ed25519, that the client presents to the daemons.
        writer_id: {$ref: '#/components/schemas/WriterID'}
        lease_ttl_seconds: {type: integer, format: int64, minimum: 1}
        renew_every_seconds:
          type: number
          format: double
          description: Time between renewals, in seconds.
          minimum: 0.1
        after_close:
          type: boolean
          description: |
            The previous writer closed the log: a replica may lack records, but nothing else needs recovery.
    Endpoint:
      type: object
      description: A replica and where to reach it.
      required: [replica_id, daemon_id, state, daemon_state, tcp_addr, tcp_port, media]
      properties:
        replica_id: {$ref: '#/components/schemas/UUID'}
        daemon_id: {$ref: '#/components/schemas/ID'}
        state: {x-go-type: ReplicaState, anyOf: [{$ref: '#/components/schemas/ReplicaState'}, {type: string}]}
        daemon_state: {x-go-type: DaemonState, anyOf: [{$ref: '#/components/schemas/DaemonState'}, {type: string}]}
        tcp_addr:
          type: string
          description: The daemon's address; if the daemon is down, its last known address, or empty if there is none.
        tcp_port: {type: integer, format: int32, minimum: 0, maximum: 65535}
        rnic_addr: {type: string}
        rnic_port: {type: integer, format: int32, minimum: 0, maximum: 65535}
        media: {x-go-type: Media, anyOf: [{$ref: '#/components/schemas/Media'}, {type: string}]}
        replaces:
          type: string
          description: The `replica_id` of the replica that this learner replaces; absent for other replicas.
        postponed:
          type: boolean
          description: The writer must not ask for this replica's replacement, because its daemon is in maintenance and the other replicas work.
    WriterRequest:
      type: object
      required: [writer_id, epoch, nonce]
      additionalProperties: false
      properties:
        writer_id: {$ref: '#/components/schemas/WriterID'}
        epoch: {$ref: '#/components/schemas/Epoch'}
        nonce: {$ref: '#/components/schemas/Nonce'}
        client_key:
          type: string
          description: |
            In a renewal: the key that the new grant names, as in the request to open. If absent, the grant names the key that
            the log was opened with.
          pattern: '^[0-9a-f]{64}$'
        copies:
          type: array
          description: |
            The replicas that hold all records that this writer has committed; in a renewal, all those committed by the time of
            the previous renewal. The control plane treats the other replicas as incomplete until a later request lists them. If
            absent, this information does not change; after a close without it, the daemons' reports are compared instead.
          maxItems: 7
          items: {$ref: '#/components/schemas/UUID'}
        untouched:
          type: boolean
          description: |
            With `copies`: this writer has committed no records of its own. Replicas that `copies` does not list remain complete
            if they were complete when the previous writer closed the log.
        activity: {$ref: '#/components/schemas/WriterActivity'}
        guest: {$ref: '#/components/schemas/GuestActivity'}
        opened_as:
          x-go-type-skip-optional-pointer: false
          description: |
            In a renewal after a conflict: the request with which this writer has opened the log. If a restored etcd has forgotten that open,
            and the daemons report the writer's epoch as the highest, the server registers the writer again.
          allOf:
            - $ref: '#/components/schemas/OpenLogRequest'
    WriterActivity:
      type: object
      description: What the writer has committed since its last request of this kind, for `getHistory`. Absent if that is nothing.
      x-go-type-skip-optional-pointer: false
      required: [appends, bytes, append_seconds, seconds]
      additionalProperties: false
      properties:
        appends: {type: integer, format: int64, minimum: 0, maximum: 1099511627776}
        bytes: {$ref: '#/components/schemas/Bytes'}
        append_seconds:
          type: number
          format: double
          description: The sum of the times that these appends took.
          minimum: 0
          maximum: 1000000000
        seconds:
          type: number
          format: double
          description: The time in which they were committed.
          minimum: 0
          maximum: 1000000000
    GuestActivity:
      type: object
      description: |
        The requests that a volume's gateway has answered in the `seconds` since its last request of this kind. The
        other times are sums over the requests. Absent while the guest stays idle.
      x-go-type-skip-optional-pointer: false
      required: [seconds]
      additionalProperties: false
      properties:
        reads: {type: integer, format: int64, minimum: 0, maximum: 1099511627776}
        writes: {type: integer, format: int64, minimum: 0, maximum: 1099511627776}
        read_bytes: {type: integer, format: int64, minimum: 0, maximum: 1099511627776}
        written_bytes: {type: integer, format: int64, minimum: 0, maximum: 1099511627776}
        read_seconds: {type: number, format: double, minimum: 0, maximum: 1000000000}
        write_seconds: {type: number, format: double, minimum: 0, maximum: 1000000000}
        throttled_seconds: {type: number, format: double, minimum: 0, maximum: 1000000000}
        seconds: {type: number, format: double, minimum: 0, maximum: 1000000000}
    GuestRates:
      type: object
      description: |
        The requests of guests, as gateways count them. Discards and zeroes count as writes without bytes. A volume
        has its newest rates. Absent without requests.
      x-go-type-skip-optional-pointer: false
      required: [reads_per_second, writes_per_second, read_bytes_per_second, written_bytes_per_second]
      properties:
        reads_per_second: {type: number, format: double, minimum: 0}
        writes_per_second: {type: number, format: double, minimum: 0}
        read_bytes_per_second: {type: number, format: double, minimum: 0}
        written_bytes_per_second: {type: number, format: double, minimum: 0}
        read_seconds:
          type: number
          format: double
          description: Mean time of a read in the gateway, without the wait for a limit; absent without reads.
          minimum: 0
        write_seconds:
          type: number
          format: double
          description: The same for a write.
          minimum: 0
        throttled_ratio:
          type: number
          format: double
          description: The share of the time in which a request waited for a limit. Several volumes' shares add up.
          minimum: 0
    VolumeOrder:
      type: string
      description: A column by which volumes are sorted. `used` and `stored` are those of the volume's `report`.
      enum: [name, health, host, size, used, stored, iops, reads, writes, bandwidth, latency, throttled]
      x-enum-varnames: [OrderName, OrderHealth, OrderHost, OrderSize, OrderUsed, OrderStored, OrderIOPS, OrderReads,
        OrderWrites, OrderBandwidth, OrderLatency, OrderThrottled]
    VolumeLimits:
      type: object
      description: Limits on all of a volume's clients together. An absent member is no limit.
      properties: &volumeLimits
        iops:
          type: integer
          format: int64
          x-go-name: IOPS
          description: Reads, writes, discards and zeroes a second.
          minimum: 1
          maximum: 100000000
        bytes_per_second:
          type: integer
          format: int64
          description: Bytes that are read and written, together.
          minimum: 65536
          maximum: 1099511627776
        burst_seconds:
          type: number
          format: double
          description: A guest may save what it leaves unused for this long, and spend it at full speed; 0.1 if absent.
          minimum: 0.1
          maximum: 3600
        locked: {type: boolean, description: 'Only admins may change the limits, and clones inherit them.'}
    SetVolumeLimitsRequest:
      type: object
      additionalProperties: false
      properties: *volumeLimits
      example: {iops: 2000, bytes_per_second: 104857600, burst_seconds: 10}
    ReserveGrowthRequest:
      type: object
      required: [size_bytes]
      additionalProperties: false
      properties:
        size_bytes: {$ref: '#/components/schemas/VolumeSize'}
    QuotaKind:
      type: string
      enum: [owner, group]
      x-enum-varnames: [QuotaOwner, QuotaGroup]
      example: group
    SetQuotaRequest:
      type: object
      additionalProperties: false
      description: At least one member is required.
      properties:
        size_bytes: &quotaSize
          type: integer
          format: int64
          description: The most that the volumes' sizes may add up to; no bound if absent. Snapshots don't count.
          minimum: 1
          maximum: 4611686018427387904
        volumes: &quotaVolumes
          type: integer
          format: int64
          description: The largest number of volumes; no bound if absent.
          minimum: 1
          maximum: 1000000000
        log_bytes: &quotaLogs
          type: integer
          format: int64
          description: The most that the capacities of all logs may add up to. If absent, it is `size_bytes` plus 256 MiB for each volume.
          minimum: 1
          maximum: 4611686018427387904
      example: {size_bytes: 2199023255552, volumes: 20}
    Quota:
      type: object
      required: [kind, name, used_size_bytes, used_volumes, exceeded]
      properties:
        kind: {x-go-type: QuotaKind, anyOf: [{$ref: '#/components/schemas/QuotaKind'}, {type: string}]}
        name: {type: string}
        size_bytes: *quotaSize
        volumes: *quotaVolumes
        log_bytes: *quotaLogs
        used_log_bytes: {type: integer, format: int64, description: The sum of the logs' capacities.}
        used_size_bytes: {type: integer, format: int64, description: "The sum of the sizes, with pending growth."}
        used_volumes: {type: integer, format: int64, description: The number of volumes.}
        exceeded: {type: boolean, description: The use is above a bound.}
    PolicyName:
      type: string
      description: The name of a policy, a backup target or a destination.
      pattern: '^[a-z0-9][a-z0-9._-]{0,39}$'
      example: nightly
    SetPolicyRequest:
      type: object
      description: |
        At least one count is required, and the counts add up to at most 1000. Each counts only periods that have a
        snapshot, so nothing expires by age. One snapshot can serve several counts.
      required: [every_seconds]
      additionalProperties: false
      example: {every_seconds: 86400, at: '02:00', zone: Europe/Berlin, keep_daily: 7, keep_weekly: 4}
      properties: &policySettings
        every_seconds:
          type: integer
          format: int64
          description: The interval. From one day up it is whole days; weeks begin on Monday.
          minimum: 5
          maximum: 31622400
        at:
          type: string
          description: The time of day at which an interval begins, as HH:MM; midnight if absent.
          maxLength: 16
        zone: {type: string, maxLength: 64, description: A time zone of the IANA database; UTC if absent.}
        keep_last:
          type: integer
          format: int32
          description: How many of the newest snapshots stay.
          minimum: 0
          maximum: 1000
        keep_hourly:
          type: integer
          format: int32
          description: For how many hours the newest snapshot stays.
          minimum: 0
          maximum: 1000
        keep_daily:
          type: integer
          format: int32
          description: For how many days the newest snapshot stays.
          minimum: 0
          maximum: 1000
        keep_weekly:
          type: integer
          format: int32
          description: For how many weeks the newest snapshot stays.
          minimum: 0
          maximum: 1000
        keep_monthly:
          type: integer
          format: int32
          description: For how many months the newest snapshot stays.
          minimum: 0
          maximum: 1000
        backup:
          description: The target that gets a backup of each snapshot, and that a standby follows.
          allOf:
            - $ref: '#/components/schemas/PolicyName'
        refresh_seconds:
          type: integer
          format: int64
          description: The age at which a backup sends unchanged data again, for a bucket with object lock.
          minimum: 0
          maximum: 3162240000
        keep_snapshots:
          type: integer
          format: int32
          description: Only this many of the newest snapshots stay, and the other counts are for backups. It needs `backup`.
          minimum: 0
          maximum: 1000
        verify_seconds:
          type: integer
          format: int64
          description: How often all backups of each volume are read. It needs `backup`.
          minimum: 0
          maximum: 3162240000
        freeze: {type: boolean, description: A hook on the gateway's host freezes the guest for each snapshot.}
        default: {type: boolean, description: 'Each volume without a policy gets this one, unless its `default_policy` is false.'}
        follow:
          type: string
          description: |
            `all`, `group:NAME` or `owner:NAME`. Each such volume of another cluster gets a standby with this policy, as soon
            as it writes a backup to the policy's target.
          maxLength: 140
    Policy:
      type: object
      description: A policy for snapshots and backups. Its snapshots are called `auto:POLICY:TIME`.
      x-go-type-skip-optional-pointer: false
      required: [name, every_seconds]
      properties:
        <<: *policySettings
        name: {$ref: '#/components/schemas/PolicyName'}
        volumes: {type: integer, format: int32, description: How many volumes have the policy; absent if none.}
        retention_paused:
          type: boolean
          description: The policy comes from a backup of etcd, and deletes nothing until it is set again.
    PolicyList:
      type: object
      required: [items]
      properties:
        items:
          type: array
          items: {$ref: '#/components/schemas/Policy'}
    Target:
      type: object
      required: [name, daemons]
      properties:
        name: {$ref: '#/components/schemas/PolicyName'}
        daemons:
          type: array
          description: The daemons that are up, and whose agents have the target's file.
          items: {$ref: '#/components/schemas/ID'}
        errors:
          type: array
          description: What keeps some of these agents from using the target, or why no agent has found its folder.
          items: {$ref: '#/components/schemas/TargetError'}
    TargetError:
      type: object
      required: [target, detail]
      properties:
        target: {$ref: '#/components/schemas/PolicyName'}
        daemon_id: {$ref: '#/components/schemas/ID'}
        detail: {type: string, maxLength: 512}
        readable: {type: boolean, description: 'The agent can read the target, and only its writes fail.'}
    Backup:
      type: object
      description: A complete backup. The job `restore` takes it as `SERIES@BACKUP_ID`.
      required: [backup_id, series, volume_id, volume, snapshot, taken_at, size_bytes, data_bytes, added_bytes]
      properties:
        backup_id: {type: string, maxLength: 16, description: Jobs take it in place of the snapshot's name.}
        series: {$ref: '#/components/schemas/UUID'}
        volume_id: {$ref: '#/components/schemas/UUID'}
        volume: {type: string, maxLength: 128, description: The volume's name at the time; empty if it is unknown.}
        snapshot: {type: string, maxLength: 63, description: Empty if the backup's manifest is damaged.}
        taken_at: {type: string, format: date-time, description: When the snapshot was taken.}
        size_bytes: {type: integer, format: int64, description: The size of the disk.}
        data_bytes: {type: integer, format: int64, description: How much of the disk holds data.}
        added_bytes: {type: integer, format: int64, description: 'The data that it has sent, before compression.'}
        target: {type: string, maxLength: 40, description: The target's name; only in the list of a volume's backups.}
        final: {type: boolean, description: The volume was demoted with this backup.}
        damaged: {type: boolean, description: The backup is known to lack a piece or its manifest.}
        frozen: {type: boolean, description: 'The guest was frozen for the snapshot. Only lists have this and the next members.'}
        cluster_id: {type: string, description: 'The cluster that has written it. Before 0.12.0, only groups record it.'}
        identity: {type: string, description: What its snapshot has in common with all copies of that snapshot.}
        origin: {type: string, description: The `identity` of the backup from which its volume was restored.}
        salvaged: {type: string, description: 'The snapshot that a restore has left in its volume, if that restore has skipped damage.'}
        followed: {type: string, description: The `identity` of the backup that its volume had followed last.}
        snapshot_at: {type: string, format: date-time, description: 'When the snapshot was really taken, if that is after `taken_at`, which for a policy is the time of its order.'}
        first_backup_at: {type: string, format: date-time, description: When the first backup of its series was written; absent before 0.12.0.}
        promoted_at: {type: string, format: date-time, description: When its volume had last become a primary.}
        handed_over: {type: boolean, description: It had then followed the final backup of another volume.}
        took_over: {type: boolean, description: 'It has taken the place of the volume that it had followed, by a switch or a failover.'}
        source_id: {type: string, description: The `volume_id` of the backup that its volume had followed last.}
        fork_number: {type: integer, format: int64, description: The `number` up to which the backups of `source_id` are in its past.}
        number: {type: integer, format: int64, description: It orders the backups of the series in this target.}
        moment: {type: string, description: 'The same text for the backups of a guest''s disks that fit together; absent before 0.13.0.'}
        ended: {type: boolean, description: 'Another site has taken over from this backup or a later one of its volume, or these were given up.'}
        discard_number: {type: integer, format: int64, description: 'The `number` up to which its volume has given way with `discard`, if that includes this backup.'}
        discarded: {type: boolean, description: 'Its volume has given its writes up, and no other site has them.'}
        together: {type: string, description: The volume's group at the time.}
        backed_up:
          type: array
          description: The `members` that had a backup in the same target, as in `members_in` of `Protection`; absent if unknown.
          x-go-type-skip-optional-pointer: false
          items: {type: string}
        members:
          type: array
          description: The series of the group's other volumes at the time; absent before 0.12.0.
          x-go-type-skip-optional-pointer: false
          items: {type: string}
        partners:
          type: array
          description: The series of the members that its policies took at the same moments.
          x-go-type-skip-optional-pointer: false
          items: {type: string}
        spec:
          type: object
          x-go-type: VolumeSpec
          description: The volume's `VolumeSpec`. Only the newest backup of a series has this and the next member.
          x-go-type-skip-optional-pointer: false
          properties: *answeredSpec
        policies:
          type: array
          description: The settings of the volume's policies.
          x-go-type-skip-optional-pointer: false
          items: {$ref: '#/components/schemas/Policy'}
    BackupList:
      type: object
      required: [items]
      properties:
        unfinished:
          type: array
          description: In the list of a whole target, the last attempt of each series that has no complete backup.
          items: {$ref: '#/components/schemas/Backup'}
        items:
          type: array
          items: {$ref: '#/components/schemas/Backup'}
    TargetList:
      type: object
      required: [items]
      properties:
        items:
          type: array
          items: {$ref: '#/components/schemas/Target'}
    Protection:
      type: object
      x-go-type-skip-optional-pointer: false
      properties:
        policies:
          type: array
          items: {$ref: '#/components/schemas/PolicyName'}
        together: {type: string, description: As in `SetProtectionRequest`.}
        parties:
          type: array
          description: |
            The groups of clients for which `together` was set. Two volumes with the same `together` are in one group if
            they have the same owner, or a party in common. Absent without `together`.
          x-go-type-skip-optional-pointer: false
          items: {type: string}
        next_snapshot_at: {type: string, format: date-time, x-go-type-skip-optional-pointer: false}
        backups:
          type: array
          description: The newest backup in each target. For a standby, it is the backup that the disk equals.
          items: {$ref: '#/components/schemas/NewestBackup'}
        standby: {type: boolean, description: No gateway may serve the volume. It follows the backups of another one.}
        target: {type: string, description: The target that the volume shares with its other site.}
        series: {type: string, description: The ID under which targets keep the backups; `volume_id` if absent.}
        followed: {type: string, description: The identity of the snapshot that the volume has followed last.}
        discard: {type: boolean, description: The next follow replaces the disk although it was written.}
        split: {type: string, description: Says that both sites were written; absent if they were not.}
        freeze_error: {type: string, description: Why the last attempt to freeze the guest has failed.}
        thaw_error: {type: string, description: Why the guest is still frozen.}
        cluster_id: {type: string, description: 'It tells the sites of a group apart. Only `GET …/protection` has it.'}
        source: {$ref: '#/components/schemas/StandbySource'}
        primary: {$ref: '#/components/schemas/FollowedPrimary'}
        members:
          type: array
          description: The series of the group's other volumes. Only `GET …/protection` has it.
          x-go-type-skip-optional-pointer: false
          items: {type: string}
        guest:
          type: object
          description: |
            The series of the guest's other disks, by the IDs of their volumes. They are backed up with this volume. Only
            `GET …/protection` has it.
          additionalProperties: {type: string}
        members_in:
          type: object
          description: By target, those members that have a backup there, unless they have got only policies without a target, or `none`, and this volume has not. Only `GET …/protection` has it.
          additionalProperties:
            type: array
            items: {type: string}
        partners:
          type: object
          description: |
            By policy, the series of the other volumes that the policy takes with this one. Only `GET …/protection` has it.
          additionalProperties:
            type: array
            items: {type: string}
    FollowedPrimary:
      type: object
      description: |
        What the backup that a standby has followed last says of its primary. A promotion takes the group and the
        policies from here, because the target may be lost by then.
      x-go-type-skip-optional-pointer: false
      required: [snapshot]
      properties:
        snapshot: {type: string, maxLength: 63, description: The standby's snapshot of that backup.}
        name: {type: string, maxLength: 128, description: The primary's name at the time of that backup.}
        together: {type: string, maxLength: 128, description: As in `Backup`.}
        cluster_id: {type: string, maxLength: 64, description: As in `Backup`.}
        followed: {type: string, maxLength: 128, description: As in `Backup`.}
        promoted_in:
          type: string
          maxLength: 128
          x-go-type-skip-optional-pointer: false
          description: The primary's group at its promotion; absent if that is unknown.
        moment: {type: string, maxLength: 160, description: As in `Backup`.}
        number: {type: integer, format: int64, description: As in `Backup`.}
        target: {type: string, maxLength: 40, description: The target in which the backup has that number.}
        took_over: {type: boolean, description: The volume has since become the primary in place of that backup's writer.}
        moved_from:
          type: string
          maxLength: 128
          x-go-type-skip-optional-pointer: false
          description: The primary's former group, as long as the standby has yet to leave it.
        members:
          type: array
          description: As in `Backup`; absent if the backup does not tell.
          x-go-type-skip-optional-pointer: false
          maxItems: 64
          items: {type: string, maxLength: 64}
        partners:
          type: array
          description: As in `Backup`.
          maxItems: 64
          items: {type: string, maxLength: 64}
        backed_up:
          type: array
          description: As in `Backup`.
          x-go-type-skip-optional-pointer: false
          maxItems: 64
          items: {type: string, maxLength: 64}
        policies:
          type: array
          maxItems: 64
          items: {$ref: '#/components/schemas/PolicyName'}
        parties:
          type: array
          description: As in `Protection`; absent if the backup does not tell. The standby gets them.
          x-go-type-skip-optional-pointer: false
          maxItems: 64
          items: {type: string, maxLength: 128}

    RecoveryAction:
      type: string
      description: The command that a plan is for.
      enum: [restore, follow, promote, demote, drill]
      x-enum-varnames: [RecoveryRestore, RecoveryFollow, RecoveryPromote, RecoveryDemote, RecoveryDrill]

    RecoveryPlan:
      type: object
      required: [items]
      properties:
        items:
          type: array
          description: A verdict on each volume of the target, or on each of the cluster's volumes; sorted by name.
          items: {$ref: '#/components/schemas/Verdict'}
        policies:
          type: array
          description: The policies that the new volumes inherit, and that the cluster lacks. Create them first.
          items: {$ref: '#/components/schemas/Policy'}

    VerdictState:
      type: string
      enum: [planned, exists, skipped, failed, damaged]
      x-enum-varnames: [VerdictPlanned, VerdictExists, VerdictSkipped, VerdictFailed, VerdictDamaged]

    Verdict:
      type: object
      description: What a recovery does with one volume, and why.
      required: [volume, series, state, reason, detail]
      properties:
        volume: {type: string, description: 'The name that the volume has or gets; its series if no name is known.'}
        series: {type: string, description: The ID under which targets keep the volume's backups.}
        state:
          description: |
            `planned`: a job is needed. `exists`: the volume is there, or has its role. `skipped`: the request does
            not ask for it. `failed`: the request asks for it, and can't have it. `damaged`: an earlier restore has
            skipped damage.
          x-go-type: VerdictState
          anyOf: [{$ref: '#/components/schemas/VerdictState'}, {type: string}]
        reason:
          type: string
          description: A word for programs, such as `newest`, `group-moment` or `too-young`. The manual lists them.
        detail: {type: string, description: 'The reason as a sentence, with the remedy.'}
        warnings:
          type: array
          description: What the user may not expect of the result.
          items: {type: string}
        backup:
          type: object
          x-go-type: Backup
          description: For `restore` and `follow`, the `Backup` that the volume gets, or has got.
          x-go-type-skip-optional-pointer: false
        snapshot: {type: string, description: The snapshot whose disk the volume gets; absent if that is not known.}
        taken_at: {type: string, format: date-time, x-go-type-skip-optional-pointer: false}
        step_back_seconds:
          type: integer
          format: int64
          description: How much older that snapshot is than the volume's newest one, for the sake of its group.
        group: {type: string, description: The same text for all disks of one guest.}
        in_place: {type: boolean, description: 'The volume exists, and needs a job `restore_in_place`.'}
        job_id: {type: string, description: An unfinished job that does this already.}
        policies:
          type: array
          description: |
            For `follow`, the policies of the new standby. For `restore` from an older backup, the policies of the
            volume's newest backup, which the job should name.
          items: {$ref: '#/components/schemas/PolicyName'}
        together: {type: string, description: 'For `follow`, the group of the new standby.'}
        keep_series: {type: boolean, description: 'For `restore`, as in `JobRequest`.'}
        ends_until: {type: integer, format: int64, description: 'For `restore`, as in `JobRequest`.'}
        from: {type: string, description: 'For `drill`, the standby whose `snapshot` the volume clones.'}
        targets:
          type: array
          description: For the reason `takes-over`, the targets that need a job `backup` with `take_over`.
          items: {type: string}
        without_group: {type: boolean, description: 'The new volume must get no group, since it has left one that is full.'}

    StandbySource:
      type: object
      description: The volume that a standby has followed last, and the ownership under which it was permitted to.
      x-go-type-skip-optional-pointer: false
      required: [volume_id]
      properties:
        volume_id: {$ref: '#/components/schemas/UUID'}
        owner: {type: string, maxLength: 128, description: That volume's owner at the time.}
        groups:
          type: array
          description: That volume's groups at the time.
          maxItems: 64
          items: {type: string, maxLength: 128}
        reader: {type: string, maxLength: 128, description: The standby's owner at the time.}
        admin: {type: boolean, description: The reader is an admin.}
    NewestBackup:
      type: object
      required: [target]
      properties:
        target: {$ref: '#/components/schemas/PolicyName'}
        snapshot_id: {$ref: '#/components/schemas/UUID'}
        snapshot: {$ref: '#/components/schemas/SnapshotName'}
        taken_at: {type: string, format: date-time, x-go-type-skip-optional-pointer: false}
        damage: {type: string, description: Which backups in the target can't be restored; absent if none is known.}
        retention_error: {type: string, description: Why expired backups or their data stay; absent if they don't.}
        verified_at:
          type: string
          format: date-time
          description: When a policy has last read all backups of the volume in this target.
          x-go-type-skip-optional-pointer: false
    SetProtectionRequest:
      type: object
      description: An absent member keeps its value.
      additionalProperties: false
      example: {policies: [nightly], together: vm1}
      properties:
        policies:
          type: array
          description: All policies of the volume. An empty list also keeps the default policy from the volume.
          x-go-type-skip-optional-pointer: false
          maxItems: 8
          items: {$ref: '#/components/schemas/PolicyName'}
        together:
          type: string
          description: A policy takes one party's volumes with this group's name at one moment; empty for no group.
          x-go-type-skip-optional-pointer: false
          maxLength: 63
        claim: {type: string, maxLength: 340, x-go-type-skip-optional-pointer: false, description: As in `VolumeSpec`; empty for none.}
    ReportProtectionRequest:
      type: object
      description: |
        The members are as in `Protection` and `NewestBackup`. An absent member keeps its value. An empty `snapshot`
        says that the target has no backup. `standby`, `series`, `followed` and `discard` need the claim on a job of
        the kind `restore`, `follow`, `demote` or `promote`.
      additionalProperties: false
      example: {target: offsite, damage: ''}
      properties:
        target: {$ref: '#/components/schemas/PolicyName'}
        snapshot: {type: string, maxLength: 63, x-go-type-skip-optional-pointer: false}
        snapshot_id: {$ref: '#/components/schemas/UUID'}
        taken_at: {type: string, format: date-time, x-go-type-skip-optional-pointer: false}
        damage: {type: string, maxLength: 1024, x-go-type-skip-optional-pointer: false}
        split: {type: string, maxLength: 1024, x-go-type-skip-optional-pointer: false}
        standby: {type: boolean, x-go-type-skip-optional-pointer: false}
        discard: {type: boolean, x-go-type-skip-optional-pointer: false}
        series: {type: string, maxLength: 64, x-go-type-skip-optional-pointer: false}
        followed: {type: string, maxLength: 128, x-go-type-skip-optional-pointer: false}
        source: {$ref: '#/components/schemas/StandbySource'}
        primary: {$ref: '#/components/schemas/FollowedPrimary'}
        importing:
          type: string
          format: date-time
          description: It has no effect.
          x-go-type-skip-optional-pointer: false
        retention_error: {type: string, maxLength: 1024, x-go-type-skip-optional-pointer: false}
        freeze_error: {type: string, maxLength: 1024, x-go-type-skip-optional-pointer: false}
        thaw_error: {type: string, maxLength: 1024, x-go-type-skip-optional-pointer: false}
        verified: {type: boolean, description: All backups of the volume in the target were read just now.}
    QuotaList:
      type: object
      required: [items]
      properties:
        items:
          type: array
          items: {$ref: '#/components/schemas/Quota'}
    RenewedLog:
      type: object
      required: [lease_ttl_seconds, renew_every_seconds, set_version, replicas, operators]
      properties:
        lease_ttl_seconds: {type: integer, format: int64, minimum: 0}
        renew_every_seconds:
          type: number
          format: double
          description: Time until the next renewal, in seconds.
          minimum: 0
        set_version: {type: integer, format: int64, minimum: 0}
        replicas:
          type: array
          items: {$ref: '#/components/schemas/Endpoint'}
        operators:
          type: array
          items: {$ref: '#/components/schemas/Operator'}
        grant:
          type: string
          description: |
            A grant for the same epoch and nonce that names the current replica set and the learner. It is absent if another
            writer has opened the log since.
    StartReplacementRequest:
      type: object
      required: [replica]
      additionalProperties: false
      properties:
        replica:
          type: string
          description: The replica to replace, by its `replica_id` or its daemon's `daemon_id`.
          pattern: '^[a-z0-9][a-z0-9._-]{0,62}$'
          example: d2
        to:
          type: string
          description: The daemon for the new replica; if absent, the control plane chooses one.
          pattern: '^[a-z0-9][a-z0-9._-]{0,62}$'
          example: d5
      example: {replica: d2, to: d5}
    RecordLogEventRequest:
      type: object
      required: [writer_id, epoch, nonce, kind, detail]
      additionalProperties: false
      properties:
        writer_id: {$ref: '#/components/schemas/WriterID'}
        epoch: {$ref: '#/components/schemas/Epoch'}
        nonce: {$ref: '#/components/schemas/Nonce'}
        kind:
          type: string
          description: |
            `data-loss-accepted`: an operator allowed the log to open although records may be missing. `log-recovered`: the
            replicas differed when the log was opened, and the writer has made them agree. A writer sends each kind at most once
            an epoch, with an idempotency key. It sends no `log-recovered` if the previous writer closed the log and a replica
            merely lacked records.
          enum: [data-loss-accepted, log-recovered]
          x-enum-varnames: [RecordDataLossAccepted, RecordLogRecovered]
        detail:
          type: string
          description: What happened, as text.
          minLength: 1
          maxLength: 2048
        given_up:
          type: array
          description: The replicas that were given up, each with the reason.
          maxItems: 14
          items: {$ref: '#/components/schemas/ReportedGivenUpReplica'}
      example:
        writer_id: 0b6b3c55-1f6c-4f2e-8d0e-6a3f9a4a7f10
        epoch: 3
        nonce: 9f86d081884c7d65
        kind: data-loss-accepted
        detail: opened at LSN 1048576 with 1 of 3 replicas
        given_up:
          - {replica_id: 5d3c2f4e-8f5a-4b7e-9a55-0d7f5b0c9a11, detail: 'd2: no answer'}
    GivenUpReplica:
      type: object
      required: &givenUpReplicaRequired [replica_id, detail]
      properties: &givenUpReplica
        replica_id: {$ref: '#/components/schemas/UUID'}
        detail:
          type: string
          description: Why the replica was given up.
          maxLength: 512
    ReportedGivenUpReplica:
      type: object
      x-go-type: GivenUpReplica
      description: A `GivenUpReplica` in a request, which takes no other members.
      required: *givenUpReplicaRequired
      additionalProperties: false
      properties: *givenUpReplica
    JournalKind:
      type: string
      description: |
        The kind of a journal entry.

        | kind | what happened |
        | --- | --- |
        | `log-created`, `log-deleted` | a log was created or deleted |
        | `volume-created`, `volume-deleting`, `volume-deleted` | a volume was created with its log, its deletion has begun, or it was deleted with its log |
        | `volume-store-moved` | a volume's store has another address or path |
        | `volume-log-replaced` | a volume got a new, empty log; writes that only the old log had are lost |
        | `volume-reconfigured` | a volume has moved to a log with other replicas, capacity or rules, without a loss |
        | `volume-snapshot-created`, `volume-snapshot-deleted` | a snapshot of a volume was taken or deleted; `detail` has its name |
        | `volume-resized` | a volume's disk has another size; `detail` has both |
        | `volume-copies-changed` | a copy of a volume on the cluster's own disks was added or removed, became complete, or lacks something; `detail` names its daemon |
        | `volume-limits-changed` | a volume has other limits on IOPS and bandwidth |
        | `volume-compression-changed` | a volume's compression was turned on or off |
        | `volume-protection-changed` | a volume has other policies, another group or another claim, or has become a standby or a primary |
        | `policy-changed` | a policy was set or removed |
        | `quota-changed` | the quota of an owner or a group was set or removed |
        | `volume-renamed` | a volume has another name; `detail` has both |
        | `volume-hosts-changed` | a host was added to a volume's empty host list, has joined the list for a live migration, or has left the list |
        | `volume-publication-changed` | a volume was published or unpublished, or another agent runs its gateway |
        | `volume-client-changed` | a client of a published volume has come, has left, or was evicted or admitted |
        | `volume-taken-over` | a host has taken a volume from another one |
        | `volume-rolled-back` | a volume was rolled back to a snapshot; later writes are lost unless another snapshot has them |
        | `log-owner-changed` | a log, or a volume with its log, belongs to another client or to other groups |
        | `log-opened` | a writer opened a log, in the next epoch |
        | `log-taken-over` | a writer opened a log that another writer had open; the replicas refuse the old writer |
        | `log-recovering` | a daemon opened a log without a writer, to recover it |
        | `log-recovered` | the replicas differed when the log was opened, and the writer has made them agree |
        | `data-loss-accepted` | an operator allowed a log to open although records may be missing |
        | `replacement-started`, `replacement-done`, `replacement-abandoned` | a learner was added, promoted, or removed |
        | `daemon-registered` | a daemon registered for the first time |
        | `daemon-down`, `daemon-up` | daemons were stopped or lost their leases; they are back. These and the next kinds have one entry for all that happened within a few seconds |
        | `quorum-lost`, `quorum-back` | logs have too few complete replicas to be written; they have enough again |
        | `gateway-lost`, `gateway-back` | gateways of volumes ended without being stopped; the volumes are served again, or were released |
        | `store-failing`, `store-back` | gateways report that their requests to the store fail; the requests succeed again |
        | `daemon-restarted` | a daemon ended without being stopped, and was back before its lease expired |
        | `daemon-refused` | a daemon was refused: its pool is rolled back, wiped, cloned or another daemon's, or a newer process has registered |
        | `daemon-draining`, `daemon-undrained` | an operator started or stopped draining a daemon |
        | `maintenance-begun`, `maintenance-ended` | an operator put a daemon into maintenance, or set a new end; an operator ended the maintenance, or its time has passed |
        | `daemon-deleted`, `daemon-lost` | a daemon was deleted, or deleted as lost together with its replicas |
        | `operators-paused`, `operators-resumed`, `operator-limits`, `operator-cancelled` | an operator paused or resumed the scheduling of tasks, changed its limits, or cancelled a task |
        | `grant-key-rotated` | a key for signing grants was published, started to sign, or was retired |
        | `set-adopted` | after etcd was rolled back, a log's newer replica set was restored from the seals that daemons reported |
        | `etcd-restored` | etcd was rolled back or replaced, as a server or a daemon's revision watermark showed; new epochs start far above the old ones |
      enum: [log-created, log-deleted, volume-created, volume-deleting, volume-deleted, volume-store-moved, volume-log-replaced, volume-reconfigured, volume-snapshot-created, volume-snapshot-deleted, volume-rolled-back, volume-resized, volume-copies-changed, volume-renamed, volume-hosts-changed, volume-taken-over, log-owner-changed, log-opened, log-taken-over, log-recovering, log-recovered, data-loss-accepted, replacement-started, replacement-done, replacement-abandoned, daemon-registered, daemon-refused, daemon-draining, daemon-undrained, daemon-deleted, daemon-lost, operators-paused, operators-resumed, operator-limits, operator-cancelled, grant-key-rotated, set-adopted, etcd-restored, daemon-down, daemon-up, daemon-restarted, quorum-lost, quorum-back, gateway-lost, gateway-back, store-failing, store-back, volume-publication-changed, volume-client-changed, maintenance-begun, maintenance-ended, volume-limits-changed, quota-changed, policy-changed, volume-protection-changed, volume-compression-changed]
      x-enum-varnames: [JournalLogCreated, JournalLogDeleted, JournalVolumeCreated, JournalVolumeDeleting, JournalVolumeDeleted, JournalVolumeStoreMoved, JournalVolumeLogReplaced, JournalVolumeReconfigured, JournalVolumeSnapshotCreated, JournalVolumeSnapshotDeleted, JournalVolumeRolledBack, JournalVolumeResized, JournalVolumeCopies, JournalVolumeRenamed, JournalVolumeHosts, JournalVolumeTakenOver, JournalLogOwnerChanged, JournalLogOpened, JournalLogTakenOver, JournalLogRecovering, JournalLogRecovered, JournalDataLossAccepted, JournalReplacementStarted, JournalReplacementDone, JournalReplacementAbandoned, JournalDaemonRegistered, JournalDaemonRefused, JournalDaemonDraining, JournalDaemonUndrained, JournalDaemonDeleted, JournalDaemonLost, JournalOperatorsPaused, JournalOperatorsResumed, JournalOperatorLimits, JournalOperatorCancelled, JournalGrantKeyRotated, JournalSetAdopted, JournalEtcdRestored, JournalDaemonDown, JournalDaemonUp, JournalDaemonRestarted, JournalQuorumLost, JournalQuorumBack, JournalGatewayLost, JournalGatewayBack, JournalStoreFailing, JournalStoreBack, JournalVolumePublication, JournalVolumeClient, JournalMaintenanceBegun, JournalMaintenanceEnded, JournalVolumeLimits, JournalQuotaChanged, JournalPolicyChanged, JournalVolumeProtectionChanged, JournalVolumeCompression]
      example: log-taken-over
    JournalEntry:
      type: object
      description: |
        An event that operators may need to look up later. The control plane makes no decisions by the journal. Repeated
        refusals of the same client share one entry, which counts them.
      required: [entry_id, at, kind, detail]
      properties:
        entry_id:
          type: string
          description: |
            A UUIDv7 with the time of the server that wrote the entry. Don't sort by it: lists and events are in the order of the
            changes.
          example: 0196f0a2-6d5e-7c31-9a55-0d7f5b0c9a11
        at: {type: string, format: date-time}
        kind: {x-go-type: JournalKind, anyOf: [{$ref: '#/components/schemas/JournalKind'}, {type: string}]}
        log_id:
          type: string
          description: The log that the entry is about, if any.
        log_name: {type: string}
        volume:
          type: string
          description: Name of the volume that the log belongs to, if any.
        daemon_id:
          type: string
          description: The daemon that the entry is about, if any; for a replacement, the learner's daemon.
        daemons:
          type: array
          description: For an entry about several daemons, the IDs of the first 64.
          items: {type: string}
        volumes:
          type: array
          description: The same for volumes, by name.
          items: {type: string}
        logs:
          type: array
          description: The same for logs that are no volume's, by name.
          items: {type: string}
        replica_id:
          type: string
          description: For a replacement, the learner.
        epoch:
          type: integer
          format: int64
          description: The log's epoch at that time.
          minimum: 0
        who:
          type: string
          description: Authenticated name of the client whose request caused it; absent if there was no request or no authentication.
        via:
          type: string
          description: 'How the client was authenticated: certificate, token or jwt.'
        from:
          type: string
          description: The address that the request came from.
        request_id:
          type: string
          description: ID of the request, as in the audit log and in `X-Request-Id`.
        problem:
          type: string
          description: For a refusal, the problem type in the answer.
        count:
          type: integer
          description: How many refusals share this entry; absent if it is only one.
          minimum: 2
        detail:
          type: string
          description: What happened, as text.
        given_up:
          type: array
          items: {$ref: '#/components/schemas/GivenUpReplica'}
    JournalList:
      type: object
      required: [items]
      properties:
        items:
          type: array
          description: The newest first.
          items: {$ref: '#/components/schemas/JournalEntry'}
        continue:
          type: string
          description: Absent on the last page.
    ChangeReplicasRequest:
      type: object
      required: [epoch, nonce, set_version, replicas]
      additionalProperties: false
      properties:
        epoch: {$ref: '#/components/schemas/Epoch'}
        nonce: {$ref: '#/components/schemas/Nonce'}
        set_version: {type: integer, format: int64, minimum: 0}
        replicas:
          type: array
          description: The changes; replicas not named stay as they are.
          minItems: 1
          maxItems: 7
          items:
            type: object
            x-go-type-name: ReplicaChange
            required: [replica_id, state]
            additionalProperties: false
            properties:
              replica_id: {$ref: '#/components/schemas/UUID'}
              state:
                type: string
                description: The new state; `condemned` is for learners only.
                enum: [present, condemned]
                x-enum-varnames: [ChangeToPresent, ChangeToCondemned]
    ReplicaSet:
      type: object
      required: [log_id, epoch, set_version, replicas]
      properties:
        log_id: {$ref: '#/components/schemas/UUID'}
        epoch: {$ref: '#/components/schemas/Epoch'}
        set_version: {type: integer, format: int64, minimum: 0}
        replicas:
          type: array
          items: {$ref: '#/components/schemas/Replica'}
    Status:
      type: object
      required: [cluster_id, version, ready, view, daemons, bytes, logs, operators, alarms, alarm_count]
      properties:
        cluster_id:
          type: string
          description: ID of the cluster; empty until the server has read it from etcd.
        cluster_created_at: {type: string, format: date-time, description: When the cluster was created.}
        version:
          type: string
          description: Version of the server's program.
        managed:
          type: boolean
          description: Whether `graven cluster` manages the hosts.
        ready:
          type: boolean
          description: Whether `/readyz` answers 200.
        caller:
          type: object
          x-go-type-name: Caller
          x-go-type-skip-optional-pointer: false
          description: The client of this request. A server without identities takes every client for an admin without a name.
          required: [roles]
          properties:
            name: {type: string}
            roles:
              type: array
              items: {type: string}
            groups:
              type: array
              items: {type: string}
        view:
          type: object
          x-go-type-name: ViewStatus
          description: The server's copy of etcd's data, from which it answers reads.
          required: [revision, lag_seconds]
          properties:
            revision: {type: integer, format: int64, minimum: 0}
            lag_seconds:
              type: number
              format: double
              description: Maximum age of the view, in seconds.
              minimum: 0
        daemons:
          type: object
          x-go-type-name: DaemonCounts
          required: [up, down, draining]
          properties:
            up: {type: integer, minimum: 0}
            down: {type: integer, minimum: 0}
            draining: {type: integer, minimum: 0}
        bytes:
          type: object
          x-go-type-name: ByteCounts
          description: Sums over all daemons.
          required: [capacity, free, reserved, quarantined, condemned]
          properties:
            capacity: {type: integer, format: int64, minimum: 0}
            pools: {type: integer, format: int64, minimum: 0, description: 'The real size of the pools, which is below `capacity` if some are thin.'}
            free:
              type: integer
              format: int64
              description: Space for new replicas, on daemons that are up.
              minimum: 0
            reserved: {type: integer, format: int64, minimum: 0}
            quarantined: {type: integer, format: int64, minimum: 0}
            condemned:
              type: integer
              format: int64
              description: The part of `reserved` that condemned replicas use until their daemons have removed them.
              minimum: 0
        logs:
          type: object
          x-go-type-name: LogCounts
          required: [closed, open, degraded, recovering, unavailable]
          properties:
            unavailable: {type: integer, minimum: 0}
            closed: {type: integer, minimum: 0}
            open: {type: integer, minimum: 0}
            degraded: {type: integer, minimum: 0}
            recovering: {type: integer, minimum: 0}
        operators:
          type: object
          x-go-type-name: OperatorCounts
          required: [leader, paused, braked, planned, running, failed]
          properties:
            leader:
              type: string
              description: The server that schedules tasks; empty while there is none.
            paused: {type: boolean}
            braked:
              type: boolean
              description: The safety limit applies. Too many daemons are down, so no task starts.
            planned: {type: integer, minimum: 0}
            running: {type: integer, minimum: 0}
            failed:
              type: integer
              description: Tasks that failed within the last hours.
              minimum: 0
        hosts:
          type: object
          x-go-type-name: HostCounts
          x-omitzero: false
          description: A daemon's host is its label `host`, or else its ID.
          required: [total, down]
          properties:
            total: {type: integer, minimum: 0}
            down:
              type: integer
              description: Hosts whose daemons are all down.
              minimum: 0
        volumes:
          type: object
          x-go-type-name: VolumeCounts
          x-omitzero: false
          required: [served, idle, deleting, troubled, size_bytes, used_bytes]
          properties:
            served: {type: integer, minimum: 0}
            idle: {type: integer, minimum: 0}
            deleting: {type: integer, minimum: 0}
            troubled:
              type: integer
              description: Volumes in any state that have an alarm.
              minimum: 0
            published:
              type: integer
              description: Volumes in any state that are published. Absent if there are none.
              minimum: 0
            connected_clients:
              type: integer
              description: Clients that are connected to published volumes, and are not refused. A machine counts once for each volume.
              minimum: 0
            size_bytes: {type: integer, format: int64, minimum: 0}
            used_bytes: {type: integer, format: int64, minimum: 0}
        store_bytes:
          type: object
          x-go-type-name: StoreByteCounts
          x-omitzero: false
          description: Space for copies of volumes, on the daemons' disks that can be used now.
          required: [size, free]
          properties:
            size: {type: integer, format: int64, minimum: 0}
            free: {type: integer, format: int64, minimum: 0}
        etcd:
          type: object
          x-go-type-name: EtcdStatus
          x-go-type-skip-optional-pointer: false
          description: Absent if etcd runs inside the server, as in `graven dev`.
          required: [members, tolerates]
          properties:
            members:
              type: array
              items:
                type: object
                x-go-type-name: EtcdMember
                required: [name, state]
                properties:
                  name: {type: string}
                  state:
                    type: string
                    description: '`up`, `down`, `learner` (it has no vote yet), `leaderless` (it runs, but reaches no majority), or `unknown` if no endpoint of the server names the member.'
            tolerates:
              type: integer
              description: How many more members can fail before the control plane stops. Members of unknown state count as up.
              minimum: 0
        versions:
          type: array
          description: The versions of the agents, with the hosts that run each; at most 16 versions, the most common first.
          maxItems: 16
          items:
            type: object
            x-go-type-name: VersionCount
            required: [version, hosts, count]
            properties:
              version: {type: string}
              hosts:
                type: array
                description: The first 100 hosts.
                maxItems: 100
                items: {type: string}
              count: {type: integer, minimum: 1}
        maintenance:
          type: object
          x-go-type-name: Maintenance
          x-go-type-skip-optional-pointer: false
          description: Whether one host may be restarted or upgraded now. Logs that need all of their replicas for a write are not considered.
          required: [safe]
          properties:
            safe:
              type: boolean
              description: etcd can lose a member, all daemons are up, and all logs and volumes have their replicas and copies.
            reason:
              type: string
              description: Why it is not safe.
        in_maintenance:
          type: array
          description: The daemons that are in maintenance, by ID; at most 256. Absent if there are none.
          maxItems: 256
          items:
            type: object
            x-go-type-name: MaintainedDaemon
            required: [daemon_id, host, until]
            properties:
              daemon_id: {$ref: '#/components/schemas/ID'}
              host: {type: string}
              until: {type: string, format: date-time}
        summary:
          type: string
          description: The cluster's state in one sentence; the text of the first incident, unless that is only information.
        incidents:
          type: array
          description: The alarms grouped by their cause, the most serious first; at most 32.
          maxItems: 32
          items: {$ref: '#/components/schemas/Incident'}
        incident_count:
          type: integer
          description: Number of all incidents, including those that `incidents` leaves out.
          minimum: 0
        alarms:
          type: array
          description: Problems that need an operator's attention, the most serious first; at most 256.
          maxItems: 256
          items: {$ref: '#/components/schemas/Alarm'}
        alarm_count:
          type: integer
          description: Number of all alarms, including those that `alarms` leaves out.
          minimum: 0
    Alarm:
      type: object
      required: [kind, detail]
      properties:
        kind: {x-go-type: AlarmKind, anyOf: [{$ref: '#/components/schemas/AlarmKind'}, {type: string}]}
        detail: {type: string}
        daemon_id: {type: string}
        log_id: {type: string}
        volume_id: {type: string}
        severity: {x-go-type: Severity, anyOf: [{$ref: '#/components/schemas/Severity'}, {type: string}]}
        log:
          type: string
          description: The name of the log, unless it is a volume's.
        volume:
          type: string
          description: The name of the volume.
    Severity:
      type: string
      description: |
        `critical`: clients wait or get errors, or the control plane does not work. `warning`: the cluster works, and needs an
        operator. `info`: nothing has to be done.
      enum: [critical, warning, info]
      x-enum-varnames: [SeverityCritical, SeverityWarning, SeverityInfo]
    Incident:
      type: object
      description: A cause, with all alarms that follow from it. Its texts are for people, and may change with any release.
      required: [kind, severity, text, cause, daemons, volumes, logs, steps, alarms]
      properties:
        kind: {x-go-type: AlarmKind, anyOf: [{$ref: '#/components/schemas/AlarmKind'}, {type: string}]}
        severity: {x-go-type: Severity, anyOf: [{$ref: '#/components/schemas/Severity'}, {type: string}]}
        text:
          type: string
          description: 'One sentence: `CAUSE since TIME (WHERE): EFFECT`, with the time in UTC, and without the parts that are absent.'
        cause: {type: string}
        since:
          type: string
          format: date-time
          x-go-type-skip-optional-pointer: false
          description: When it began; absent if that is not known.
        where: {type: string}
        effect: {type: string}
        detail:
          type: string
          description: More about the cause, such as the error that a gateway has reported.
        daemons: {$ref: '#/components/schemas/IncidentNames'}
        volumes: {$ref: '#/components/schemas/IncidentNames'}
        logs: {$ref: '#/components/schemas/IncidentNames'}
        steps:
          type: array
          description: What an operator can do, the most likely first.
          items: {$ref: '#/components/schemas/IncidentStep'}
        alarms:
          type: object
          description: The number of its alarms, by kind.
          additionalProperties: {type: integer}
    DestinationList:
      type: object
      required: [items, silences]
      properties:
        items: {type: array, items: {$ref: '#/components/schemas/Destination'}}
        silences: {type: array, items: {$ref: '#/components/schemas/Silence'}}
    Destination:
      type: object
      description: A place that is told of incidents.
      required: [name, open_incidents, waiting_messages]
      properties:
        name:
          type: string
          description: '`*` stands for a folder of destinations that this server can''t read.'
        kind:
          type: string
          description: '`mail`, `slack`, `ntfy`, `alertmanager`, `webhook` or `heartbeat`; absent if its file can''t be read.'
        host:
          type: string
          description: The host of its URL.
        severity:
          type: string
          description: The lowest severity that it is told of.
        sender:
          type: string
          description: The API server that sends to it; absent if none does yet.
        open_incidents:
          type: integer
          minimum: 0
          description: How many incidents have begun for it, and not ended.
        waiting_messages: {type: integer, minimum: 0}
        delivered_at:
          type: string
          format: date-time
          x-go-type-skip-optional-pointer: false
          description: When it has last taken a message other than a test.
        error:
          type: string
          description: Why it gets no messages.
        failing_since: {type: string, format: date-time, x-go-type-skip-optional-pointer: false}
    DestinationTest:
      type: object
      required: [server, delivered]
      properties:
        server:
          type: string
          description: The API server that has sent the message.
        delivered: {type: boolean}
        error: {type: string}
    SilenceRequest:
      type: object
      required: [seconds]
      additionalProperties: false
      properties:
        seconds:
          type: integer
          format: int64
          description: How long the silence lasts from now; at most 90 days.
          minimum: 1
          maximum: 7776000
      example: {seconds: 7200}
    Silence:
      type: object
      required: [kind, until]
      properties:
        kind:
          type: string
          description: The kind of the incidents that are not told, or `all`.
        until: {type: string, format: date-time}
    IncidentNames:
      type: object
      description: What an incident touches.
      required: [names, count]
      properties:
        names:
          type: array
          description: The first 20, the most severely affected first.
          maxItems: 20
          items: {type: string}
        count: {type: integer, minimum: 0}
    IncidentStep:
      type: object
      required: [command, purpose]
      properties:
        command: {type: string}
        purpose:
          type: string
          description: Where or when to run the command, or what it does.
    History:
      type: object
      required: [step_seconds, points]
      properties:
        step_seconds: {type: number, format: double, minimum: 0}
        points:
          type: array
          description: One for each step, the oldest first.
          items: {$ref: '#/components/schemas/HistoryPoint'}
    HistoryPoint:
      type: object
      required: [at, appends_per_second, bytes_per_second]
      properties:
        at:
          type: string
          format: date-time
          description: The end of the step.
        appends_per_second: {type: number, format: double, minimum: 0}
        bytes_per_second:
          type: number
          format: double
          description: Bytes of the log, with the records' headers.
          minimum: 0
        append_seconds:
          type: number
          format: double
          description: Mean time until an append was committed, as its writer measured it; absent without appends.
          minimum: 0
        store_lag_seconds:
          type: number
          format: double
          x-go-type-skip-optional-pointer: false
          description: Age of the oldest write that a volume's store did not have yet; absent without a report about a volume.
          minimum: 0
        guest: {$ref: '#/components/schemas/GuestRates'}
        volume_used_bytes:
          type: integer
          format: int64
          description: The sum of `used_bytes` in the volumes' reports.
        space: {$ref: '#/components/schemas/HistorySpace'}
    HistorySpace:
      type: object
      description: Only in the history of the whole cluster.
      x-go-type-skip-optional-pointer: false
      required: [size_bytes, used_bytes, stored_bytes, promised_bytes]
      properties:
        size_bytes: {type: integer, format: int64, description: The raw size of the store disks that work.}
        used_bytes: {type: integer, format: int64, description: What all copies take on these disks.}
        stored_bytes: {type: integer, format: int64, description: "What one copy of each volume takes, in any store."}
        promised_bytes: {type: integer, format: int64, description: The sum of all volumes' sizes.}
    AlarmKind:
      type: string
      enum: [not-ready, etcd-no-space, etcd-corrupt, etcd-nearly-full, daemon-down, daemon-unreachable, daemon-unhealthy, log-degraded, log-unavailable, replica-missing, replica-suspect, volume-damaged, volume-unavailable, volume-copies, volume-store, store-disk, quarantine, replacement, operators-paused, operators-braked, certificate, volatile-media, daemon-flapping, gateway-lost, volume-unstored, volume-writes-wait, volume-writes-fail, volume-unreconciled, record-outdated, publication-down, client-contested, etcd-member-down, credential-file, no-spare-room, host-manager, volume-undeleted, policy-late, backup-damaged, backup-target, retention-stopped, volume-split, master-key, key-token, destination, guest-freeze, guest-frozen, kit-outdated, mapping-unconfirmed, mapping-paths, gateway-outdated]
      x-enum-varnames: [AlarmNotReady, AlarmEtcdNoSpace, AlarmEtcdCorrupt, AlarmEtcdNearlyFull, AlarmDaemonDown, AlarmDaemonUnreachable, AlarmDaemonUnhealthy, AlarmLogDegraded, AlarmLogUnavailable, AlarmReplicaMissing, AlarmReplicaSuspect, AlarmVolumeDamaged, AlarmVolumeUnavailable, AlarmVolumeCopies, AlarmVolumeStore, AlarmStoreDisk, AlarmQuarantine, AlarmReplacement, AlarmOperatorsPaused, AlarmOperatorsBraked, AlarmCertificate, AlarmVolatileMedia, AlarmDaemonFlapping, AlarmGatewayLost, AlarmVolumeUnstored, AlarmVolumeWritesWait, AlarmVolumeWritesFail, AlarmVolumeUnreconciled, AlarmRecordOutdated, AlarmPublicationDown, AlarmClientContested, AlarmEtcdMemberDown, AlarmCredentialFile, AlarmNoSpareRoom, AlarmHostManager, AlarmVolumeUndeleted, AlarmPolicyLate, AlarmBackupDamaged, AlarmBackupTarget, AlarmRetentionStopped, AlarmVolumeSplit, AlarmMasterKey, AlarmKeyToken, AlarmDestination, AlarmGuestFreeze, AlarmGuestFrozen, AlarmKitOutdated, AlarmMappingUnconfirmed, AlarmMappingPaths, AlarmGatewayOutdated]
    Event:
      type: object
      description: A change of an object, with the object's present state unless it was deleted; or a new journal entry.
      required: [revision, kind, id]
      properties:
        revision: {type: integer, format: int64, minimum: 0}
        kind: {x-go-type: EventKind, anyOf: [{$ref: '#/components/schemas/EventKind'}, {type: string}]}
        id:
          type: string
          description: The `daemon_id`, the `log_id`, the `volume_id`, the `operator_id`, the `job_id`, or the journal entry's own ID.
        deleted:
          type: boolean
          description: The object was deleted; absent otherwise.
        daemon:
          type: object
          x-go-type-skip-optional-pointer: false
          allOf:
            - $ref: '#/components/schemas/Daemon'
        log:
          type: object
          x-go-type-skip-optional-pointer: false
          allOf:
            - $ref: '#/components/schemas/Log'
        volume:
          type: object
          x-go-type-skip-optional-pointer: false
          allOf:
            - $ref: '#/components/schemas/Volume'
        operator:
          type: object
          x-go-type-skip-optional-pointer: false
          allOf:
            - $ref: '#/components/schemas/OperatorStatus'
        journal:
          type: object
          x-go-type-skip-optional-pointer: false
          allOf:
            - $ref: '#/components/schemas/JournalEntry'
        job:
          type: object
          x-go-type-skip-optional-pointer: false
          allOf:
            - $ref: '#/components/schemas/Job'
    EventKind:
      type: string
      description: The kind of object that `id` names and that the event carries. Ignore events of a kind that you do not know.
      enum: [daemon, log, volume, operator, journal, job]
      x-enum-varnames: [EventDaemon, EventLog, EventVolume, EventOperator, EventJournal, EventJob]
    ProblemType:
      type: string
      enum:
        - about:blank
        - urn:graven:problem:invalid-request
        - urn:graven:problem:ttl-too-short
        - urn:graven:problem:unauthenticated
        - urn:graven:problem:token-invalid
        - urn:graven:problem:token-expired
        - urn:graven:problem:forbidden
        - urn:graven:problem:foreign-daemon
        - urn:graven:problem:foreign-log
        - urn:graven:problem:forbidden-origin
        - urn:graven:problem:not-found
        - urn:graven:problem:lease-expired
        - urn:graven:problem:method-not-allowed
        - urn:graven:problem:address-in-use
        - urn:graven:problem:conflict
        - urn:graven:problem:daemon-in-use
        - urn:graven:problem:set-behind
        - urn:graven:problem:last-copies
        - urn:graven:problem:key-in-use
        - urn:graven:problem:log-in-use
        - urn:graven:problem:daemon-of-host
        - urn:graven:problem:log-of-volume
        - urn:graven:problem:name-taken
        - urn:graven:problem:not-served
        - urn:graven:problem:other-host
        - urn:graven:problem:gateway-silent
        - urn:graven:problem:no-placement
        - urn:graven:problem:incarnation-ahead
        - urn:graven:problem:pool-cloned
        - urn:graven:problem:pool-mismatch
        - urn:graven:problem:pool-rolled-back
        - urn:graven:problem:pool-wiped
        - urn:graven:problem:replacement-abandoned
        - urn:graven:problem:replacement-in-progress
        - urn:graven:problem:stale-incarnation
        - urn:graven:problem:superseded
        - urn:graven:problem:daemon-gone
        - urn:graven:problem:events-gap
        - urn:graven:problem:precondition-failed
        - urn:graven:problem:too-large
        - urn:graven:problem:unsupported-media-type
        - urn:graven:problem:idempotency-mismatch
        - urn:graven:problem:rate-limited
        - urn:graven:problem:etcd-no-space
        - urn:graven:problem:unavailable
        - urn:graven:problem:job-conflict
        - urn:graven:problem:job-lost
        - urn:graven:problem:job-failed
        - urn:graven:problem:job-cancelled
        - urn:graven:problem:job-expired
        - urn:graven:problem:outcome-unknown
        - urn:graven:problem:jobs-unavailable
        - urn:graven:problem:loses-data
        - urn:graven:problem:store-full
        - urn:graven:problem:volume-damaged
        - urn:graven:problem:too-many-jobs
        - urn:graven:problem:store-unreachable
        - urn:graven:problem:transfer-failed
        - urn:graven:problem:range-not-satisfiable
        - urn:graven:problem:upload-incomplete
        - urn:graven:problem:not-a-disk
        - urn:graven:problem:quota-exceeded
        - urn:graven:problem:key-unusable
        - urn:graven:problem:key-unavailable
      x-enum-varnames: [ProblemBlank, ProblemInvalidRequest, ProblemTTLTooShort, ProblemUnauthenticated, ProblemTokenInvalid, ProblemTokenExpired, ProblemForbidden, ProblemForeignDaemon, ProblemForeignLog, ProblemForbiddenOrigin, ProblemNotFound, ProblemLeaseExpired, ProblemMethodNotAllowed, ProblemAddressInUse, ProblemConflict, ProblemDaemonInUse, ProblemSetBehind, ProblemLastCopies, ProblemKeyInUse, ProblemLogInUse, ProblemDaemonOfHost, ProblemLogOfVolume, ProblemNameTaken, ProblemNotServed, ProblemOtherHost, ProblemGatewaySilent, ProblemNoPlacement, ProblemIncarnationAhead, ProblemPoolCloned, ProblemPoolMismatch, ProblemPoolRolledBack, ProblemPoolWiped, ProblemReplacementAbandoned, ProblemReplacementInProgress, ProblemStaleIncarnation, ProblemSuperseded, ProblemDaemonGone, ProblemEventsGap, ProblemPreconditionFailed, ProblemTooLarge, ProblemUnsupportedMediaType, ProblemIdempotencyMismatch, ProblemRateLimited, ProblemEtcdNoSpace, ProblemUnavailable, ProblemJobConflict, ProblemJobLost, ProblemJobFailed, ProblemJobCancelled, ProblemJobExpired, ProblemOutcomeUnknown, ProblemJobsUnavailable, ProblemLosesData, ProblemStoreFull, ProblemVolumeDamaged, ProblemTooManyJobs, ProblemStoreUnreachable, ProblemTransferFailed, ProblemRangeNotSatisfiable, ProblemUploadIncomplete, ProblemNotADisk, ProblemQuotaExceeded, ProblemKeyUnusable, ProblemKeyUnavailable]
    Problem:
      type: object
      description: An error (RFC 9457).
      required: [type, title, status]
      properties:
        type: {x-go-type: ProblemType, anyOf: [{$ref: '#/components/schemas/ProblemType'}, {type: string}]}
        title:
          type: string
          description: The kind of error, as text.
        status:
          type: integer
          format: int32
          minimum: 400
          maximum: 599
        detail:
          type: string
          description: What went wrong and what to do, as text.
        instance:
          type: string
          description: Path of the request.
        request_id:
          type: string
          description: ID of the request, by which to find it in the server's log.
        fields:
          type: array
          description: The wrong fields of the request.
          items: {$ref: '#/components/schemas/FieldProblem'}
        placement:
          type: object
          x-go-type-skip-optional-pointer: false
          allOf:
            - $ref: '#/components/schemas/PlacementProblem'
        writer:
          type: object
          x-go-type-skip-optional-pointer: false
          description: For `log-in-use`, the writer that has the log open.
          allOf:
            - $ref: '#/components/schemas/Writer'
        epoch:
          type: integer
          format: int64
          description: For `superseded`, the log's epoch.
          minimum: 0
        job_id:
          type: string
          description: The job that has failed, or the job that is in the way.
      example:
        type: urn:graven:problem:invalid-request
        title: The request is invalid
        status: 400
        detail: 'capacity_bytes: must be a multiple of 4096'
        instance: /v1/logs
        request_id: 1f0c2b7d9e4a6a10
        fields:
          - {name: capacity_bytes, rule: must be a multiple of 4096}
    FieldProblem:
      type: object
      required: [name, rule]
      properties:
        name:
          type: string
          description: Path of the field in the body (`placement.media`), or the name of the parameter or header.
        rule:
          type: string
          description: The rule that the field breaks.
    PlacementProblem:
      type: object
      description: For `no-placement`, why too few daemons meet the placement rules.
      required: [rule, replicas, daemons, eligible, domains, removed]
      properties:
        rule:
          type: string
          description: |
            The rule that left fewer daemons than replicas: `daemons` (the cluster has too few), `down`, `draining`,
            `unreachable`, `read-only`, `degraded`, `exclude`, `media`, `transport`, `label`, `failure-domain-label` (the daemon
            lacks the label), `space`, `failure-domain`. If the request names a daemon, also `unknown`.
        replicas:
          type: integer
          description: Number of requested replicas.
        daemons:
          type: integer
          description: Number of daemons in the cluster.
        eligible:
          type: integer
          description: Number of daemons that meet all rules except the failure domain.
        domains:
          type: integer
          description: Number of failure domains that the eligible daemons are in.
        removed:
          type: object
          description: Number of daemons that each rule excluded.
          additionalProperties: {type: integer, minimum: 1}
        down_hosts:
          type: array
          description: Up to 16 hosts whose daemons are down or unreachable.
          items: {type: string}
        needed_bytes:
          type: integer
          format: int64
          description: The space of one replica or copy; absent if no daemon was excluded for lack of it.
          minimum: 0
        most_free_bytes:
          type: object
          description: The free space of the three daemons that have the most, among those that only lack space; by ID.
          additionalProperties: {type: integer, format: int64, minimum: 0}
