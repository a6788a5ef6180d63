package: openapi
output: types.gen.go
generate:
  models: true
output-options:
  prefer-skip-optional-pointer: true
  prefer-skip-optional-pointer-with-omitzero: true
  skip-prune: true
  name-normalizer: ToCamelCaseWithInitialisms
  additional-initialisms: [LSN, PID, RNIC, TTL]
