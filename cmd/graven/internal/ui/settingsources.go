package ui

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"

	"github.com/spf13/pflag"
	"github.com/spf13/viper"

	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/settings"
)

// givenSettings returns the settings that the environment or the config file provides, by name. A
// flag on the command line overrides both, and the environment overrides the file. file may be
// empty.
//
// Viper holds each value as a [settings.Value]. It leaves structs untouched, so 010 stays 010 and
// label keys keep their capitals and dots.
func givenSettings(flags *pflag.FlagSet, env map[string]settings.Value, file string, known []string) (map[string]settings.Value, error) {
	v := viper.NewWithOptions(viper.WithDecoderRegistry(configDecoder{file, known}))
	if file != "" {
		v.SetConfigType("yaml") // whatever the file's name ends with
		text, err := smallfile.Read(file, smallfile.MaxText)
		if err == nil {
			err = v.ReadConfig(bytes.NewReader(text))
		}
		if err != nil {
			return nil, configError(file, err)
		}
	}
	variables := map[string]any{}
	for name, value := range env {
		variables[name] = value
	}
	if err := errors.Join(v.MergeConfigMap(variables), v.BindPFlags(flags)); err != nil {
		return nil, err
	}
	given := map[string]settings.Value{}
	for _, name := range known {
		if value, ok := v.Get(name).(settings.Value); ok {
			given[name] = value
		}
	}
	return given, nil
}

// configDecoder decodes the config file for viper, and keeps the line of each value for error messages.
type configDecoder struct {
	file  string
	known []string
}

func (d configDecoder) Decoder(string) (viper.Decoder, error) { return d, nil }

func (d configDecoder) Decode(b []byte, into map[string]any) error {
	values, err := settings.Parse(b, d.file, d.known)
	for name, value := range values {
		into[name] = value
	}
	return err
}

// configError names the file in an error of viper.
func configError(file string, err error) error {
	if invalid, ok := errors.AsType[viper.ConfigParseError](err); ok {
		return fmt.Errorf("config file %s: %w", file, invalid.Unwrap())
	}
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("config file %s does not exist", file)
	}
	return fmt.Errorf("config file: %w", err)
}
