//go:build !race || long

package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/ops"
	"redhen/provision/testtier/testkit"
)

const openAPIFile = repositoryRoot + "appliance/frontend/api/ops/openapi.json"

func TestReference_API(t *testing.T) {
	source := goSource{t, map[string][]sourceFile{}}
	operations := documentedOperations(t, source)
	for _, op := range operations {
		checkRequestType(t, op)
	}
	checkGenerated(t, "api.md", "routes", routeTables(operations))
	if document := newOpenAPI(source, operations); *updateReference {
		if err := os.WriteFile(openAPIFile, []byte(document), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if document != readText(t, openAPIFile) {
		t.Error("openapi.json is stale; run: go test ./cmd/redhen -run Reference -update")
	}
}

func TestReference_Headers(t *testing.T) {
	var source string
	for _, dir := range []string{"boot", "frontend/*", "frontend/*/*", "feature/*", "feature/*/*", "feature/*/*/*"} {
		source += readSource(t, "appliance/"+dir)
	}
	checkSameNames(t, "api.md", findAll(`(?m)^### (Redhen-.*)`, readText(t, referenceDir+"api.md")), findAll(`"(Redhen-[\w-]+)"`, source))
}

// documentedOperation is an operation with the words of its declaration.
type documentedOperation struct {
	ops.Operation
	name, family string // the names of the variable and of its file
	summary      string // the first sentence of the doc comment
	details      string // the rest of the doc comment
}

// documentedOperations returns the operations that a box serves, sorted by family.
func documentedOperations(t *testing.T, source goSource) (all []documentedOperation) {
	var served []ops.Operation
	synctest.Test(t, func(t *testing.T) {
		env := appliancetest.New(t, testFeatures, appliancetest.Config{EnableWebUI: true})
		served = env.StartBox("oak", "Oak Street", env.Net.AddMachine()).Operations().Operations()
	})
	for _, file := range declarationFiles(t, source) {
		for spec, comment := range file.specs() {
			name, route := declaredRoute(spec)
			if route == "" {
				continue
			}
			i := slices.IndexFunc(served, func(op ops.Operation) bool { return op.Route == route })
			text, isDocumented := strings.CutPrefix(plainText(comment), name+" ")
			if i < 0 || !isDocumented {
				t.Fatalf("api.%s needs an implementation that a box serves, and a doc comment that starts with its name", name)
			}
			summary, details, _ := strings.Cut(capitalize(text), ". ")
			family := capitalize(strings.ReplaceAll(familyName(file), "_", " "))
			family = cmp.Or(familyTitles[family], family)
			all = append(all, documentedOperation{served[i], name, family, strings.TrimSuffix(summary, ".") + ".", details})
			served = slices.Delete(served, i, i+1)
		}
	}
	for _, op := range served {
		t.Fatalf("%s is declared neither in a package named …api nor in a file named …_api.go", op.Route)
	}
	slices.SortStableFunc(all, func(a, b documentedOperation) int { return cmp.Compare(a.family, b.family) })
	return all
}

// declarationFiles returns the files that declare operations, sorted by family.
func declarationFiles(t *testing.T, source goSource) (files []sourceFile) {
	for _, pattern := range []string{"feature/*", "feature/*/*api", "frontend/api/boxapi"} {
		dirs, err := fs.Glob(os.DirFS(repositoryRoot), "appliance/"+pattern)
		testkit.Must(t, err)
		for _, dir := range dirs {
			for _, file := range source.files("redhen/" + dir) {
				if strings.HasSuffix(dir, "api") || strings.HasSuffix(file.name, "_api.go") {
					files = append(files, file)
				}
			}
		}
	}
	slices.SortStableFunc(files, func(a, b sourceFile) int { return cmp.Compare(familyName(a)+".go", familyName(b)+".go") })
	return files
}

// familyName returns the name of a file without its directory and its suffixes.
func familyName(file sourceFile) string {
	return strings.TrimSuffix(strings.TrimSuffix(filepath.Base(file.name), ".go"), "_api")
}

// familyTitles has the titles of the families whose file name makes a poor one, or that belong to a
// larger family.
var familyTitles = map[string]string{
	"Addresses": "Network", "Directories": "Network", "Traffic": "Network", "Onlyathome": "Accounts", "Drill": "Maintenance",
	"Backup disk": "Backup", "Backup fetch": "Backup", "Rewind": "Files", "Takeover": "Removing a box",
	"Circle merge": "Merging circles", "Circle split": "Splitting a circle", "Datadisk": "Data disks", "Import": "Photo imports",
	"Openapi": "System", "Remove box": "Removing a box", "Selftest": "Maintenance", "Wait": "Maintenance",
	"Upload": "Files",
}

// declaredRoute returns the name and the route of an operation's declaration, so that its doc
// comment can be found. The route is empty for any other declaration.
func declaredRoute(spec ast.Spec) (name, route string) {
	variable, ok := spec.(*ast.ValueSpec)
	if !ok {
		return "", ""
	}
	for node := range ast.Preorder(variable) {
		if field, ok := node.(*ast.KeyValueExpr); ok && fmt.Sprint(field.Key) == "Route" {
			if literal, ok := field.Value.(*ast.BasicLit); ok {
				route, _ = strconv.Unquote(literal.Value) // the compiler has accepted the string
			}
		}
	}
	return variable.Names[0].Name, route
}

func capitalize(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

// accessNames are the names that appliance/docs/reference/access.md explains.
var accessNames = map[api.Access]string{api.AtMachine: "socket", api.BoxKeeper: "box keeper", api.Keeper: "keeper", api.User: "user"}

// routeTables returns a Markdown table for each family of operations.
func routeTables(operations []documentedOperation) string {
	var b strings.Builder
	for i, op := range operations {
		if i == 0 || op.family != operations[i-1].family {
			fmt.Fprintf(&b, "\n### %s\n\n| Route | Access | Purpose |\n|---|---|---|\n", op.family)
		}
		route, access := "`"+op.Route+"`", accessNames[op.Access]
		for _, alias := range op.Aliases {
			route += " (`" + strings.Fields(alias)[1] + "`)"
		}
		if op.Monitoring {
			access += ", monitoring"
		}
		if op.Harmless {
			access += ", harmless"
		}
		fmt.Fprintf(&b, "| %s | %s | %s |\n", route, access, op.summary)
	}
	return b.String()[1:] + "\n"
}

// checkRequestType checks that the client can send an operation's request and a box can read it.
func checkRequestType(t *testing.T, op documentedOperation) {
	fields, hasJSON := api.RequestFields(op.In)
	var tagged []string
	for _, f := range fields {
		kind := f.Type.Kind()
		isQueryType := kind == reflect.Bool || kind == reflect.Struct || reflect.Zero(f.Type).CanInt() || f.Type == reflect.TypeFor[[]string]()
		if kind != reflect.String && (f.PathName != "" || f.IsOwnLogin || !isQueryType) {
			t.Errorf("api.%s: field %s cannot have the type %v", op.name, f.Name, f.Type)
		}
		if f.PathName+f.QueryName != "" && f.Tag.Get("json") != "-" {
			t.Errorf(`api.%s: parameter %s needs the tag json:"-"`, op.name, f.Name)
		}
		if f.PathName != "" {
			tagged = append(tagged, f.PathName)
		}
	}
	slices.Sort(tagged)
	for _, pattern := range append([]string{op.Route}, op.Aliases...) {
		if wildcards := findAll(`\{(\w+)`, pattern); !slices.Equal(slices.Sorted(slices.Values(wildcards)), tagged) {
			t.Errorf("api.%s: the path tags %q do not fit %s", op.name, tagged, pattern)
		}
	}
	if _, isUpload := op.In.FieldByName("Upload"); hasJSON && (isUpload || strings.HasPrefix(op.Route, "GET ")) {
		t.Errorf("api.%s: the request cannot have a JSON body", op.name)
	}
	if op.Kind == ops.KindStream {
		if f, _ := op.Out.FieldByName("Error"); f.Type != reflect.TypeFor[*api.Error]() {
			t.Errorf("api.%s: a line of the stream needs a field Error", op.name)
		}
	}
}
