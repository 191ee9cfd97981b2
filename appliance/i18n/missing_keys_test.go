//go:build !race || long

package i18n

import (
	"go/ast"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	templateAction = regexp.MustCompile(`(?s)\{\{.*?\}\}`)
	templateKey    = regexp.MustCompile(`\bsay "([^"]+)"|"(?:label|hint)=([^"%]+)"`)
	templateJoined = regexp.MustCompile(`\bsay \(print "([^"]+)"`)
	templateField  = regexp.MustCompile(`\bfield \S+ "([^"]+)"(.*)`)
	quotedString   = regexp.MustCompile(`"[^"]*"`)
	dottedName     = regexp.MustCompile(`^[a-z][a-z0-9-]*(\.[a-z0-9-]+)+$`)
	// fileOrHostName matches the strings that only look like a message key.
	fileOrHostName = regexp.MustCompile(`\.(css|m?js|json|html|txt|md|xml|png|jpg|svg|ico|zip|tar|gz|db|toml|ya?ml|ics|vcf|php|img|key|local|arpa|org|com|net|io)$`)
)

// readSources returns the Go files and templates that can request a message, by their path in the module.
func readSources(t *testing.T) map[string]string {
	sources := map[string]string{}
	module := os.DirFS("../..")
	for _, top := range []string{"appliance", "cmd"} {
		err := fs.WalkDir(module, top, func(name string, e fs.DirEntry, err error) error {
			if err == nil && (e.Name() == "testdata" || e.Name() == "e2e") {
				return fs.SkipDir
			}
			if ext := path.Ext(name); err != nil || ext != ".go" && ext != ".html" || strings.HasSuffix(name, "_test.go") {
				return err
			}
			text, err := fs.ReadFile(module, name)
			sources[name] = string(text)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return sources
}

// addTemplateKeys adds the keys that a template requests, and returns all strings in its actions.
func addTemplateKeys(uses map[keyUse]bool, name, text string) (literals []string) {
	for _, action := range templateAction.FindAllString(text, -1) {
		for _, m := range templateKey.FindAllStringSubmatch(action, -1) {
			uses[keyUse{m[1] + m[2], name}] = true
		}
		for _, m := range templateJoined.FindAllStringSubmatch(action, -1) {
			uses[keyUse{m[1] + unknown, name}] = true
		}
		for _, m := range templateField.FindAllStringSubmatch(action, -1) {
			if !strings.Contains(m[2], "label=") && !strings.Contains(m[2], "said=") {
				uses[keyUse{"field." + m[1], name}] = true
			}
		}
		literals = append(literals, quotedString.FindAllString(action, -1)...)
	}
	return literals
}

func stringLiterals(file *ast.File) (literals []string) {
	for node := range ast.Preorder(file) {
		if lit, ok := node.(*ast.BasicLit); ok && lit.Kind == token.STRING {
			literals = append(literals, lit.Value)
		}
	}
	return literals
}

// findKeyUses returns the keys that the sources request, and their strings that look like a key.
func findKeyUses(t *testing.T, sources map[string]string) map[keyUse]bool {
	finder := newKeyFinder(t, sources)
	uses := finder.find()
	literals := map[string][]string{}
	for _, file := range finder.files {
		literals[file.path] = stringLiterals(file.File)
	}
	for name, text := range sources {
		if path.Ext(name) == ".html" {
			literals[name] = addTemplateKeys(uses, name, text)
		}
	}
	keys := slices.Sorted(English().Keys())
	for name, list := range literals {
		for _, literal := range list {
			if text := strings.Trim(literal, `"`); looksLikeKey(keys, text) {
				// A key in a table or a result can be completed at either end before it is used.
				uses[keyUse{unknown + text + unknown, name}] = true
			}
		}
	}
	return uses
}

// findMissingKeys returns the keys in the sources that no message has, and how many it has checked.
func findMissingKeys(t *testing.T, sources map[string]string) (missing []keyUse, checked int) {
	keys := slices.Sorted(English().Keys())
	uses := findKeyUses(t, sources)
	for use := range uses {
		if !matchesAny(keys, use.key) {
			missing = append(missing, use)
		}
	}
	return missing, len(uses)
}

// looksLikeKey reports whether a string has the form of a key, and begins as some message's key does.
func looksLikeKey(keys []string, text string) bool {
	first, _, _ := strings.Cut(text, ".")
	return dottedName.MatchString(text) && !fileOrHostName.MatchString(text) && hasPrefix(keys, first+".")
}

func hasPrefix(sorted []string, prefix string) bool {
	i, _ := slices.BinarySearch(sorted, prefix)
	return i < len(sorted) && strings.HasPrefix(sorted[i], prefix)
}

// matchesAny reports whether the sorted keys have a key, or for one with unknown parts, one that fits.
func matchesAny(keys []string, key string) bool {
	if _, found := slices.BinarySearch(keys, strings.Trim(key, unknown)); found || key == "" {
		return true
	}
	if !strings.Contains(key, unknown) {
		return false
	}
	pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(key), regexp.QuoteMeta(unknown), ".*") + "$")
	return slices.ContainsFunc(keys, pattern.MatchString)
}

func TestMessages_ExistForEveryKeyInTheSource(t *testing.T) {
	missing, checked := findMissingKeys(t, readSources(t))
	for _, use := range missing {
		t.Errorf("%s: no message has the key %s", use.place, use.key)
	}
	if checked < 3000 {
		t.Errorf("only %d keys found: the search is broken", checked)
	}
}

func TestFindMissingKeys_KnowsEachWayOfPassingAKey(t *testing.T) {
	sources := readSources(t)
	maps.DeleteFunc(sources, func(name, _ string) bool { return path.Dir(name) != "appliance/i18n" })
	sources["cmd/example/page.html"] = `{{say "no.1"}} {{say (print "no.2." .X)}} {{field .Form "no3"}} {{field .Form "x" "label=no.4"}}
		{{template "button" "rebuild.no5"}} {{say "rebuild.title"}}`
	sources["cmd/example/main.go"] = `package main
		import "redhen/appliance/i18n"
		const named = "no.6"
		var table = []row{{"rebuild.no7"}, {"rebuild.title"}}
		func refuse(name string) error { return i18n.Conflict("code", "rebuild.error."+name) }
		func (p page) say(a, key string) { p.tr.Translate(key) }
		func main() {
			tr.Translate(named)
			tr.FormatCount(1, "no8")
			tr.FormatCount(1, "house")
			refuse("no9")
			refuse("busy")
			p.say("", "no.10")
			key := "rebuild.title"
			key = "no.11"
			tr.Translate(key)
			tr.Translate("no.12." + state)
			tr.Translate(map[bool]string{true: "no.13"}[ok])
			_ = &i18n.Error{Key: "no.14"}
		}`
	missing, _ := findMissingKeys(t, sources)
	var got []string
	for _, use := range missing {
		got = append(got, use.key)
	}
	want := strings.Fields("no.1 no.2.* field.no3 no.4 *rebuild.no5* no.6 *rebuild.no7* count.no8 rebuild.error.no9 no.10 no.11 no.12.* no.13 no.14")
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}
