package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"sync"
)

// Upload is a request body that is not JSON. A request type embeds it.
type Upload struct {
	Content io.Reader `json:"-"`
	Size    int64     `json:"-"` // in bytes; zero or negative if unknown
}

// RequestField is a field of a request type that is a parameter, or that names a user.
type RequestField struct {
	reflect.StructField
	// PathName and QueryName name the parameter. Both are empty for a field of the JSON body.
	PathName, QueryName string
	// IsOwnLogin reports that the field holds the login name of the user who acts.
	IsOwnLogin bool

	trueText string
}

// RequestFields describes a request type by the tags of its fields:
//
//   - path:"name" is a wildcard of the route.
//   - query:"name" is a query parameter: a string, a number, a list of strings, a struct as JSON,
//     or a boolean. The client sends true as 1, or as the text after a comma.
//   - self:"true" holds the login name of the user who acts. Only a caller on the socket may name
//     another user. For all others, the box fills in their own name.
//
// Parameters also need json:"-". hasJSON reports whether any other field forms a JSON body.
func RequestFields(t reflect.Type) (fields []RequestField, hasJSON bool) {
	for _, f := range reflect.VisibleFields(t) {
		field := RequestField{StructField: f, PathName: f.Tag.Get("path"), IsOwnLogin: f.Tag.Get("self") != ""}
		field.QueryName, field.trueText, _ = strings.Cut(f.Tag.Get("query"), ",")
		if field.PathName != "" || field.QueryName != "" || field.IsOwnLogin {
			fields = append(fields, field)
		}
		hasJSON = hasJSON || f.IsExported() && !f.Anonymous && f.Tag.Get("json") != "-"
	}
	return fields, hasJSON
}

func (u Upload) upload() Upload { return u }

// newHTTPRequest encodes a request. The caller must call release when it no longer needs the
// response, and may then reuse the content of an upload.
func newHTTPRequest(ctx context.Context, op Declaration, in any) (_ *http.Request, release func(), err error) {
	method, path, _ := strings.Cut(append(op.Aliases[:len(op.Aliases):len(op.Aliases)], op.Route)[0], " ")
	fields, hasJSON := RequestFields(reflect.TypeOf(in))
	query := url.Values{}
	for _, f := range fields {
		switch v := reflect.ValueOf(in).FieldByIndex(f.Index); {
		case strings.Contains(path, "{"+f.PathName+"}") && (v.String() == "" || v.String() == "/"): // the rest of the path could be another route
			return nil, nil, &Error{Code: CodeBadRequest, Message: "The " + f.PathName + " is missing. Nothing was changed. Specify it and try again."}
		case f.PathName != "":
			rest := (&url.URL{Path: v.String()}).EscapedPath()
			segment := strings.ReplaceAll(url.PathEscape(v.String()), ".", "%2E") // a box redirects "..", also to another route
			path = strings.NewReplacer("{"+f.PathName+"}", segment, "{"+f.PathName+"...}", rest).Replace(path)
		case f.QueryName != "" && !v.IsZero():
			if query[f.QueryName], err = f.format(v); err != nil {
				return nil, nil, err
			}
		}
	}
	target := strings.TrimSuffix("http://redhen"+path+"?"+query.Encode(), "?")
	if u, ok := in.(interface{ upload() Upload }); ok {
		return newUploadRequest(ctx, method, target, u.upload())
	}
	var body []byte
	if hasJSON {
		if body, err = json.Marshal(in); err != nil {
			return nil, nil, err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	return req, func() {}, err
}

func newUploadRequest(ctx context.Context, method, target string, u Upload) (*http.Request, func(), error) {
	body := &detachableReader{r: u.Content}
	req, err := http.NewRequestWithContext(ctx, method, target, body)
	if err != nil {
		return nil, nil, err
	}
	req.ContentLength = max(u.Size, 0)
	req.Header.Set("Expect", "100-continue") // learn of a rejection before sending a large file
	return req, body.detach, nil
}

// format returns the values of a query parameter.
func (f RequestField) format(v reflect.Value) ([]string, error) {
	switch v.Kind() {
	case reflect.Bool:
		return []string{cmp.Or(f.trueText, "1")}, nil
	case reflect.Slice:
		return v.Interface().([]string), nil
	case reflect.Struct:
		text, err := json.Marshal(v.Interface())
		return []string{string(text)}, err
	}
	return []string{fmt.Sprint(v.Interface())}, nil
}

// ReadParameters fills in the parameters and the upload of the request that in points to. A number
// or a struct that cannot be read is left zero.
func ReadParameters(r *http.Request, in any) {
	request, query := reflect.ValueOf(in).Elem(), r.URL.Query()
	if u := request.FieldByName("Upload"); u.IsValid() {
		u.Set(reflect.ValueOf(Upload{r.Body, r.ContentLength}))
	}
	fields, _ := RequestFields(request.Type())
	for _, f := range fields {
		switch v, text := request.FieldByIndex(f.Index), query.Get(f.QueryName); {
		case f.PathName != "":
			v.SetString(r.PathValue(f.PathName))
		case f.QueryName == "":
		case v.Kind() == reflect.String:
			v.SetString(text)
		case v.Kind() == reflect.Bool:
			v.SetBool(text == "1" || text == "true")
		case v.Kind() == reflect.Slice:
			v.Set(reflect.ValueOf(query[f.QueryName]))
		case v.CanInt():
			n, _ := strconv.ParseInt(text, 10, 64)
			v.SetInt(n)
		case json.Unmarshal([]byte(text), v.Addr().Interface()) != nil:
			v.SetZero()
		}
	}
}

// detachableReader is a reader that can be cut off from its source. It is needed because net/http
// may continue to read a request body after the request has returned.
type detachableReader struct {
	mu sync.Mutex // guards r and is held during reads
	r  io.Reader
}

func (r *detachableReader) Read(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.r == nil {
		return 0, io.ErrClosedPipe
	}
	return r.r.Read(b)
}

func (r *detachableReader) detach() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.r = nil
}
