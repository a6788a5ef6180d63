package objects

import (
	"errors"
	"maps"
	"strings"

	"gopkg.in/ini.v1"

	"github.com/gravenio/graven/internal/files/textfile"
)

// awsProfile returns a profile's values in a file of the AWS tools. It does not use minio-go's reader of these files,
// which also runs the programs and asks the hosts that a profile names.
func awsProfile(content []byte, profile string) (map[string]string, error) {
	text, err := textfile.Decode(content)
	if err != nil {
		return nil, err
	}
	// As in the AWS tools, a value may have #, ;, quotes and backslashes.
	file, err := ini.LoadSources(ini.LoadOptions{
		InsensitiveKeys: true, IgnoreInlineComment: true, IgnoreContinuation: true, PreserveSurroundedQuote: true,
		AllowNestedValues: true, SkipUnrecognizableLines: true,
	}, text)
	if err != nil {
		return nil, errors.New(
			"it is no AWS credentials file") // the library's error quotes a line, which may have a key
	}
	values := map[string]string{}
	for _, section := range file.Sections() {
		if profileOf(section.Name()) == profile {
			maps.Copy(values, section.KeysHash())
		}
	}
	return values, nil
}

// profileOf returns the profile of a section: ~/.aws/config writes [profile NAME], with the name maybe in quotes.
func profileOf(section string) string {
	name, ok := strings.CutPrefix(strings.TrimSpace(section), "profile ")
	if !ok {
		return section
	}
	return strings.Trim(strings.TrimSpace(name), `"'`)
}
