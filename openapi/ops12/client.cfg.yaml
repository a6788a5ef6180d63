output: api.gen.go
generate:
  models: true
  client: true
additional-imports:
  - package: github.com/gravenio/graven/openapi
output-options:
  overlay: {path: ../ops11/successes.overlay.yaml}
  prefer-skip-optional-pointer: true
  prefer-skip-optional-pointer-with-omitzero: true
  name-normalizer: ToCamelCaseWithInitialisms
  additional-initialisms: [LSN, PID, RNIC, TTL]
  # All types are those of package openapi, so that values pass between old and new operations.
  user-templates:
    typedef.tmpl: |
      {{range .Types}}type {{.TypeName}} = openapi.{{.TypeName}}
      {{end}}
    param-types.tmpl: |
      {{range .}}{{range .TypeDefinitions}}type {{.TypeName}} = openapi.{{.TypeName}}
      {{end}}{{end}}
    request-bodies.tmpl: |
      {{range .}}{{$id := .OperationId}}{{range .Bodies}}{{if .IsSupported}}{{with .TypeDef $id}}type {{.TypeName}} = openapi.{{.TypeName}}
      {{end}}{{end}}{{end}}{{end}}
    constants.tmpl: "{{print}}\n"
    additional-properties.tmpl: "{{print}}\n"
    union.tmpl: "{{print}}\n"
    union-and-additional-properties.tmpl: "{{print}}\n"
