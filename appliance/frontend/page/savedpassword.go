package page

import (
	"net/netip"
	"strings"
	"time"
)

// savedPassword is a new password from a form that was rejected because of another field. Users do
// not like to retype a long password, and pages never contain one. The box therefore keeps the
// password for a while, and the page contains an ID for it that is valid only from the same IP
// address. A password that authenticates the user must always be typed again.
type savedPassword struct {
	password   string
	clientAddr netip.Addr
}

const (
	savedPasswordTTL = 15 * time.Minute
	// savedPasswordFieldPrefix is the name prefix of a hidden field that holds the ID of a saved
	// password.
	savedPasswordFieldPrefix = "typed-"
)

// savePassword saves a password and returns its ID.
func (q *Request) savePassword(password string) string {
	return q.savedPasswords.Put("", savedPassword{password, q.ClientAddr()}, savedPasswordTTL)
}

// savePasswordOnce is like Request.savePassword, but saves each field only once, however often the
// page is rendered.
func (f *Form) savePasswordOnce(name, password string) string {
	if f.savedPasswordIDs[name] == "" {
		f.savedPasswordIDs[name] = f.savePassword(password)
	}
	return f.savedPasswordIDs[name]
}

// RestoreSavedPasswords fills in the saved passwords whose IDs are in values, unless the user typed
// a new password. It modifies and returns values.
func (q *Request) RestoreSavedPasswords(values map[string]string) map[string]string {
	for name, id := range values {
		field, ok := strings.CutPrefix(name, savedPasswordFieldPrefix)
		if !ok {
			continue
		}
		delete(values, name)
		if t, ok := GetFlash[savedPassword](q.savedPasswords, "", id); ok && t.clientAddr == q.ClientAddr() && values[field] == "" {
			values[field] = t.password
		}
	}
	return values
}
