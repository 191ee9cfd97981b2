package page

import (
	"net/netip"
	"strings"
	"time"
)

// savedPassword is a password that somebody chose in a form of which something else is wrong. Nobody
// likes to type a long one again, and no page has one in it: the box keeps it for a while, and
// the page has a word that stands for it, which is good at the same address alone. A password
// that proves who is at the screen is always typed anew.
type savedPassword struct {
	password   string
	clientAddr netip.Addr
}

const (
	savedPasswordTTL = 15 * time.Minute
	// savedPasswordFieldPrefix is before the name of a field that has such a word.
	savedPasswordFieldPrefix = "typed-"
)

// savePassword keeps a password and returns the word for it.
func (q *Request) savePassword(password string) string {
	return q.savedPasswords.Put("", savedPassword{password, q.ClientAddr()}, savedPasswordTTL)
}

// savePasswordOnce is savePassword once for each field, however often the page is rendered.
func (f *Form) savePasswordOnce(name, password string) string {
	if f.savedPasswordIDs[name] == "" {
		f.savedPasswordIDs[name] = f.savePassword(password)
	}
	return f.savedPasswordIDs[name]
}

// RestoreSavedPasswords fills in the passwords that were typed before, where nothing new was.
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
