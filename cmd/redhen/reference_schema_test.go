//go:build !race || long

package main

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"iter"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// object is a JSON object of the OpenAPI document.
type object = map[string]any

// schemas describes the JSON encoding of Go types in JSON Schema.
type schemas struct {
	source goSource
	types  map[string]reflect.Type // by name
	named  object                  // the schemas of structs, by name
}

// describe returns the schema of t. In a request, every field is optional and unknown fields are
// rejected.
func (s schemas) describe(t reflect.Type, inRequest bool) object {
	switch kind := t.Kind(); {
	case kind == reflect.Pointer:
		return s.describe(t.Elem(), inRequest)
	case t == reflect.TypeFor[time.Time]():
		return object{"type": "string", "format": "date-time"}
	case t == reflect.TypeFor[time.Duration]():
		return object{"type": "integer", "format": "int64", "description": "In nanoseconds."}
	case t.Implements(reflect.TypeFor[json.Marshaler]()):
		s.source.t.Fatalf("cannot describe %v, which has its own JSON encoding", t)
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()), kind == reflect.String:
		return withDescription(object{"type": "string"}, s.listValues(t))
	case kind == reflect.Bool:
		return object{"type": "boolean"}
	case kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return object{"type": "string", "contentEncoding": "base64"}
	case kind == reflect.Slice, kind == reflect.Array:
		return object{"type": "array", "items": s.describe(t.Elem(), inRequest)}
	case kind == reflect.Map:
		return object{"type": "object", "additionalProperties": s.describe(t.Elem(), inRequest)}
	case kind == reflect.Struct:
		return s.reference(t, inRequest)
	case kind == reflect.Int64, kind == reflect.Uint64:
		return object{"type": "integer", "format": "int64"}
	case reflect.Zero(t).CanInt(), reflect.Zero(t).CanUint():
		return object{"type": "integer"}
	case reflect.Zero(t).CanFloat():
		return object{"type": "number"}
	}
	s.source.t.Fatalf("cannot describe the JSON encoding of %v", t)
	return nil
}

// reference adds the schema of a struct to s.named, and returns a reference to it.
func (s schemas) reference(t reflect.Type, inRequest bool) object {
	name := t.Name()
	pkg := path.Base(t.PkgPath())
	isDeclaration := strings.HasSuffix(pkg, "api") && pkg != "relayapi" || path.Dir(t.PkgPath()) == "redhen/appliance/feature"
	if !isDeclaration {
		name = pkg + "." + name
	}
	if inRequest && (!strings.HasSuffix(name, "Request") || name != t.Name()) {
		name += "Input" // a response may have the same type
	}
	if known, ok := s.types[name]; !ok {
		s.types[name] = t
		schema := withDescription(object{"type": "object", "properties": object{}}, withJSONNames(t, s.source.comments(t)[""]))
		if s.addFields(schema, t, inRequest); inRequest {
			schema["additionalProperties"] = false
		}
		s.named[name] = schema
	} else if known != t {
		s.source.t.Fatalf("%v and %v need different names", known, t)
	}
	return object{"$ref": "#/components/schemas/" + name}
}

// newFields are always sent, but are not required, because the previous release lacks them.
var newFields = []string{"BoxQuota.reserve", "Overview.client_type"}

// addFields adds the fields of a struct to its schema.
func (s schemas) addFields(schema object, t reflect.Type, inRequest bool) {
	for f := range t.Fields() {
		name, options := jsonName(f)
		if f.Anonymous && f.Tag == "" {
			s.addFields(schema, f.Type, inRequest)
			continue
		}
		if !f.IsExported() || name == "-" {
			continue
		}
		field, isAlwaysSent := s.describe(f.Type, inRequest), !strings.Contains(options, "omit")
		if kind := f.Type.Kind(); isAlwaysSent && (kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Map) {
			field = nullable(field)
		}
		if required, _ := schema["required"].([]string); isAlwaysSent && !inRequest && !slices.Contains(newFields, t.Name()+"."+name) {
			schema["required"] = append(required, name)
		}
		schema["properties"].(object)[name] = withDescription(field, s.fieldMeaning(t, f))
	}
}

func nullable(schema object) object {
	if schema["type"] == nil {
		return object{"anyOf": []any{schema, object{"type": "null"}}}
	}
	schema["type"] = []any{schema["type"], "null"}
	return schema
}

// withDescription puts text, as a sentence, before the description that o may have.
func withDescription(o object, text string) object {
	if rest, _ := o["description"].(string); text != "" {
		o["description"] = strings.TrimSpace(capitalize(strings.TrimSuffix(text, ".")) + ". " + rest)
	}
	return o
}

// jsonName returns the name of a field in a request or a response, and the options of its json tag.
func jsonName(f reflect.StructField) (name, options string) {
	name, options, _ = strings.Cut(f.Tag.Get("json"), ",")
	return cmp.Or(name, f.Name), options
}

// publicName returns the name of a field as a parameter or in JSON, or "-" if it has none.
func publicName(f reflect.StructField) string {
	name, _ := jsonName(f)
	query, _, _ := strings.Cut(f.Tag.Get("query"), ",")
	return cmp.Or(f.Tag.Get("path"), query, name)
}

var (
	goNamePattern   = regexp.MustCompile(`\b[A-Z]\w*`)
	wordEndsPattern = regexp.MustCompile(`([a-z])([A-Z])|([A-Z])([A-Z][a-z])`)
)

// withJSONNames replaces the Go names of a struct's fields in text.
func withJSONNames(t reflect.Type, text string) string {
	return goNamePattern.ReplaceAllStringFunc(text, func(word string) string {
		if f, ok := t.FieldByName(word); ok && !f.Anonymous && publicName(f) != "-" {
			return "`" + publicName(f) + "`"
		}
		return word
	})
}

// fieldMeaning returns the comment of a field. Without a comment, it refers to a field whose comment
// covers this one, or spells out the Go name.
func (s schemas) fieldMeaning(t reflect.Type, f reflect.StructField) (text string) {
	comments := s.source.comments(t)
	if text = comments[f.Name]; text != "" && !strings.HasPrefix(text, f.Name+" and ") {
		text = strings.TrimPrefix(strings.TrimPrefix(text, f.Name+" "), "is ")
	}
	text = withJSONNames(t, text)
	for other := range t.Fields() {
		if text == "" && publicName(other) != "-" && other.Index[0] < f.Index[0] && slices.Contains(goNamePattern.FindAllString(comments[other.Name], -1), f.Name) {
			text = "see `" + publicName(other) + "`"
		}
	}
	if text == "" && !strings.EqualFold(publicName(f), f.Name) {
		text = strings.ToLower(wordEndsPattern.ReplaceAllString(f.Name, "$1$3 $2$4"))
	}
	if f.Tag.Get("self") != "" {
		text = strings.TrimPrefix(strings.TrimSuffix(text, ".")+". Over the network, it can name only the caller", ". ")
	}
	return text
}

// listValues names the constants of a string type, unless there are many. They are no enum, because
// a later release may add values.
func (s schemas) listValues(t reflect.Type) string {
	if t.Kind() != reflect.String || t.PkgPath() == "" {
		return ""
	}
	var values []string
	for _, file := range s.source.files(t.PkgPath()) {
		for spec := range file.specs() {
			if constant, ok := spec.(*ast.ValueSpec); ok && fmt.Sprint(constant.Type) == t.Name() && len(constant.Values) == 1 {
				if literal, ok := constant.Values[0].(*ast.BasicLit); ok && literal.Value != `""` {
					values = append(values, strings.Trim(literal.Value, `"`))
				}
			}
		}
	}
	if len(values) == 0 || len(values) > 12 {
		return ""
	}
	return "one of `" + strings.Join(values, "`, `") + "`"
}

// goSource reads doc comments. It parses each package once.
type goSource struct {
	t      *testing.T
	parsed map[string][]sourceFile // by import path
}

type sourceFile struct {
	name string
	*ast.File
}

func (s goSource) files(importPath string) []sourceFile {
	if _, ok := s.parsed[importPath]; !ok {
		for _, name := range sourceFiles(strings.TrimPrefix(importPath, "redhen/")) {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				s.t.Fatal(err)
			}
			s.parsed[importPath] = append(s.parsed[importPath], sourceFile{name, file})
		}
	}
	return s.parsed[importPath]
}

// specs yields the top-level types, constants and variables of a file with their doc comments.
func (f sourceFile) specs() iter.Seq2[ast.Spec, string] {
	return func(yield func(ast.Spec, string) bool) {
		for _, declaration := range f.Decls {
			group, ok := declaration.(*ast.GenDecl)
			for i := 0; ok && i < len(group.Specs); i++ {
				comment := group.Doc
				if variable, ok := group.Specs[i].(*ast.ValueSpec); ok && group.Lparen.IsValid() {
					comment = variable.Doc
				}
				if !yield(group.Specs[i], comment.Text()) {
					return
				}
			}
		}
	}
}

// comments returns the comments of a struct's fields by Go name, and that of the struct under "".
func (s goSource) comments(t reflect.Type) map[string]string {
	comments := map[string]string{}
	for _, file := range s.files(t.PkgPath()) {
		for spec, comment := range file.specs() {
			if spec, ok := spec.(*ast.TypeSpec); ok && spec.Name.Name == t.Name() {
				comments[""] = strings.TrimPrefix(strings.TrimPrefix(plainText(comment), t.Name()+" "), "is ")
				fields, ok := spec.Type.(*ast.StructType)
				for i := 0; ok && i < len(fields.Fields.List); i++ {
					field := fields.Fields.List[i]
					for _, id := range field.Names {
						comments[id.Name] = plainText(field.Doc.Text() + field.Comment.Text())
					}
				}
			}
		}
	}
	return comments
}

// plainText returns a doc comment on one line and without the brackets of its links.
func plainText(comment string) string {
	return strings.Join(strings.Fields(strings.NewReplacer("[", "", "]", "").Replace(comment)), " ")
}
