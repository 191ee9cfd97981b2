package nextcloud

import (
	"math"
	"net/http"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/files/space"
)

// user tells an app whose it is. The id is part of all its paths.
func (q *request) user() (any, error) {
	if _, name, ok := strings.Cut(q.path, "/cloud/users/"); ok && account.CleanName(name) != q.who.inPaths() {
		return nil, space.ErrNotFound
	}
	const unlimited = -3
	quota := object{"quota": unlimited, "free": 0, "used": 0, "total": 0, "relative": 0}
	if u, err := q.who.Files.Usage(q.r.Context()); err == nil && u.Known { // who it is matters more
		total := u.Used + u.Available
		quota["free"], quota["used"], quota["total"] = u.Available, u.Used, total
		quota["relative"] = math.Round(10_000*float64(u.Used)/float64(max(total, 1))) / 100
	}
	return object{
		"id": q.who.inPaths(), "enabled": true, "display-name": q.who.FullName, "displayname": q.who.FullName,
		"email": nil, "language": q.words().Lang(), "quota": quota,
	}, nil
}

// appPassword gives an app that came with the person's own password one for itself. At 403 it keeps the one that it has.
func (q *request) appPassword() (any, error) {
	_, password, _ := q.r.BasicAuth()
	if account.IsDevicePassword(password) || strings.HasSuffix(q.r.Header.Get("Sec-Fetch-Site"), "-site") {
		return nil, refused(http.StatusForbidden)
	}
	password, err := q.cfg.Devices.LetAppIn(q.r.Context(), q.who.Login, q.r.UserAgent())
	return object{"apppassword": password}, err
}

// endApp ends the password of an app that logs out.
func (q *request) endApp() (any, error) {
	_, password, _ := q.r.BasicAuth()
	if !account.IsDevicePassword(password) {
		return nil, refused(http.StatusForbidden)
	}
	return []any{}, q.cfg.Devices.EndDevice(q.r.Context(), q.who.Login, password)
}
