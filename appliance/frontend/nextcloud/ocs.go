package nextcloud

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
)

// object is one of JSON. Its values are objects, []any, and what fmt prints alike in JSON and XML.
type object = map[string]any

// ocs answers the apps' own API, of which both versions have the same addresses.
func (q *request) ocs() error {
	version, rest, _ := strings.Cut(strings.TrimPrefix(q.path, "/ocs/"), "/")
	if version != "v1.php" && version != "v2.php" {
		return errUnknown
	}
	var answer func() (any, error)
	switch asked := q.r.Method + " /" + rest; {
	case asked == "GET /cloud/capabilities":
		q.tellOCS(http.StatusOK, "OK", capabilities(q.origin(), q.words()))
		return nil
	case asked == "GET /cloud/user", strings.HasPrefix(asked, "GET /cloud/users/"):
		answer = q.user
	case asked == "GET /core/getapppassword":
		answer = q.appPassword
	case asked == "DELETE /core/apppassword":
		answer = q.endApp
	case asked == "GET /search/providers":
		answer = q.providers
	case asked == "GET /search/providers/files/search":
		answer = q.byName
	case asked == "GET "+notifications:
		answer = q.notifications
	case space.Within(asked, "DELETE "+notifications):
		answer = q.dismiss
	default:
		return errUnknown
	}
	return q.loggedIn(func() error {
		data, err := answer()
		if err == nil {
			q.tellOCS(http.StatusOK, "OK", data)
		}
		return err
	})
}

// tellOCS answers in the envelope of that API: as JSON where that is asked for, else as XML.
func (q *request) tellOCS(code int, message string, data any) {
	meta := object{"status": "ok", "statuscode": code, "message": message}
	switch {
	case code != http.StatusOK:
		meta["status"] = "failure"
	case q.below("/ocs/v1.php"):
		meta["statuscode"] = 100
	}
	envelope := object{"meta": meta, "data": data}
	if format := q.r.URL.Query().Get("format"); format == "json" || format == "" && strings.Contains(q.r.Header.Get("Accept"), "json") {
		q.json(code, object{"ocs": envelope})
		return
	}
	b := bytes.NewBufferString(`<?xml version="1.0"?>` + "\n")
	writeXML(b, "ocs", envelope)
	q.send(code, davxml.ContentType, b.Bytes())
}

func writeXML(b *bytes.Buffer, name string, value any) {
	b.WriteString("<" + name + ">")
	switch v := value.(type) {
	case nil:
	case object:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			writeXML(b, key, v[key])
		}
	case []any:
		for _, each := range v {
			writeXML(b, "element", each)
		}
	default:
		b.WriteString(davxml.Text(fmt.Sprint(v)))
	}
	b.WriteString("</" + name + ">")
}

func (q *request) json(code int, o object) {
	b, err := json.Marshal(o)
	if err != nil {
		panic(err) // the values are ours
	}
	q.send(code, "application/json; charset=utf-8", b)
}

// send saves an app the body that it has already: they ask the same every minute.
func (q *request) send(code int, contentType string, body []byte) {
	head := q.w.Header()
	head.Set("Content-Type", contentType)
	if code == http.StatusOK {
		tag := fmt.Sprintf(`"%.12x"`, sha256.Sum256(body))
		if head.Set("ETag", tag); q.r.Header.Get("If-None-Match") == tag {
			q.w.WriteHeader(http.StatusNotModified)
			return
		}
	}
	q.w.WriteHeader(code)
	q.w.Write(body) // the app may have left
}
