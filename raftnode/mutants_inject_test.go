//go:build long

package raftnode_test

import (
	"cmp"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const mutantMarker = "// mutant: "

// mutantSupportSource is the body of the file that is added to every package with a mutant. It
// selects the active mutant.
const mutantSupportSource = `
import ("os"; "sync")

var mistake, mistakenFor = os.Getenv("REDHEN_MISTAKE"), sync.Map{}

func firstTime(of any) bool { _, again := mistakenFor.LoadOrStore(of, true); return !again }
`

// injectAllMutants returns the source files with all mutants injected, keyed by their paths
// relative to raftnode/.
func injectAllMutants() (map[string]string, error) {
	files, remaining := map[string]string{}, map[string]mutant{}
	for _, m := range mutants {
		remaining[m.name] = m
	}
	visit := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		b, err := os.ReadFile(path)
		for text := string(b); err == nil && strings.Contains(text, mutantMarker); {
			var pkg string
			text, pkg, err = injectLastMutant(path, text, remaining)
			files[path], files[filepath.Join(filepath.Dir(path), "mistaken.go")] = text, "package "+pkg+mutantSupportSource
		}
		return err
	}
	err := errors.Join(filepath.WalkDir(".", visit), filepath.WalkDir("../appliance", visit), filepath.WalkDir("../provision/statedir", visit))
	if err == nil && len(remaining) > 0 {
		err = fmt.Errorf("no comment marks the place of %q", slices.Sorted(maps.Keys(remaining)))
	}
	return files, err
}

// injectLastMutant injects the mutant of the last marker in text and deletes that mutant from
// remaining. It returns the new text and the name of the file's package.
func injectLastMutant(path, text string, remaining map[string]mutant) (_, pkg string, _ error) {
	at := strings.LastIndex(text, mutantMarker)
	name, _, _ := strings.Cut(text[at+len(mutantMarker):], "\n")
	m, known := remaining[name]
	delete(remaining, name)
	file, err := parser.ParseFile(token.NewFileSet(), path, text, 0)
	if err != nil || !known {
		return "", "", cmp.Or(err, fmt.Errorf("%s: mistake %q is not in mutants_test.go, or is marked twice", path, name))
	}
	offset := func(p token.Pos) int { return int(p - file.FileStart) }
	isActive := fmt.Sprintf("mistake == %q", name)
	for n := range ast.Preorder(file) {
		if offset(n.Pos()) < at {
			continue
		}
		from, to := offset(n.Pos()), offset(n.End())
		switch test, isIf := n.(*ast.IfStmt); {
		case m.mutation == skipStatement:
			return text[:at] + "if !(" + isActive + ") {\n" + text[from:to] + "}" + text[to:], file.Name.Name, nil
		case m.mutation != forceCondition:
			return text[:at] + "if " + isActive + " {" + m.mutation + "}\n" + text[from:], file.Name.Name, nil
		case isIf:
			cond := offset(test.Cond.Pos())
			return text[:at] + text[from:cond] + isActive + " || " + text[cond:], file.Name.Name, nil
		}
		break
	}
	return "", "", fmt.Errorf("%s: mistake %q does not fit the statement below its mark", path, name)
}
