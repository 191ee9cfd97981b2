//go:build !race

package appliance_test

import (
	"errors"
	"go/ast"
	"go/build"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestManual_LimitsMatchConstants(t *testing.T) {
	sources := map[string]string{}
	for line := range strings.Lines(readFile(t, "testdata/limits.txt")) {
		if label, source, ok := strings.Cut(strings.TrimSpace(line), " = "); ok && line[0] != '#' {
			sources[label] = source
		}
	}
	loader := newConstantLoader()
	for _, row := range tableRows(readFile(t, "docs/reference/limits.md"), "limit") {
		label, value := row[0], row[1]
		name, unit, _ := strings.Cut(sources[label], " ")
		if name == "" {
			t.Errorf("%q is in limits.md twice, or is missing from testdata/limits.txt", label)
			continue
		}
		delete(sources, label)
		want, exact := constant.Int64Val(constant.ToInt(loader.lookup(t, name)))
		if want *= unitSize(unit); !exact || parseQuantity(value) != want {
			t.Errorf("limits.md gives %q as %s, but %s is %d", label, value, name, want)
		}
	}
	for label := range sources {
		t.Errorf("%q is in testdata/limits.txt, but not in limits.md", label)
	}
}

// parseQuantity converts a text such as "2,000", "8 MiB" or "30 days" to a count, to bytes or to
// nanoseconds. It returns zero for any other text.
func parseQuantity(text string) int64 {
	number, unit, _ := strings.Cut(text, " ")
	n, _ := strconv.ParseInt(strings.ReplaceAll(number, ",", ""), 10, 64)
	return n * unitSize(unit)
}

// unitSize returns the factor of a unit, or zero if the unit is unknown.
func unitSize(unit string) int64 {
	return map[string]int64{
		"": 1, "%": 1, "bytes": 1, "characters": 1, "pixels": 1,
		"KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "TiB": 1 << 40, "MB": 1e6, "GB": 1e9,
		"ms": int64(time.Millisecond), "seconds": int64(time.Second), "minutes": int64(time.Minute),
		"hour": int64(time.Hour), "hours": int64(time.Hour), "days": int64(24 * time.Hour),
	}[unit]
}

// constantLoader evaluates the constants of this module's packages, including unexported ones. To
// be fast, it skips function bodies and other modules, and ignores the type errors that result.
type constantLoader struct {
	fset     *token.FileSet
	packages map[string]*types.Package
}

func newConstantLoader() *constantLoader {
	return &constantLoader{token.NewFileSet(), map[string]*types.Package{}}
}

// lookup returns the value of a constant such as "provision/roster.MaxActiveBoxes".
func (l *constantLoader) lookup(t *testing.T, name string) constant.Value {
	t.Helper()
	dir, ident, _ := strings.Cut(name, ".")
	pkg, err := l.Import("redhen/" + dir)
	if err != nil {
		t.Fatalf("load %s: %v", name, err)
	}
	c, ok := pkg.Scope().Lookup(ident).(*types.Const)
	if !ok || c.Val().Kind() == constant.Unknown {
		t.Fatalf("%s is not a constant that this test can evaluate", name)
	}
	return c.Val()
}

// Import implements [types.Importer].
func (l *constantLoader) Import(path string) (*types.Package, error) {
	if pkg := l.packages[path]; pkg != nil {
		return pkg, nil
	}
	files, err := l.parse(path)
	if err != nil {
		return nil, err
	}
	config := types.Config{Importer: l, IgnoreFuncBodies: true, Error: func(error) {}}
	l.packages[path], _ = config.Check(path, l.fset, files, nil) // type errors are expected
	return l.packages[path], nil
}

func (l *constantLoader) parse(path string) (files []*ast.File, err error) {
	stubs := map[string]string{ // the parts of the standard library on which limits depend
		"crypto/sha256": "package sha256; const Size = 32",
		"time":          "package time; type Duration int64; const (Millisecond Duration = 1e6; Second = 1000 * Millisecond; Minute = 60 * Second; Hour = 60 * Minute)",
	}
	if stub, ok := stubs[path]; ok {
		f, err := parser.ParseFile(l.fset, path, stub, 0)
		return []*ast.File{f}, err
	}
	dir, ok := strings.CutPrefix(path, "redhen/")
	if !ok {
		return nil, errors.ErrUnsupported
	}
	pkg, err := build.ImportDir(filepath.Join(moduleRoot, dir), 0)
	if err != nil {
		return nil, err
	}
	for _, name := range pkg.GoFiles {
		f, err := parser.ParseFile(l.fset, filepath.Join(pkg.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	return files, nil
}
