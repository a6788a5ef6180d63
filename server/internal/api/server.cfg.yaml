package: api
output: server.gen.go
generate:
  chi-server: true
  strict-server: true
additional-imports:
  - {alias: ., package: github.com/gravenio/graven/openapi}
output-options:
  overlay: {path: ../../../openapi/successes.overlay.yaml}
  prefer-skip-optional-pointer: true
  prefer-skip-optional-pointer-with-omitzero: true
  exclude-tags: [raw]
  name-normalizer: ToCamelCaseWithInitialisms
  additional-initialisms: [LSN, PID, RNIC, TTL]
