//go:build !race || long

package i18n

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	addMessagesCall = regexp.MustCompile(`i18ntest\.AddMessages\(([^)]*)\)`)
	translatedKey   = regexp.MustCompile(`(?:Translate\("|HasMessage\("|"@(?:de:)?)([a-z0-9.-]+)["|~]`)
	hasAllMessages  = regexp.MustCompile(`"redhen/appliance"|i18ntest\.AddAllMessages\(`)
)

// readTestPackages returns the concatenated test files of each directory, by its path in the module.
func readTestPackages(t *testing.T) map[string]string {
	packages := map[string]string{}
	module := os.DirFS("../..")
	for _, top := range []string{"appliance", "cmd"} {
		err := fs.WalkDir(module, top, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(module, name)
			packages[path.Dir(name)] += string(text)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return packages
}

// addedFeatures returns the names that the source passes to i18ntest.AddMessages.
func addedFeatures(source string) (names []string) {
	for _, call := range addMessagesCall.FindAllStringSubmatch(source, -1) {
		for _, quoted := range quotedString.FindAllString(call[1], -1) {
			names = append(names, strings.Trim(quoted, `"`))
		}
	}
	return names
}

// Without a feature's messages, Translate returns the key, and a test would only compare keys.
func TestTestPackages_AddTheMessagesThatTheyName(t *testing.T) {
	owners := readKeyOwners("en")
	checked := 0
	for dir, source := range readTestPackages(t) {
		if slices.Contains([]string{"appliance", "appliance/i18n", "cmd/redhen"}, dir) || hasAllMessages.MatchString(source) {
			continue
		}
		added := addedFeatures(source)
		for _, m := range translatedKey.FindAllStringSubmatch(source, -1) {
			feature := owners[m[1]]
			if feature == "" {
				continue
			}
			checked++
			if !slices.Contains(added, feature) {
				t.Errorf("the tests of %s name %s, so they must call i18ntest.AddMessages(%q)", dir, m[1], feature)
				added = append(added, feature)
			}
		}
	}
	if checked < 100 {
		t.Errorf("only %d keys found: the search is broken", checked)
	}
}
