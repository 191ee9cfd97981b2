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

const mark = "// mutant: "

// waking is what every package with a mistake gets.
const waking = `
import ("os"; "sync")

var mistake, mistakenFor = os.Getenv("REDHEN_MISTAKE"), sync.Map{}

func firstTime(of any) bool { _, again := mistakenFor.LoadOrStore(of, true); return !again }
`

// planted returns the source files with all mistakes, by their paths from raftnode/.
func planted() (map[string]string, error) {
	files, left := map[string]string{}, map[string]mutant{}
	for _, m := range mutants {
		left[m.name] = m
	}
	visit := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		b, err := os.ReadFile(path)
		for text := string(b); err == nil && strings.Contains(text, mark); {
			var pkg string
			text, pkg, err = plantLast(path, text, left)
			files[path], files[filepath.Join(filepath.Dir(path), "mistaken.go")] = text, "package "+pkg+waking
		}
		return err
	}
	err := errors.Join(filepath.WalkDir(".", visit), filepath.WalkDir("../appliance", visit))
	if err == nil && len(left) > 0 {
		err = fmt.Errorf("no comment marks the place of %q", slices.Sorted(maps.Keys(left)))
	}
	return files, err
}

// plantLast plants the last mistake that a source marks, and takes it out of left.
func plantLast(path, text string, left map[string]mutant) (_, pkg string, _ error) {
	at := strings.LastIndex(text, mark)
	name, _, _ := strings.Cut(text[at+len(mark):], "\n")
	m, known := left[name]
	delete(left, name)
	file, err := parser.ParseFile(token.NewFileSet(), path, text, 0)
	if err != nil || !known {
		return "", "", cmp.Or(err, fmt.Errorf("%s: mistake %q is not in mutants_test.go, or is marked twice", path, name))
	}
	offset := func(p token.Pos) int { return int(p - file.FileStart) }
	awake := fmt.Sprintf("mistake == %q", name)
	for n := range ast.Preorder(file) {
		if offset(n.Pos()) < at {
			continue
		}
		from, to := offset(n.Pos()), offset(n.End())
		switch test, isIf := n.(*ast.IfStmt); {
		case m.does == skip:
			return text[:at] + "if !(" + awake + ") {\n" + text[from:to] + "}" + text[to:], file.Name.Name, nil
		case m.does != always:
			return text[:at] + "if " + awake + " {" + m.does + "}\n" + text[from:], file.Name.Name, nil
		case isIf:
			cond := offset(test.Cond.Pos())
			return text[:at] + text[from:cond] + awake + " || " + text[cond:], file.Name.Name, nil
		}
		break
	}
	return "", "", fmt.Errorf("%s: mistake %q does not fit the statement below its mark", path, name)
}
