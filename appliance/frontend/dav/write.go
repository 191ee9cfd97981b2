package dav

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/files/space"
)

// put stores the body as it arrives.
func (q *request) put() error {
	if strings.HasSuffix(q.r.URL.Path, "/") {
		return &refusal{http.StatusMethodNotAllowed, space.ErrIsDirectory}
	}
	if q.r.Header.Get("Content-Range") != "" { // RFC 9110 §14.5: never store a part as the whole
		return &refusal{http.StatusBadRequest, errBadRequest}
	}
	expected, _ := strconv.ParseInt(q.r.Header.Get("X-Expected-Entity-Length"), 10, 64) // the Finder sends no other length
	return q.store(func(opt space.PutOptions) (space.Answer, error) {
		return q.fs.Put(q.r.Context(), q.path, space.Expect(q.r.Body, expected), opt)
	})
}

// store has put give the file its new content, as the headers of the request want it.
func (q *request) store(put func(space.PutOptions) (space.Answer, error)) error {
	opt, err := q.putOptions()
	if err != nil {
		return err
	}
	_, err = q.fs.Stat(q.r.Context(), q.path)
	if err := q.guard(target{path: q.path, member: errors.Is(err, space.ErrNotFound)}); err != nil {
		return err
	}
	a, err := put(opt)
	if err != nil {
		return err
	}
	if !opt.ModTime.IsZero() {
		q.w.Header().Set("X-OC-Mtime", "accepted")
	}
	return q.done(q.path, a, a.Created)
}

// putOptions reads the headers of a PUT.
func (q *request) putOptions() (opt space.PutOptions, err error) {
	head := q.r.Header
	if opt.WriteOptions, err = q.write(); err != nil {
		return opt, err
	}
	if opt.ModTime, err = ocTime(head.Get("X-OC-Mtime")); err != nil {
		return opt, err
	}
	if made, ok := ParseDate(head.Get("X-OC-Ctime")); ok {
		opt.Made = made
	}
	opt.Exact = true // what is answered as stored must be found at its address
	opt.Size = q.r.ContentLength
	opt.IfMatch = tags(head.Values("If-Match"))
	opt.IfNoneMatch = tags(head.Values("If-None-Match"))
	return opt, nil
}

// ocTime reads the X-OC-Mtime header, as ownCloud's programs and rclone send it. A time
// that no file can have is taken as none: the file matters more.
func ocTime(s string) (time.Time, error) {
	if s == "" {
		return time.Time{}, nil
	}
	t, ok := parseSeconds(strings.TrimSpace(s))
	if !ok {
		return time.Time{}, &refusal{http.StatusBadRequest, errBadRequest}
	}
	if !space.CanKeep(t) {
		return time.Time{}, nil
	}
	return t, nil
}

// tags splits lists of entity tags; a tag is kept with its quotes.
func tags(values []string) []string {
	var all []string
	for _, v := range values {
		for t := range strings.SplitSeq(v, ",") { // our own tags have no comma
			if t = strings.TrimSpace(t); t != "" {
				all = append(all, t)
			}
		}
	}
	return all
}

func (q *request) mkcol() error {
	if q.r.ContentLength != 0 { // a body would have a meaning that we do not know (RFC 4918 §9.3)
		return &refusal{http.StatusUnsupportedMediaType, errBadRequest}
	}
	opt, err := q.write()
	if err != nil {
		return err
	}
	if err := q.guard(target{path: q.path, member: true}); err != nil {
		return err
	}
	a, err := q.fs.Mkdir(q.r.Context(), q.path, opt)
	if errors.Is(err, space.ErrExists) {
		return &refusal{http.StatusMethodNotAllowed, err}
	}
	if err != nil {
		return err
	}
	return q.done(q.path, a, true)
}

func (q *request) remove() error {
	opt, err := q.write()
	if err != nil {
		return err
	}
	opt.IfMatch = tags(q.r.Header.Values("If-Match"))
	if err := q.guard(target{path: q.path, deep: true, member: true}); err != nil {
		return err
	}
	a, err := q.fs.Remove(q.r.Context(), q.path, opt)
	if err != nil {
		return err
	}
	a.Info = space.Info{}
	return q.done(q.path, a, false)
}

// destination reads where a COPY or MOVE goes, and whether it may replace what is there.
func (q *request) destination() (to spot, overwrite bool, err error) {
	u, err := url.Parse(q.r.Header.Get("Destination"))
	if err != nil || u.Path == "" {
		return to, false, &refusal{http.StatusBadRequest, errBadRequest}
	}
	if q.elsewhere(u) {
		return to, false, &refusal{http.StatusBadGateway, errBadRequest}
	}
	switch to, err = q.resolve(u.Path); {
	case errors.Is(err, space.ErrNotFound), err == nil && to.fs == nil:
		return to, false, &refusal{http.StatusBadGateway, errBadRequest}
	case err != nil:
		return to, false, err
	case to.path == "/", q.beside(to) && to.path == q.path:
		return to, false, &refusal{http.StatusForbidden, space.ErrExists}
	}
	return to, q.r.Header.Get("Overwrite") != "F", nil
}

// guardBoth is guard for a COPY or MOVE, which replaces all that is at its destination.
func (q *request) guardBoth(to spot, here ...target) error {
	there := target{path: to.path, deep: true, member: true}
	if q.beside(to) {
		return q.guard(append(here, there)...)
	}
	if err := q.guard(here...); err != nil {
		return err
	}
	return q.guardElsewhere(to.fs, there)
}

// elsewhere reports whether an address is that of another server. Below a mount only its path counts: proxies rename hosts.
func (q *request) elsewhere(u *url.URL) bool {
	return q.mount == nil && u.Host != "" && !sameHost(u.Host, q.r.Host)
}

// sameHost compares two hosts as programs write them: some add the port that is meant anyway.
func sameHost(a, b string) bool {
	usual := func(host string) string { return strings.TrimSuffix(strings.TrimSuffix(host, ":80"), ":443") }
	return strings.EqualFold(usual(a), usual(b))
}

func (q *request) copy() error {
	to, overwrite, err := q.destination()
	if err != nil {
		return err
	}
	depth := q.r.Header.Get("Depth")
	if depth != "" && depth != "0" && depth != "infinity" {
		return &refusal{http.StatusBadRequest, errBadRequest}
	}
	opt, err := q.write()
	if err != nil {
		return err
	}
	if err := q.guardBoth(to); err != nil {
		return err
	}
	var a space.Answer
	if opt := (space.CopyOptions{WriteOptions: opt, Overwrite: overwrite, Shallow: depth == "0"}); q.beside(to) {
		a, err = q.fs.Copy(q.r.Context(), q.path, to.path, opt)
	} else {
		a, err = to.fs.CopyFrom(q.r.Context(), q.fs, q.path, to.path, opt)
	}
	return q.moved(to.path, a, err)
}

func (q *request) move() error {
	to, overwrite, err := q.destination()
	if err != nil {
		return err
	}
	if d := q.r.Header.Get("Depth"); d != "" && d != "infinity" {
		return &refusal{http.StatusBadRequest, errBadRequest}
	}
	opt, err := q.write()
	if err != nil {
		return err
	}
	if err := q.guardBoth(to, target{path: q.path, deep: true, member: true}); err != nil {
		return err
	}
	var a space.Answer
	if opt := (space.MoveOptions{WriteOptions: opt, Overwrite: overwrite}); q.beside(to) {
		a, err = q.fs.Move(q.r.Context(), q.path, to.path, opt)
	} else {
		a, err = to.fs.MoveFrom(q.r.Context(), q.fs, q.path, to.path, opt)
	}
	return q.moved(to.path, a, err)
}

// moved answers a COPY or MOVE, whose refusals have statuses of their own (RFC 4918 §9.8.5, §9.9.4).
func (q *request) moved(to string, a space.Answer, err error) error {
	switch {
	case errors.Is(err, space.ErrExists):
		return &refusal{http.StatusPreconditionFailed, err}
	case errors.Is(err, space.ErrCycle):
		return &refusal{http.StatusForbidden, err}
	case err != nil:
		return err
	}
	return q.done(to, a, a.Created)
}
