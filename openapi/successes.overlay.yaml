# Every error is a problem, which openapi.Check reads and the server writes in one place. So the generator need not
# see the error statuses, for each of which it would export several types.
overlay: 1.0.0
info: {title: Only successful answers, version: v1}
actions:
  - {target: "$.paths.*.*.responses['400']", remove: true}
  - {target: "$.paths.*.*.responses['404']", remove: true}
  - {target: "$.paths.*.*.responses['409']", remove: true}
  - {target: "$.paths.*.*.responses['410']", remove: true}
  - {target: "$.paths.*.*.responses['412']", remove: true}
  - {target: "$.paths.*.*.responses['413']", remove: true}
  - {target: "$.paths.*.*.responses['416']", remove: true}
  - {target: "$.paths.*.*.responses['422']", remove: true}
  - {target: "$.paths.*.*.responses['429']", remove: true}
  - {target: "$.paths.*.*.responses['503']", remove: true}
  - {target: "$.paths.*.*.responses['default']", remove: true}
