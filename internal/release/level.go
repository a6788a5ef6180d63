package release

// ClientLevel tells API servers which volumes the gateways of this source can maintain. Level 1 knows three copies.
const ClientLevel = 1
