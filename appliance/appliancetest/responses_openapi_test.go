//go:build long

package appliancetest_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// openAPIDocument is the part of the OpenAPI document that describes responses.
type openAPIDocument struct {
	Paths      map[string]map[string]struct{ Responses map[string]openAPIResponse }
	Components struct {
		Responses map[string]openAPIResponse
		Schemas   map[string]*jsonSchema
	}
	routes *http.ServeMux
}

type openAPIResponse struct {
	Content map[string]struct{ Schema *jsonSchema }
}

// jsonSchema has the keywords of JSON Schema with which the document constrains responses.
type jsonSchema struct {
	Ref                  string `json:"$ref"`
	Type                 any    // a string or a list of strings
	AnyOf                []*jsonSchema
	Items                *jsonSchema
	Properties           map[string]*jsonSchema
	Required             []string
	AdditionalProperties json.RawMessage
}

func readOpenAPI(t *testing.T) *openAPIDocument {
	text, err := os.ReadFile("../frontend/api/ops/openapi.json")
	must(t, err)
	d := &openAPIDocument{routes: http.NewServeMux()}
	must(t, json.Unmarshal(text, d))
	for path, methods := range d.Paths {
		for method := range methods {
			d.routes.Handle(strings.ToUpper(method)+" "+strings.Replace(path, "{path}", "{path...}", 1), http.NotFoundHandler())
		}
	}
	return d
}

// violations describes how a response, and the one that was recorded for its step, differ from the
// document.
func (d *openAPIDocument) violations(s *scriptStep, got response) (problems []string) {
	for _, value := range got.values() {
		problems = append(problems, d.checkBody(got, value)...)
	}
	if was := strings.SplitN(s.notes["was"], " ", 4); len(was) == 4 {
		recorded := response{method: got.method, path: got.path, mediaType: was[1], body: []byte(was[3])}
		recorded.status, _ = strconv.Atoi(was[0]) // a wrong status fails the comparison with the response
		for _, shape := range recorded.values() {
			problems = append(problems, d.checkBody(recorded, shape)...)
		}
	}
	return problems
}

func (d *openAPIDocument) checkBody(r response, value any) []string {
	described := d.Components.Responses["Error"]
	if r.status == http.StatusOK {
		_, pattern := d.routes.Handler(&http.Request{Method: r.method, URL: &url.URL{Path: r.path}})
		_, path, _ := strings.Cut(strings.Replace(pattern, "...}", "}", 1), " ")
		described = d.Paths[path][strings.ToLower(r.method)].Responses["200"]
	}
	if schema := described.Content[r.mediaType].Schema; schema != nil {
		return d.checkValue("", schema, value)
	}
	return []string{"openapi.json does not describe this response"}
}

// checkValue is stricter than JSON Schema: it also reports the fields that the schema lacks.
func (d *openAPIDocument) checkValue(path string, schema *jsonSchema, value any) (problems []string) {
	if len(schema.AnyOf) > 0 { // a reference or null
		if schema = schema.AnyOf[0]; value == nil {
			return nil
		}
	}
	schema = cmp.Or(d.Components.Schemas[strings.TrimPrefix(schema.Ref, "#/components/schemas/")], schema)
	if allowed, _ := schema.Type.([]any); !slices.ContainsFunc(append(allowed, schema.Type), func(t any) bool { return hasJSONType(value, t) }) {
		return []string{fmt.Sprintf("field %s is %T, but openapi.json says %v", path, value, schema.Type)}
	}
	elements, _ := value.([]any)
	for _, element := range elements {
		problems = append(problems, d.checkValue(path, schema.Items, element)...)
	}
	fields, isObject := value.(map[string]any)
	for name, field := range fields {
		if fieldSchema := schema.Properties[name]; fieldSchema != nil || json.Unmarshal(schema.AdditionalProperties, &fieldSchema) == nil {
			problems = append(problems, d.checkValue(path+"."+name, fieldSchema, field)...)
		} else {
			problems = append(problems, fmt.Sprintf("openapi.json lacks the field %s.%s", path, name))
		}
	}
	for _, name := range schema.Required {
		if _, ok := fields[name]; !ok && isObject {
			problems = append(problems, fmt.Sprintf("openapi.json requires the field %s.%s; if it is new, add it to newFields in cmd/redhen", path, name))
		}
	}
	return problems
}

func hasJSONType(value, name any) bool {
	switch value := value.(type) {
	case map[string]any:
		return name == "object"
	case []any:
		return name == "array"
	case string:
		return name == "string"
	case bool:
		return name == "boolean"
	case float64:
		return name == "number" || name == "integer" && value == math.Trunc(value)
	}
	return name == "null"
}
