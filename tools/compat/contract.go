package main

import (
	"fmt"
	"path/filepath"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/oasdiff/oasdiff/checker"
	"github.com/oasdiff/oasdiff/diff"
	"github.com/oasdiff/oasdiff/load"
)

// levels says where the API's promise differs from oasdiff's defaults: requests that work keep
// their meaning, and responses only gain members and values of enums.
func levels() map[string]checker.Level {
	return map[string]checker.Level{
		checker.ResponseOptionalPropertyRemovedId:     checker.ERR,
		checker.OptionalResponseHeaderRemovedId:       checker.ERR,
		checker.APIOperationIdRemovedId:               checker.ERR,
		checker.APISchemasRemovedId:                   checker.ERR,
		checker.RequestParameterDefaultValueChangedId: checker.ERR,
		checker.RequestParameterDefaultValueRemovedId: checker.ERR,
		checker.RequestPropertyDefaultValueChangedId:  checker.ERR,
		checker.RequestPropertyDefaultValueRemovedId:  checker.ERR,
		checker.ResponsePropertyEnumValueAddedId:      checker.INFO,
	}
}

// compareContracts compares the two versions of openapi/openapi.yaml.
func compareContracts(released, current source) (changes []string, err error) {
	before, err := released.contract()
	if err != nil {
		return nil, err
	}
	after, err := current.contract()
	if err != nil {
		return nil, err
	}
	difference, operations, err := diff.GetWithOperationsSourcesMap(diff.NewConfig(), before, after)
	if err != nil {
		return nil, fmt.Errorf("compare the contracts: %w", err)
	}
	config := checker.NewConfig(checker.GetAllChecks(), checker.WithSeverityLevels(levels()))
	for _, c := range checker.CheckBackwardCompatibilityUntilLevel(config, difference, operations, checker.WARN) {
		where := "contract"
		if c.GetPath() != "" {
			where = c.GetOperation() + " " + c.GetPath()
		}
		changes = append(changes, fmt.Sprintf("HTTP: %s: %s", where, c.GetUncolorizedText(checker.NewDefaultLocalizer())))
	}
	return changes, nil
}

func (s source) contract() (*load.SpecInfo, error) {
	return load.NewSpecInfo(openapi3.NewLoader(), load.NewSource(filepath.Join(s.dir, "openapi/openapi.yaml")), load.WithFlattenAllOf(), load.WithFlattenParams())
}
