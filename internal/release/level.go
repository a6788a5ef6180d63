package release

// ClientLevel tells API servers which volumes the gateways of this source can maintain. Level 1 knows three copies,
// and level 2 staged writes.
const ClientLevel = 2
