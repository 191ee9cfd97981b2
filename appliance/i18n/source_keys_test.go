//go:build !race || long

package i18n

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// unknown stands for a part of a key that is computed at run time.
const unknown = "*"

// goFile is a parsed source file. dir is its directory relative to the module.
type goFile struct {
	*ast.File
	path, dir string
	imports   map[string]string // directories by package name
}

// keyUse is a message key in the source, which may have unknown parts.
type keyUse struct{ key, place string }

// keyFinder follows strings to the functions and fields that take a message key. A function takes a
// key if it passes a parameter on as one, so new helpers need no entry here.
type keyFinder struct {
	files     []goFile
	constants map[string]ast.Expr // by "DIR.NAME"
	// functions has the declarations by "DIR.NAME", and those of methods by methodID.
	functions map[string][]*ast.FuncDecl
	// keyParams has the patterns of the keys that a function requests. "$N" stands for its N-th argument.
	keyParams map[*ast.FuncDecl]map[string]bool
	uses      map[keyUse]bool
	hasGrown  bool
}

// scope is the place of an expression.
type scope struct {
	file goFile
	fn   *ast.FuncDecl // nil outside of functions
}

func methodID(dir, name string) string {
	if ast.IsExported(name) {
		return "()." + name
	}
	return dir + "()." + name
}

func newKeyFinder(t *testing.T, sources map[string]string) *keyFinder {
	f := &keyFinder{
		constants: map[string]ast.Expr{},
		functions: map[string][]*ast.FuncDecl{},
		keyParams: map[*ast.FuncDecl]map[string]bool{},
		uses:      map[keyUse]bool{},
	}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		if path.Ext(name) != ".go" {
			continue
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), name, sources[name], parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		f.addFile(goFile{File: parsed, path: name, dir: path.Dir(name), imports: map[string]string{}})
	}
	return f
}

func (f *keyFinder) addFile(file goFile) {
	f.files = append(f.files, file)
	for _, spec := range file.Imports {
		dir := strings.TrimPrefix(strings.Trim(spec.Path.Value, `"`), "redhen/")
		name := path.Base(dir)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		file.imports[name] = dir
	}
	for _, decl := range file.Decls {
		switch d := decl.(type) {
		case *ast.FuncDecl:
			id := file.dir + "." + d.Name.Name
			if d.Recv != nil {
				id = methodID(file.dir, d.Name.Name)
			}
			f.functions[id] = append(f.functions[id], d)
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				if v, ok := spec.(*ast.ValueSpec); ok && d.Tok == token.CONST && len(v.Values) == len(v.Names) {
					for i, name := range v.Names {
						f.constants[file.dir+"."+name.Name] = v.Values[i]
					}
				}
			}
		}
	}
}

// find returns the keys that the Go files request.
func (f *keyFinder) find() map[keyUse]bool {
	for f.hasGrown = true; f.hasGrown; {
		f.hasGrown = false
		for _, file := range f.files {
			for _, decl := range file.Decls {
				fn, _ := decl.(*ast.FuncDecl)
				for node := range ast.Preorder(decl) {
					f.visit(scope{file, fn}, node)
				}
			}
		}
	}
	return f.uses
}

func (f *keyFinder) visit(in scope, node ast.Node) {
	switch n := node.(type) {
	case *ast.CallExpr:
		patterns := f.patternsOf(in, n)
		if len(patterns) == 0 || followsHasMessage(in, n) {
			return
		}
		for _, pattern := range patterns {
			for _, key := range f.substitute(in, pattern, n.Args) {
				f.request(in, key)
			}
		}
	case *ast.CompositeLit:
		if !isErrorType(in, n.Type) {
			return
		}
		for _, element := range n.Elts {
			if field, ok := element.(*ast.KeyValueExpr); ok && isIdent(field.Key, "Key") {
				for _, key := range f.evaluate(in, field.Value, 0) {
					f.request(in, key)
				}
			}
		}
	}
}

// followsHasMessage reports whether the function has asked for a message before the call. Such a
// function chooses between optional messages.
func followsHasMessage(in scope, call *ast.CallExpr) bool {
	if in.fn == nil {
		return false
	}
	for node := range ast.Preorder(in.fn) {
		if s, ok := node.(*ast.SelectorExpr); ok && s.Sel.Name == "HasMessage" && s.Pos() < call.Pos() {
			return true
		}
	}
	return false
}

func isIdent(e ast.Expr, name string) bool {
	id, ok := e.(*ast.Ident)
	return ok && id.Name == name
}

func isErrorType(in scope, e ast.Expr) bool {
	if s, ok := e.(*ast.SelectorExpr); ok {
		return isIdent(s.X, "i18n") && s.Sel.Name == "Error"
	}
	return in.file.dir == "appliance/i18n" && isIdent(e, "Error")
}

var paramPattern = regexp.MustCompile(`\$\d`)

// request notes a key, or that the enclosing function takes a part of it from its caller.
func (f *keyFinder) request(in scope, key string) {
	f.uses[keyUse{paramPattern.ReplaceAllString(key, unknown), in.file.path}] = true
	isBounded := strings.Count(key, unknown)+strings.Count(key, "$") <= 3 && len(key) < 100 // a recursion could extend it forever
	if !paramPattern.MatchString(key) || !isBounded || f.keyParams[in.fn][key] {
		return
	}
	if f.keyParams[in.fn] == nil {
		f.keyParams[in.fn] = map[string]bool{}
	}
	f.keyParams[in.fn][key] = true
	f.hasGrown = true
}

// patternsOf returns the keys that a call requests. Without types, a method is known only by its name
// and its number of arguments, so all methods that fit must take a key.
func (f *keyFinder) patternsOf(in scope, call *ast.CallExpr) []string {
	var id string
	switch fun := call.Fun.(type) {
	case *ast.Ident:
		if in.fn != nil && len(assignmentsTo(in.fn, fun.Name)) > 0 {
			return nil // a closure hides the function
		}
		id = in.file.dir + "." + fun.Name
	case *ast.SelectorExpr:
		if fun.Sel.Name == "Translate" && len(call.Args) > 0 {
			return []string{"$0"}
		}
		id = methodID(in.file.dir, fun.Sel.Name)
		if pkg, ok := fun.X.(*ast.Ident); ok && in.file.imports[pkg.Name] != "" {
			id = in.file.imports[pkg.Name] + "." + fun.Sel.Name
		}
	}
	var common map[string]bool
	for _, fn := range f.functions[id] {
		if !accepts(fn, len(call.Args)) {
			continue
		}
		if common == nil {
			common = map[string]bool{}
			maps.Copy(common, f.keyParams[fn])
		}
		maps.DeleteFunc(common, func(pattern string, _ bool) bool { return !f.keyParams[fn][pattern] })
	}
	return slices.Collect(maps.Keys(common))
}

func accepts(fn *ast.FuncDecl, args int) bool {
	params := fn.Type.Params
	if n := len(params.List); n > 0 {
		if _, isVariadic := params.List[n-1].Type.(*ast.Ellipsis); isVariadic {
			return args >= params.NumFields()-1
		}
	}
	return args == params.NumFields()
}

// substitute returns the keys that a pattern gives with the arguments of a call.
func (f *keyFinder) substitute(in scope, pattern string, args []ast.Expr) []string {
	at := paramPattern.FindStringIndex(pattern)
	if at == nil {
		return []string{pattern}
	}
	values := []string{unknown}
	if i := int(pattern[at[0]+1] - '0'); i < len(args) {
		values = f.evaluate(in, args[i], 0)
	}
	return concatenate(concatenate([]string{pattern[:at[0]]}, values), f.substitute(in, pattern[at[1]:], args))
}

func concatenate(heads, tails []string) (all []string) {
	for _, head := range heads {
		for _, tail := range tails {
			all = append(all, head+tail)
		}
	}
	return all
}

// evaluate returns the values that a string expression can have.
func (f *keyFinder) evaluate(in scope, e ast.Expr, depth int) (values []string) {
	if depth > 4 {
		return []string{unknown}
	}
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil && e.Kind == token.STRING {
			return []string{text}
		}
	case *ast.BinaryExpr:
		left, right := f.evaluate(in, e.X, depth), f.evaluate(in, e.Y, depth)
		if len(left) > 1 && len(right) > 1 { // not every combination need occur
			right = []string{unknown}
		}
		return concatenate(left, right)
	case *ast.Ident:
		return f.evaluateName(in, e, depth+1)
	case *ast.IndexExpr:
		if table, ok := e.X.(*ast.CompositeLit); ok {
			for _, element := range table.Elts {
				if pair, ok := element.(*ast.KeyValueExpr); ok {
					element = pair.Value
				}
				values = append(values, f.evaluate(in, element, depth)...)
			}
			return values
		}
	case *ast.CallExpr:
		if isIdent(e.Fun, "string") {
			return f.evaluate(in, e.Args[0], depth)
		}
		if s, ok := e.Fun.(*ast.SelectorExpr); ok && isIdent(s.X, "cmp") && s.Sel.Name == "Or" {
			for _, arg := range e.Args {
				values = append(values, f.evaluate(in, arg, depth)...)
			}
			return values
		}
	}
	return []string{unknown}
}

func (f *keyFinder) evaluateName(in scope, id *ast.Ident, depth int) (values []string) {
	name := id.Name
	if in.fn != nil {
		assigned := assignmentsTo(in.fn, name)
		if slices.Contains(assigned, nil) {
			return []string{unknown}
		}
		assigned = slices.DeleteFunc(assigned, func(e ast.Expr) bool { return e.End() > id.Pos() })
		for _, e := range assigned {
			values = append(values, f.evaluate(in, e, depth)...)
		}
		if i := paramIndex(in.fn, name); i >= 0 && i < 10 && len(assigned) == 0 {
			return []string{"$" + strconv.Itoa(i)}
		}
	}
	if constant := f.constants[in.file.dir+"."+name]; constant != nil && len(values) == 0 {
		return f.evaluate(scope{file: in.file}, constant, depth)
	}
	values = slices.DeleteFunc(values, func(value string) bool { return value == "" }) // the initial value
	if len(values) == 0 {
		return []string{unknown}
	}
	return values
}

func paramIndex(fn *ast.FuncDecl, name string) int {
	var names []string
	for _, field := range fn.Type.Params.List {
		for _, id := range field.Names {
			names = append(names, id.Name)
		}
	}
	return slices.Index(names, name)
}

// assignmentsTo returns the expressions that a function assigns to a name. nil stands for any other
// way in which the name gets a value.
func assignmentsTo(fn *ast.FuncDecl, name string) (values []ast.Expr) {
	for node := range ast.Preorder(fn) {
		switch n := node.(type) {
		case *ast.AssignStmt:
			isPlain := len(n.Lhs) == len(n.Rhs) && (n.Tok == token.ASSIGN || n.Tok == token.DEFINE)
			for i, target := range n.Lhs {
				if isIdent(target, name) && isPlain {
					values = append(values, n.Rhs[i])
				} else if isIdent(target, name) {
					values = append(values, nil)
				}
			}
		case *ast.RangeStmt:
			if isIdent(n.Key, name) || isIdent(n.Value, name) {
				values = append(values, nil)
			}
		case *ast.FuncLit:
			if paramIndex(&ast.FuncDecl{Type: n.Type}, name) >= 0 {
				values = append(values, nil)
			}
		}
	}
	return values
}
