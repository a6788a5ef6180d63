package: openapi
output: client.gen.go
generate:
  client: true
output-options:
  overlay: {path: successes.overlay.yaml}
  prefer-skip-optional-pointer: true
  prefer-skip-optional-pointer-with-omitzero: true
  exclude-tags: [raw]
  name-normalizer: ToCamelCaseWithInitialisms
  additional-initialisms: [LSN, PID, RNIC, TTL]
