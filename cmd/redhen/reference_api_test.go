//go:build !race || long

package main

import (
	"encoding"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/frontend/api"
)

func TestReference_APIRoutes(t *testing.T) {
	want := findAll(`"([A-Z]+ /v1/[^"]*)"`, readSource(t, "appliance/frontend/api/apiserver"))
	want = slices.DeleteFunc(want, func(route string) bool { return strings.HasSuffix(route, "/") }) // a degraded box forwards this prefix
	want = append(want, "GET "+api.SitePagesPath("{site}")+"{path...}")
	checkSameNames(t, "api.md", findAll("(?m)^\\* `([A-Z]+ /v1/[^`?]*)", readText(t, referenceDir+"api.md")), want)
}

func TestReference_Headers(t *testing.T) {
	source := readSource(t, "appliance") + readSource(t, "appliance/frontend/*") + readSource(t, "appliance/frontend/*/*")
	checkSameNames(t, "api.md", findAll(`(?m)^### (Redhen-.*)`, readText(t, referenceDir+"api.md")), findAll(`"(Redhen-[\w-]+)"`, source))
}

func TestReference_APITypes(t *testing.T) {
	s := &schema{t: t, types: map[string]reflect.Type{}, sections: map[string]string{}}
	// These bodies do not occur in the signature of a client method.
	bodies := []reflect.Type{
		reflect.TypeFor[api.ToggleRequest](), reflect.TypeFor[api.DrillConsentRequest](), reflect.TypeFor[api.SetAudienceRequest](), reflect.TypeFor[api.SetKeeperShareRequest](),
	}
	bodies = slices.Concat(bodies, signatureStructs(reflect.TypeFor[*api.Client]()), signatureStructs(reflect.TypeFor[api.ImportClient]()))
	var links []string
	for _, body := range bodies {
		links = append(links, s.describeType(body))
	}
	routes, _, _ := strings.Cut(readText(t, referenceDir+"api.md"), "<!-- generated")
	checkSameNames(t, "api.md", findAll(`(\[[A-Z]\w+\]\(#\w+\))`, routes), links)

	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(s.sections)) {
		b.WriteString("### " + name + "\n\n" + s.sections[name] + "\n")
	}
	checkGenerated(t, "api.md", "types", b.String())
}

// signatureStructs returns the JSON objects that occur in the signatures of a type's methods.
func signatureStructs(t reflect.Type) (found []reflect.Type) {
	for method := range t.Methods() {
		if method.Name != "StaticExportSource" && method.Name != "NewImportClient" { // these send no request
			found = append(found, structsIn(method.Type)...)
		}
	}
	return found
}

// structsIn returns the structs with exported fields that t is, lists, takes or returns.
func structsIn(t reflect.Type) (found []reflect.Type) {
	switch t.Kind() {
	case reflect.Func:
		for _, part := range slices.Concat(slices.Collect(t.Ins()), slices.Collect(t.Outs())) {
			found = append(found, structsIn(part)...)
		}
	case reflect.Slice:
		return structsIn(t.Elem())
	case reflect.Struct:
		if t.Field(0).IsExported() {
			return []reflect.Type{t}
		}
	}
	return found
}

// schema describes the JSON encoding of Go types in Markdown.
type schema struct {
	t        *testing.T
	types    map[string]reflect.Type // by heading
	sections map[string]string       // by heading
}

// describeType returns the JSON type of t. For an object it adds a section and returns a link to it.
func (s *schema) describeType(t reflect.Type) string {
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		return s.describeType(t.Elem())
	case t == reflect.TypeFor[time.Time]():
		return "time"
	case t == reflect.TypeFor[time.Duration]():
		return "nanoseconds"
	case t.Implements(reflect.TypeFor[json.Marshaler]()):
		s.t.Fatalf("cannot describe %v, which has its own JSON encoding", t)
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()), kind == reflect.String:
		return "string"
	case kind == reflect.Bool:
		return "boolean"
	case t == reflect.TypeFor[[]byte]():
		return "base64 string"
	case kind == reflect.Slice, kind == reflect.Array:
		return "array of " + s.describeType(t.Elem())
	case kind == reflect.Map:
		return "map of " + s.describeType(t.Elem())
	case kind == reflect.Struct:
		return s.addSection(t)
	}
	return "number"
}

func (s *schema) addSection(t reflect.Type) (link string) {
	name := t.Name()
	if pkg := path.Base(t.PkgPath()); pkg != "api" {
		name = strings.ToUpper(pkg[:1]) + pkg[1:] + name
	}
	if known, ok := s.types[name]; !ok {
		s.types[name] = t
		s.sections[name] = s.describeFields(t)
	} else if known != t {
		s.t.Fatalf("%v and %v need different headings", known, t)
	}
	return "[" + name + "](#" + strings.ToLower(name) + ")"
}

// describeFields returns a list item for each field of a struct.
func (s *schema) describeFields(t reflect.Type) (list string) {
	comments := s.fieldComments(t)
	for f := range t.Fields() {
		name, options := jsonName(f)
		switch {
		case f.Anonymous && f.Tag == "":
			list += s.describeFields(f.Type)
		case f.IsExported() && name != "-":
			kind := s.describeType(f.Type)
			if strings.Contains(options, "omit") {
				kind += ", optional"
			}
			item := "* `" + name + "` (" + kind + s.listValues(f.Type) + "): " + fieldMeaning(t, f, comments)
			list += wrapLine(strings.TrimSuffix(item, ": "), "  ")
		}
	}
	return list
}

func jsonName(f reflect.StructField) (name, options string) {
	if name, options, _ = strings.Cut(f.Tag.Get("json"), ","); name == "" {
		name = f.Name
	}
	return name, options
}

// fieldMeaning returns the comment of a field, with JSON names in place of Go names. Without a
// comment, it refers to a field whose comment covers this one, or spells out the Go name.
func fieldMeaning(t reflect.Type, f reflect.StructField, comments map[string]string) string {
	words := regexp.MustCompile(`\b[A-Z]\w*`)
	if comments[f.Name] != "" {
		text := strings.NewReplacer("[", "", "]", "").Replace(comments[f.Name])
		if !strings.HasPrefix(text, f.Name+" and ") {
			text = strings.TrimPrefix(strings.TrimPrefix(text, f.Name+" "), "is ")
		}
		return words.ReplaceAllStringFunc(text, func(word string) string {
			if other, ok := t.FieldByName(word); ok {
				if name, _ := jsonName(other); name != "-" {
					return "`" + name + "`"
				}
			}
			return word
		})
	}
	for other := range t.Fields() {
		if name, _ := jsonName(other); name != "-" && other.Index[0] < f.Index[0] && slices.Contains(words.FindAllString(comments[other.Name], -1), f.Name) {
			return "see `" + name + "`"
		}
	}
	if name, _ := jsonName(f); strings.EqualFold(name, f.Name) {
		return ""
	}
	return strings.ToLower(regexp.MustCompile(`([a-z])([A-Z])|([A-Z])([A-Z][a-z])`).ReplaceAllString(f.Name, "$1$3 $2$4"))
}

// listValues names the constants of a string type, unless there are many.
func (s *schema) listValues(t reflect.Type) string {
	if t.Kind() != reflect.String || t.PkgPath() == "" {
		return ""
	}
	values := findAll(`\w +`+t.Name()+` = "([^"]+)"`, readSource(s.t, strings.TrimPrefix(t.PkgPath(), "redhen/")))
	if len(values) == 0 || len(values) > 12 {
		return ""
	}
	return "; one of `" + strings.Join(values, "`, `") + "`"
}

// fieldComments returns the comments of a struct's fields by Go name.
func (s *schema) fieldComments(t reflect.Type) map[string]string {
	comments := map[string]string{}
	for _, name := range sourceFiles(strings.TrimPrefix(t.PkgPath(), "redhen/")) {
		source := readText(s.t, name)
		if !strings.Contains(source, t.Name()+" struct") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.ParseComments)
		if err != nil {
			s.t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			if spec, ok := node.(*ast.TypeSpec); ok && spec.Name.Name == t.Name() {
				for _, field := range spec.Type.(*ast.StructType).Fields.List {
					for _, id := range field.Names {
						comments[id.Name] = strings.TrimSpace(field.Doc.Text() + field.Comment.Text())
					}
				}
			}
		}
	}
	return comments
}
