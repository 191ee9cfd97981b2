package nextcloud

import (
	"redhen/appliance/feature/organizer"

	"errors"
	"net/http"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/frontend/davxml"
	"redhen/appliance/frontend/nextcloud/mounts"
	"redhen/appliance/frontend/nextcloud/syncguard"
	"redhen/appliance/i18n"
)

// request is one on its way through the door.
type request struct {
	*Door
	w    http.ResponseWriter
	r    *http.Request
	path string // of the URL, clean

	who   Person           // zero before loggedIn
	tree  *mounts.Tree     // their files and albums
	in    mounts.Mount     // the space that it is about; of a COPY or MOVE, where that goes
	visit *syncguard.Visit // nil for a program that does not sync
}

func (q *request) below(dir string) bool { return space.Within(q.path, dir) }

// errPassword wraps why nobody is logged in.
type errPassword struct{ error }

// loggedIn has fn answer somebody who brings a password.
func (q *request) loggedIn(fn func() error) (err error) {
	name, password, ok := q.r.BasicAuth()
	if !ok {
		return errPassword{account.ErrWrong}
	}
	if q.who, err = q.cfg.People.Person(q.r.Context(), name, password); err != nil {
		return errPassword{err}
	}
	q.plant()
	return fn()
}

// own returns what follows the person's name in a path below dir, and the path up to there.
// Another person's name is space.ErrNotFound.
func (q *request) own(dir, p string) (root, rest string, err error) {
	below, ok := strings.CutPrefix(p, dir+"/")
	name, rest, _ := strings.Cut(below, "/")
	if !ok || account.CleanName(name) != q.who.inPaths() {
		return "", "", space.ErrNotFound
	}
	return dir + "/" + name, rest, nil
}

// origin is the start of addresses as the app reached us.
func (q *request) origin() string {
	if q.r.TLS != nil {
		return "https://" + q.r.Host
	}
	return "http://" + q.r.Host
}

func (q *request) words() *i18n.Words { return q.cfg.Tongues.For(q.r, q.who.ID) }

// fail answers an error with a sentence, in the form in which the app shows one.
func (q *request) fail(err error) {
	code, sentence := q.explain(err)
	switch code {
	case http.StatusInternalServerError:
		q.cfg.Logger.Error("app request", "method", q.r.Method, "err", err)
	case http.StatusServiceUnavailable:
		q.w.Header().Set("Retry-After", "5")
	case http.StatusUnauthorized: // not Digest: it knows no main password, and programs prefer it
		q.w.Header().Set("WWW-Authenticate", `Basic realm="`+account.Realm+`", charset="UTF-8"`)
	}
	q.w.Header().Set("Cache-Control", "no-store")
	switch {
	case q.below("/ocs") && !errors.Is(err, errUnknown):
		q.tellOCS(code, sentence, []any{})
	case q.below("/ocs"), q.below("/index.php"): // with an "ocs" in it, the desktop app would wait for terms of service
		q.json(code, object{"message": sentence})
	default:
		var condition string
		if r, ok := errors.AsType[*davxml.Refusal](err); ok {
			condition = r.Condition
		}
		davxml.Refuse(q.w, code, condition, sentence)
	}
}

// explain returns the status and the words for an error. Only a wrong password is 401, at which apps forget theirs.
func (q *request) explain(err error) (int, string) {
	w := q.words()
	t := dav.Explain(w, err)
	if p, ok := errors.AsType[errPassword](err); ok {
		switch wait, _ := account.MustWait(p.error); {
		case errors.Is(p.error, account.ErrWrong):
			t = space.Said(w, http.StatusUnauthorized, "logged-out")
		case account.RetryAfter(q.w.Header(), p.error):
			return http.StatusTooManyRequests, w.Say("dav.wait", "wait", w.Wait(wait))
		default:
			return http.StatusServiceUnavailable, w.Say("dav.unchecked")
		}
	}
	if r, ok := errors.AsType[*davxml.Refusal](err); ok {
		if t.Status = r.Status; r.Err == nil {
			t = space.Said(w, r.Status, "program")
		}
	}
	switch {
	case errors.Is(err, davxml.ErrTooLarge):
		t = space.Said(w, t.Status, "xml-limit")
	case errors.Is(err, organizer.TooLarge):
		t = space.Said(w, t.Status, "item-limit")
	case errors.Is(err, errUnknown):
		t = space.Said(w, http.StatusNotFound, "not-here")
	case errors.Is(err, errRemovedFolder):
		t = space.Said(w, http.StatusForbidden, "removed-folder")
	}
	return t.Status, t.String()
}

// refused is for a request that no app is known to send.
func refused(status int) error { return &davxml.Refusal{Status: status} }
