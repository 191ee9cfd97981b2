package nextcloud

import (
	"math"
	"net/http"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/files/space"
)

// userInfo describes the authenticated user. The app uses the returned id in all its paths.
func (q *request) userInfo() (any, error) {
	if _, name, ok := strings.Cut(q.path, "/cloud/users/"); ok && account.NormalizeLoginName(name) != q.user.urlLogin() {
		return nil, space.ErrNotFound
	}
	const unlimited = -3
	quota := jsonObject{"quota": unlimited, "free": 0, "used": 0, "total": 0, "relative": 0}
	if u, err := q.user.Files.Usage(q.r.Context()); err == nil && u.IsMeasured { // on error, still return the user's identity, without a quota
		total := u.UsedBytes + u.AvailableBytes
		quota["free"], quota["used"], quota["total"] = u.AvailableBytes, u.UsedBytes, total
		quota["relative"] = math.Round(10_000*float64(u.UsedBytes)/float64(max(total, 1))) / 100
	}
	return jsonObject{
		"id": q.user.urlLogin(), "enabled": true, "display-name": q.user.FullName, "displayname": q.user.FullName,
		"email": nil, "language": q.translator().Lang(), "quota": quota,
	}, nil
}

// createAppPassword creates an app password for an app that logged in with the user's main
// password. It returns status 403 if the app already uses an app password or if the request comes
// from a web page of another origin. After a 403 response the app keeps the password that it has.
func (q *request) createAppPassword() (any, error) {
	_, password, _ := q.r.BasicAuth()
	if account.IsAppPassword(password) || strings.HasSuffix(q.r.Header.Get("Sec-Fetch-Site"), "-site") {
		return nil, statusError(http.StatusForbidden)
	}
	password, err := q.cfg.AppPasswords.IssueAppPasswordForClient(q.r.Context(), q.user.Login, q.r.UserAgent())
	return jsonObject{"apppassword": password}, err
}

// revokeAppPassword revokes the password of an app that logs out.
func (q *request) revokeAppPassword() (any, error) {
	_, password, _ := q.r.BasicAuth()
	if !account.IsAppPassword(password) {
		return nil, statusError(http.StatusForbidden)
	}
	return []any{}, q.cfg.AppPasswords.RevokeAppPasswordBySecret(q.r.Context(), q.user.Login, password)
}
