package apicall

import (
	"encoding/json"

	"github.com/gravenio/graven/openapi"
)

// SettingsOf returns the request that sets a policy, from any type with the same members in JSON.
func SettingsOf(policy any) (r openapi.SetPolicyRequest) {
	encoded, _ := json.Marshal(policy) // plain types
	_ = json.Unmarshal(encoded, &r)
	return r
}
