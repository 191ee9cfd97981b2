package s3

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"
	"time"

	"redhen/raftnode/fsm/catalog"
)

// etagPattern matches the unquoted ETags that this package creates.
var etagPattern = regexp.MustCompile(`^[0-9a-f]{32}(-[0-9]{1,5})?$`)

func unquoteETag(etag string) string { return strings.Trim(etag, "\" \t") }

// matchesETag reports whether the value of an If-Match or If-None-Match header includes etag. S3
// accepts ETags without quotes.
func matchesETag(list, etag string) bool {
	for item := range strings.SplitSeq(list, ",") {
		if item = unquoteETag(item); item == "*" || item == etag {
			return true
		}
	}
	return false
}

// lastModified returns the time of an entry in whole seconds, so that headers and listings agree.
func lastModified(o catalog.Object) time.Time { return time.Unix(o.ModTime/1000, 0).UTC() }

// evaluateReadConditions returns the status that the conditional headers call for: 200, 304 or 412
// (RFC 9110 §13.2.2). prefix precedes the names of the headers.
func evaluateReadConditions(h http.Header, prefix string, o catalog.Object) int {
	if list := h.Get(prefix + "If-Match"); list != "" {
		if !matchesETag(list, o.ETag) {
			return http.StatusPreconditionFailed
		}
	} else if t, err := http.ParseTime(h.Get(prefix + "If-Unmodified-Since")); err == nil && lastModified(o).After(t) {
		return http.StatusPreconditionFailed
	}
	if list := h.Get(prefix + "If-None-Match"); list != "" {
		if matchesETag(strings.ReplaceAll(list, "W/", ""), o.ETag) {
			return http.StatusNotModified
		}
	} else if t, err := http.ParseTime(h.Get(prefix + "If-Modified-Since")); err == nil && !lastModified(o).After(t) {
		return http.StatusNotModified
	}
	return http.StatusOK
}

// precondition is what a write requires of the object that it replaces or deletes. The zero value
// requires nothing.
type precondition struct {
	ifMatch, ifNoneMatch string
	size                 *int64
	modTime              *time.Time
}

func (q *request) precondition() precondition {
	return precondition{ifMatch: strings.Join(q.header.Values("If-Match"), ","), ifNoneMatch: strings.Join(q.header.Values("If-None-Match"), ",")}
}

func (p precondition) holdsFor(o catalog.Object) bool {
	return (p.ifMatch == "" || matchesETag(p.ifMatch, o.ETag)) && !matchesETag(p.ifNoneMatch, o.ETag) &&
		(p.size == nil || *p.size == o.Size) && (p.modTime == nil || p.modTime.Unix() == lastModified(o).Unix())
}

// conditionsFor converts p to conditions that the catalog checks atomically with a write. The usual
// forms convert directly and cost no round trip. For the others, conditionsFor reads the object,
// checks p, and requires that the object stays unchanged.
func (s store) conditionsFor(ctx context.Context, name string, p precondition) ([]catalog.ObjectCondition, error) {
	switch etag := unquoteETag(p.ifMatch); {
	case p == precondition{}:
		return nil, nil
	case p == precondition{ifNoneMatch: "*"}:
		return []catalog.ObjectCondition{{Name: name, Absent: true}}, nil
	case p == precondition{ifMatch: "*"}:
		return []catalog.ObjectCondition{{Name: name, Exists: true}}, nil
	case p == precondition{ifMatch: p.ifMatch} && etagPattern.MatchString(etag):
		return []catalog.ObjectCondition{{Name: name, ETag: etag}}, nil
	}
	switch o, err := s.get(ctx, name); {
	case errors.Is(err, errNoSuchKey) && p.ifMatch == "":
		return []catalog.ObjectCondition{{Name: name, Absent: true}}, nil
	case err != nil:
		return nil, err
	case !p.holdsFor(o):
		return nil, errPreconditionFailed
	default:
		return []catalog.ObjectCondition{{Name: name, Version: o.Version}}, nil
	}
}
