package apicall

import (
	"encoding/json"
	"fmt"

	"github.com/gravenio/graven/openapi"
)

// Checked returns an error if the request has failed, or if the answer is a problem.
func Checked[R openapi.Response](rsp R, err error) (R, error) {
	if err != nil {
		return rsp, err
	}
	return rsp, openapi.Check(rsp)
}

// Answer is [Checked], and returns the decoded body.
func Answer[T any](rsp openapi.Response, err error) (T, error) {
	if _, err := Checked(rsp, err); err != nil {
		var none T
		return none, err
	}
	return Decoded[T](rsp.GetBody())
}

// Decoded decodes the body of an answer, for callers that also need its bytes or headers.
func Decoded[T any](body []byte) (T, error) {
	var v T
	if err := json.Unmarshal(body, &v); err != nil {
		return v, fmt.Errorf("read the API's answer: %w", err)
	}
	return v, nil
}

// PageSize is how many items the client requests at once.
const PageSize = 1000

// listBody is the body of a list. Items stay as the API wrote them.
type listBody struct {
	Items    []json.RawMessage `json:"items"`
	Continue string            `json:"continue,omitempty"`
}

// FetchAll follows a list to its end and returns one body with every item.
func FetchAll(fetch func(from *string, limit *int32) (openapi.Response, error)) ([]byte, error) {
	all := listBody{Items: []json.RawMessage{}}
	limit := int32(PageSize)
	var from *string
	for {
		rsp, err := Checked(fetch(from, &limit))
		if err != nil {
			return nil, err
		}
		var page listBody
		if err := json.Unmarshal(rsp.GetBody(), &page); err != nil {
			return nil, fmt.Errorf("read a list of the API: %w", err)
		}
		all.Items = append(all.Items, page.Items...)
		if page.Continue == "" || from != nil && page.Continue == *from {
			return json.Marshal(all)
		}
		from = &page.Continue
	}
}
