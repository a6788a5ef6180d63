# The Go methods of these operations were released without an argument for parameters, so the generator must not see
# their headers. Go clients set the headers with a RequestEditorFn.
overlay: 1.0.0
info: {title: Released Go signatures, version: v1}
actions:
  - {target: "$.paths['/v1/volumes/{volume}/resize'].post.parameters", remove: true}
  - {target: "$.paths['/v1/volumes/{volume}/snapshots/{snapshot}'].delete.parameters", remove: true}
  - {target: "$.paths['/v1/volumes/{volume}/limits'].put.parameters", remove: true}
  - {target: "$.paths['/v1/volumes/{volume}/protection'].patch.parameters", remove: true}
  - {target: "$.paths['/v1/volumes/{volume}/name'].put.parameters", remove: true}
  - {target: "$.paths['/v1/volumes/{volume}/copies/policy'].put.parameters", remove: true}
