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
	*Frontend
	w    http.ResponseWriter
	r    *http.Request
	path string // of the URL, clean

	user  User             // zero before withAuth
	tree  *mounts.Tree     // their files and albums
	mount mounts.Mount     // the space that it is about; of a COPY or MOVE, where that goes
	guard *syncguard.Guard // nil for a program that does not sync
}

func (q *request) isBelow(dir string) bool { return space.IsWithin(q.path, dir) }

// authError wraps why nobody is logged in.
type authError struct{ error }

// withAuth has fn answer somebody who brings a password.
func (q *request) withAuth(fn func() error) (err error) {
	name, password, ok := q.r.BasicAuth()
	if !ok {
		return authError{account.ErrWrongCredentials}
	}
	if q.user, err = q.cfg.Authenticator.Authenticate(q.r.Context(), name, password); err != nil {
		return authError{err}
	}
	q.initTree()
	return fn()
}

// splitUserPath returns what follows the person's name in a path below dir, and the path up to there.
// Another person's name is space.ErrNotFound.
func (q *request) splitUserPath(dir, p string) (root, rest string, err error) {
	below, ok := strings.CutPrefix(p, dir+"/")
	name, rest, _ := strings.Cut(below, "/")
	if !ok || account.NormalizeLoginName(name) != q.user.urlLogin() {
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

func (q *request) translator() *i18n.Translator {
	return q.cfg.LanguagePrefs.ForRequest(q.r, q.user.ID)
}

// writeError answers an error with a sentence, in the form in which the app shows one.
func (q *request) writeError(err error) {
	code, message := q.explainError(err)
	switch code {
	case http.StatusInternalServerError:
		q.cfg.Logger.Error("app request", "method", q.r.Method, "err", err)
	case http.StatusServiceUnavailable:
		q.w.Header().Set("Retry-After", "5")
	case http.StatusUnauthorized: // not Digest: it knows no main password, and programs prefer it
		q.w.Header().Set("WWW-Authenticate", `Basic realm="`+account.DigestRealm+`", charset="UTF-8"`)
	}
	q.w.Header().Set("Cache-Control", "no-store")
	switch {
	case q.isBelow("/ocs") && !errors.Is(err, errNotSupported):
		q.writeOCS(code, message, []any{})
	case q.isBelow("/ocs"), q.isBelow("/index.php"): // with an "ocs" in it, the desktop app would wait for terms of service
		q.writeJSON(code, jsonObject{"message": message})
	default:
		var condition string
		if r, ok := errors.AsType[*davxml.StatusError](err); ok {
			condition = r.Condition
		}
		davxml.WriteError(q.w, code, condition, message)
	}
}

// explainError returns the status and the words for an error. Only a wrong password is 401, at which apps forget theirs.
func (q *request) explainError(err error) (int, string) {
	w := q.translator()
	t := dav.ExplainError(w, err)
	if p, ok := errors.AsType[authError](err); ok {
		switch wait, _ := account.RetryDelay(p.error); {
		case errors.Is(p.error, account.ErrWrongCredentials):
			t = space.UserErrorForCode(w, http.StatusUnauthorized, "logged-out")
		case account.SetRetryAfter(q.w.Header(), p.error):
			return http.StatusTooManyRequests, w.Translate("dav.wait", "wait", w.FormatWaitTime(wait))
		default:
			return http.StatusServiceUnavailable, w.Translate("dav.unchecked")
		}
	}
	if r, ok := errors.AsType[*davxml.StatusError](err); ok {
		if t.Status = r.Status; r.Err == nil {
			t = space.UserErrorForCode(w, r.Status, "program")
		}
	}
	switch {
	case errors.Is(err, davxml.ErrTooLarge):
		t = space.UserErrorForCode(w, t.Status, "xml-limit")
	case errors.Is(err, organizer.ReasonTooLarge):
		t = space.UserErrorForCode(w, t.Status, "item-limit")
	case errors.Is(err, errNotSupported):
		t = space.UserErrorForCode(w, http.StatusNotFound, "not-here")
	case errors.Is(err, errListTrashedFolder):
		t = space.UserErrorForCode(w, http.StatusForbidden, "removed-folder")
	}
	return t.Status, t.String()
}

// statusError is for a request that no app is known to send.
func statusError(status int) error { return &davxml.StatusError{Status: status} }
