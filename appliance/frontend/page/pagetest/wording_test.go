package pagetest

import (
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"redhen/appliance/i18n/i18ntest"
	"redhen/provision/testtier/testkit"
)

func init() { i18ntest.AddAllMessages() }

var (
	keyPattern = regexp.MustCompile(`^@(\w\w:)?[a-z][a-z0-9.-]*([|~]|$)`)
	otherUse   = regexp.MustCompile(`^@(.*\.(org|com|test|example)|[a-z]+)$`) // such as the end of an email address
	// searchCall matches the functions that report whether they found a text.
	searchCall = regexp.MustCompile(`^(strings|bytes|pagetest)\.(Contains|HasPrefix|HasSuffix)$|\.([hH]asText|Has)$`)
	// lenientCall matches the functions that succeed if a text is absent.
	lenientCall = regexp.MustCompile(`^(strings\.(Cut|Index)|pagetest\.Between)$|([wW]antNo|assertNo|TextGone)\w*$`)
	failCall    = regexp.MustCompile(`\.(Error|Fatal|fail)\w*$`)
)

// TestTests_NameMessagesByKey reads the tests of all tiers. They must not quote a message in a check
// that passes if the text is absent, and each key that they name must exist. The comment "not a
// message" exempts a line that searches a log, the manual or the output of another program.
func TestTests_NameMessagesByKey(t *testing.T) {
	files, keys := token.NewFileSet(), 0
	check := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") || strings.Contains(path, "pagetest") {
			return err
		}
		source := testkit.Value(os.ReadFile(path))
		lines := bytes.Split(source, []byte("\n"))
		file := testkit.Value(parser.ParseFile(files, path, source, 0))
		for n := range ast.Preorder(file) {
			for _, arg := range textsThatMayBeAbsent(n) {
				if bytes.Contains(lines[files.Position(arg.Pos()).Line-1], []byte("// not a message")) {
					continue
				}
				forEachLiteral(arg, func(text string) {
					if err := CheckNotWording(text); err != nil {
						t.Errorf("%v: %v", files.Position(arg.Pos()), err)
					}
				})
			}
			if lit, ok := n.(*ast.BasicLit); ok && keyPattern.MatchString(unquote(lit)) && !otherUse.MatchString(unquote(lit)) {
				if _, err := messagePattern(unquote(lit)); err != nil {
					t.Errorf("%v: %v", files.Position(lit.Pos()), err)
				}
				keys++
			}
		}
		return nil
	}
	for _, dir := range []string{"appliance", "cmd"} { // lower layers cannot import the messages
		testkit.Must(t, filepath.WalkDir("../../../../"+dir, check))
	}
	if keys < 100 {
		t.Errorf("found only %d keys: the search is broken", keys)
	}
}

// textsThatMayBeAbsent returns the texts that n searches for without failing if they are absent.
func textsThatMayBeAbsent(n ast.Node) []ast.Expr {
	var cond ast.Expr
	var body []ast.Stmt
	switch n := n.(type) {
	case *ast.CallExpr:
		if lenientCall.MatchString(types.ExprString(n.Fun)) {
			return n.Args
		}
	case *ast.ReturnStmt: // a condition to wait for
		if len(n.Results) == 1 {
			return searchesThatMakeTrue(n.Results[0], false)
		}
	case *ast.IfStmt:
		cond, body = n.Cond, n.Body.List
	case *ast.CaseClause:
		if len(n.List) == 1 {
			cond, body = n.List[0], n.Body
		}
	}
	for _, s := range body {
		if s, ok := s.(*ast.ExprStmt); ok {
			if call, ok := s.X.(*ast.CallExpr); ok && failCall.MatchString(types.ExprString(call.Fun)) {
				return searchesThatMakeTrue(cond, true)
			}
		}
	}
	return nil
}

// searchesThatMakeTrue returns the texts whose presence (if found is set) or absence makes cond true.
func searchesThatMakeTrue(cond ast.Expr, found bool) []ast.Expr {
	switch e := ast.Unparen(cond).(type) {
	case *ast.UnaryExpr:
		return searchesThatMakeTrue(e.X, !found)
	case *ast.BinaryExpr:
		if e.Op == token.LAND || e.Op == token.LOR {
			return append(searchesThatMakeTrue(e.X, found), searchesThatMakeTrue(e.Y, found)...)
		}
	case *ast.CallExpr:
		if found && searchCall.MatchString(types.ExprString(e.Fun)) {
			return e.Args[len(e.Args)-1:]
		}
	}
	return nil
}

// forEachLiteral calls fn for the string literals that make up e. It follows constants, and loop
// variables that range over a literal list.
func forEachLiteral(e ast.Expr, fn func(string)) {
	var parts []ast.Expr
	switch e := e.(type) {
	case *ast.BasicLit:
		fn(unquote(e))
	case *ast.BinaryExpr:
		if lit, ok := e.X.(*ast.BasicLit); !ok || !strings.HasPrefix(unquote(lit), "@") {
			parts = []ast.Expr{e.X, e.Y}
		}
	case *ast.CompositeLit:
		parts = e.Elts
	case *ast.UnaryExpr: // the parser records "range list" as the value of a loop variable
		parts = []ast.Expr{e.X}
	case *ast.Ident:
		if e.Obj == nil {
			return
		}
		switch decl := e.Obj.Decl.(type) {
		case *ast.ValueSpec:
			for i, value := range decl.Values {
				if decl.Names[i].Name == e.Name {
					parts = append(parts, value)
				}
			}
		case *ast.AssignStmt:
			if len(decl.Rhs) == 1 {
				parts = decl.Rhs
			}
		}
	}
	for _, part := range parts {
		forEachLiteral(part, fn)
	}
}

func unquote(lit *ast.BasicLit) string {
	text, _ := strconv.Unquote(lit.Value) // empty for a number
	return text
}
