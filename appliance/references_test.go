//go:build !race

package appliance_test

import (
	"go/ast"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	fileNamePattern        = regexp.MustCompile(`[\w./*:-]+\.(go|md)\b`)
	markdownLinkPattern    = regexp.MustCompile(`\]\(([^)#\s]+)[^)]*\)`)
	numberedSectionPattern = regexp.MustCompile(`DESIGN(\.md)?\s*§`)
)

// exampleFolder is the folder that readers of the contributing guide create.
const exampleFolder = "disconnect/"

// Every Go or Markdown file that a comment or a document names must exist in the repository, and so
// must every link target in a document. A file of another project must be named by its https://
// URL.
func TestReferences_NamedFilesExist(t *testing.T) {
	paths, texts := collectDocText(t)
	for from, text := range texts {
		missing := func(name string) {
			t.Errorf("%s names %s, which is not there", from, name)
		}
		for _, name := range fileNamePattern.FindAllString(text, -1) {
			if !strings.ContainsAny(name, "*:") && !strings.HasPrefix(name, exampleFolder) && !referenceExists(paths, from, name) {
				missing(name)
			}
		}
		if numberedSectionPattern.MatchString(text) {
			missing("a numbered section of a design")
		}
		for _, link := range markdownLinkPattern.FindAllStringSubmatch(text, -1) {
			if to := link[1]; path.Ext(from) == ".md" && !strings.Contains(to, ":") && !slices.Contains(paths, path.Join(path.Dir(from), to)) {
				missing(to)
			}
		}
	}
}

// referenceExists reports whether name refers to an existing file, relative to the folder of the
// file from or to any folder above it.
func referenceExists(paths []string, from, name string) bool {
	for from != "." {
		if from = path.Dir(from); slices.Contains(paths, path.Join(from, name)) {
			return true
		}
	}
	return false
}

// collectDocText returns all paths in the repository. It also returns, by path, the text of each
// Markdown file and the comments of each Go file.
func collectDocText(t *testing.T) (paths []string, texts map[string]string) {
	t.Helper()
	texts = map[string]string{}
	err := fs.WalkDir(os.DirFS(moduleRoot), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (name == "out" || name[0] == '.' && name != "." && name != ".ci" && name != ".github") {
			return fs.SkipDir
		}
		if paths = append(paths, name); path.Ext(name) != ".md" || strings.HasPrefix(name, "appliance/feature/websites/templates/") { // site templates are web pages and have their own test
			return nil
		}
		b, err := os.ReadFile(path.Join(moduleRoot, name))
		texts[name] = string(b)
		return err
	})
	if err != nil || texts["README.md"] == "" {
		t.Fatalf("no texts found: %v", err)
	}
	forEachGoFile(t, func(pkg, file string, f *ast.File) {
		for _, c := range f.Comments {
			texts[path.Join(pkg, path.Base(file))] += c.Text()
		}
	})
	return paths, texts
}
