# Rules that an off-the-shelf linter knows. Our own are in test/lint. make fmt-check checks the format.
# tools/lint/go.mod pins the version. Choose one that conda-forge has, or the gate has to build it.
version: "2"

run:
  timeout: 30m # with cold caches, two CPUs need about 10 minutes
  tests: true

linters:
  default: none
  enable:
    - depguard
    - errcheck
    - errorlint
    - godot
    - godox
    - govet
    - ineffassign
    - misspell
    - nilnesserr
    - revive
    - staticcheck
    - unconvert
    - unparam
    - unused

  settings:
    # Which outside library belongs to whom. Which of our packages may import
    # which others is the table in test/lint/table.go.
    depguard:
      rules:
        everywhere:
          list-mode: lax
          deny:
            - pkg: log$
              desc: log with log/slog
            - pkg: math/rand$
              desc: use math/rand/v2 with a source of your own, so that a seed repeats a run
            - pkg: io/ioutil
              desc: use io and os
            - pkg: github.com/pkg/errors
              desc: wrap with fmt.Errorf and %w
            - pkg: github.com/stretchr/testify
              desc: compare with go-cmp or plain Go and say what was wanted
        etcd:
          list-mode: lax
          files: ["!**/store/*.go", "!**/store/internal/**", "!**/cmd/graven/**", "!**/cluster/**", "!**/test/controlplane/**", "!**/test/e2e/**", "!**/test/fleet/**", "!**/test/soak/**", "!**/test/testcluster/**", "!**/tools/bench/**", "!$test"]
          deny:
            - pkg: go.etcd.io/etcd
              desc: only store and its internal packages know etcd, cmd/graven embeds it, the hosts' manager runs it, and harnesses look at it
        flags:
          list-mode: lax
          files: ["!**/cmd/graven/**", "!**/test/e2e/etcd/**"]
          deny:
            - pkg: github.com/spf13
              desc: flags, environment and files are read in cmd/graven and handed on as Options
        http:
          list-mode: lax
          files: ["!**/server/**", "!**/openapi/**", "!**/cmd/graven/**", "!**/test/e2e/**", "!**/test/life/**", "!**/tools/compat/**"]
          deny:
            - pkg: github.com/go-chi
              desc: routing is server's
            - pkg: github.com/getkin/kin-openapi
              desc: validation against the contract is server's
        s3:
          list-mode: lax
          files: ["!**/volume/objects/**", "!**/test/miniotest/**"]
          deny:
            - pkg: github.com/minio
              desc: volume/objects is the only package that knows S3
        mail:
          list-mode: lax
          files: ["!**/server/notify/**"]
          deny:
            - pkg: github.com/wneessen/go-mail
              desc: server/notify is the only package that knows SMTP
        metrics:
          list-mode: lax
          files: ["!**/server/**", "!**/agent/**", "!**/store/**", "!**/cmd/graven/**"]
          deny:
            - pkg: github.com/prometheus
              desc: count in plain integers and let server, agent or cmd/graven export them

    errcheck:
      exclude-functions:
        # What a reader of our own output does with its terminal is its affair.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        - (*text/tabwriter.Writer).Flush

    godox:
      keywords: [TODO, FIXME, XXX, HACK]

    govet:
      enable:
        - nilness
        - unusedwrite

    revive:
      rules:
        # Everything exported says what it is.
        - name: exported
          arguments: [disableStutteringCheck]

    staticcheck:
      checks:
        - all
        # Package comments are test/lint's: it wants them in doc.go.
        - "-ST1000"

  exclusions:
    generated: strict
    rules:
      # A deferred Close comes after a Sync or after reads only; where its error
      # means something, Close is called by name and checked.
      - linters: [errcheck]
        source: "defer .*\\.Close\\(\\)|t\\.Cleanup"
      # Arguments that a test's helpers always get alike are for the reader's sake.
      - path: _test\.go
        linters: [unparam]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
