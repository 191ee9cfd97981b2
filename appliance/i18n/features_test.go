//go:build !race || long

package i18n

import (
	"errors"
	"go/ast"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// featureOf returns the feature to which a path in the module belongs, or "" if there is none.
func featureOf(name string) string {
	rest, isInFeature := strings.CutPrefix(name, "appliance/feature/")
	if !isInFeature {
		return ""
	}
	feature, _, _ := strings.Cut(rest, "/")
	return feature
}

// readKeyOwners returns the feature of each message of a language. It is "" for this package's own.
func readKeyOwners(lang string) map[string]string {
	folders := featureFolders()
	folders[""] = ownFiles
	owners := map[string]string{}
	for name, folder := range folders {
		for key := range mustReadMessages(map[string]fs.FS{name: folder}, lang) {
			owners[key] = name
		}
	}
	return owners
}

var featureImport = regexp.MustCompile(`"redhen/appliance/feature/([a-z0-9]+)`)

// visibleFeatures returns the features whose messages a feature may use: itself, all that it imports
// directly or indirectly, and "" for this package.
func visibleFeatures(sources map[string]string, feature string) []string {
	visible := []string{"", feature}
	for i := 1; i < len(visible) && feature != ""; i++ {
		for name, text := range sources {
			if featureOf(name) != visible[i] {
				continue
			}
			for _, m := range featureImport.FindAllStringSubmatch(text, -1) {
				if !slices.Contains(visible, m[1]) {
					visible = append(visible, m[1])
				}
			}
		}
	}
	return visible
}

// findForeignKeys returns the keys in the sources that exist, but only in features that their user
// does not import. The commands may use every key.
func findForeignKeys(t *testing.T, sources, owners map[string]string) (foreign []keyUse) {
	allKeys := slices.Sorted(maps.Keys(owners))
	usesByFeature := map[string][]keyUse{}
	for use := range findKeyUses(t, sources) {
		if path.Dir(use.place) != "cmd/redhen" {
			feature := featureOf(use.place)
			usesByFeature[feature] = append(usesByFeature[feature], use)
		}
	}
	for feature, uses := range usesByFeature {
		visible := visibleFeatures(sources, feature)
		keys := slices.DeleteFunc(slices.Clone(allKeys), func(key string) bool { return !slices.Contains(visible, owners[key]) })
		for _, use := range uses {
			key := use.key
			if _, isWhole := owners[strings.Trim(key, unknown)]; isWhole {
				key = strings.Trim(key, unknown)
			}
			if !matchesAny(keys, key) && matchesAny(allKeys, key) {
				foreign = append(foreign, keyUse{key, use.place})
			}
		}
	}
	return foreign
}

// A box with only some features must have all messages that it can show.
func TestMessages_BelongToTheirUserOrItsImports(t *testing.T) {
	owners := readKeyOwners("en")
	for _, use := range findForeignKeys(t, readSources(t), owners) {
		t.Errorf("%s uses %s of the feature %q, which it does not import; move the message to appliance/i18n",
			use.place, use.key, owners[use.key])
	}
}

func TestFindForeignKeys_FollowsImports(t *testing.T) {
	const uses = `; func f() { tr.Translate("own.x"); tr.Translate("a.x"); tr.Translate("b." + x) }`
	sources := map[string]string{
		"appliance/core/core.go":   `package core` + uses,
		"appliance/feature/a/a.go": `package a` + uses,
		"appliance/feature/b/b.go": `package b; import "redhen/appliance/feature/a/aapi"` + uses,
		"appliance/feature/c/c.go": `package c; import "redhen/appliance/feature/b"` + uses,
		"cmd/redhen/main.go":       `package main` + uses,
	}
	var got []string
	for _, use := range findForeignKeys(t, sources, map[string]string{"own.x": "", "a.x": "a", "b.x": "b"}) {
		got = append(got, path.Base(use.place)+" "+use.key)
	}
	slices.Sort(got)
	want := []string{"a.go b.*", "core.go a.x", "core.go b.*"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLanguages_KeepEachMessageInTheSameFeature(t *testing.T) {
	english := readKeyOwners("en")
	for _, tr := range Languages() {
		for key, owner := range readKeyOwners(tr.lang) {
			want, ok := english[key]
			if !ok {
				want = english[pluralSuffixPattern.ReplaceAllString(key, "")]
			}
			if owner != want {
				t.Errorf("%s, %s: the message is in the feature %q, and the English one in %q", tr.lang, key, owner, want)
			}
		}
	}
}

func TestFeatureFolders_HaveOnlyFilesThatAreRead(t *testing.T) {
	for feature, folder := range featureFolders() {
		err := fs.WalkDir(folder, ".", func(name string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() && (ForLanguage(path.Dir(name)) == nil || path.Ext(name) != ".txt") {
				t.Errorf("%s: %s is not LANGUAGE/SUBJECT.txt for a language of appliance/i18n", feature, name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// fmt.Errorf formats at once. In a package-level variable, it would keep the key of a feature's
// message instead of the text.
func TestFeatures_FormatNoMessageDuringInitialization(t *testing.T) {
	sources := readSources(t)
	maps.DeleteFunc(sources, func(name, _ string) bool { return featureOf(name) == "" })
	for _, file := range newKeyFinder(t, sources).files {
		for _, call := range initializingCalls(file) {
			if types.ExprString(call.Fun) == "fmt.Errorf" && slices.ContainsFunc(call.Args, file.mayBeFeatureError) {
				t.Errorf("%s: use i18n.Wrap for %s", file.path, types.ExprString(call))
			}
		}
	}
}

// initializingCalls returns the calls that give package-level variables their values.
func initializingCalls(file goFile) (calls []*ast.CallExpr) {
	for _, decl := range file.Decls {
		if d, ok := decl.(*ast.GenDecl); !ok || d.Tok != token.VAR {
			continue
		}
		ast.Inspect(decl, func(node ast.Node) bool {
			if call, ok := node.(*ast.CallExpr); ok {
				calls = append(calls, call)
			}
			_, runsLater := node.(*ast.FuncLit)
			return !runsLater
		})
	}
	return calls
}

// mayBeFeatureError reports whether e is neither a literal nor a value from outside the features.
func (file goFile) mayBeFeatureError(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.BasicLit:
		return false
	case *ast.SelectorExpr:
		return featureOf(file.imports[types.ExprString(e.X)]) != ""
	}
	return true
}

func TestWrap_FormatsOnDemand(t *testing.T) {
	cause := &Error{Key: "no such key"}
	err := Wrap("%w: %w", fs.ErrExist, cause)
	cause.Key = "copy"
	if got, want := err.Error(), "file already exists: Copy"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if !errors.Is(err, fs.ErrExist) || !errors.Is(err, cause) {
		t.Error("the error does not wrap both causes")
	}
}
