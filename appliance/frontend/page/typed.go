package page

import (
	"net/netip"
	"strings"
	"time"
)

// typed is a password that somebody chose in a form of which something else is wrong. Nobody
// likes to type a long one again, and no page has one in it: the box keeps it for a while, and
// the page has a word that stands for it, which is good at the same address alone. A password
// that proves who is at the screen is always typed anew.
type typed struct {
	password string
	from     netip.Addr
}

const (
	typedLife = 15 * time.Minute
	// typedMark is before the name of a field that has such a word.
	typedMark = "typed-"
)

// keepTyped keeps a password and returns the word for it.
func (q *Request) keepTyped(password string) string {
	return q.typed.Put("", typed{password, q.From()}, typedLife)
}

// keepOnce is keepTyped once for each field, however often the page is rendered.
func (f *Form) keepOnce(name, password string) string {
	if f.kept[name] == "" {
		f.kept[name] = f.keep(password)
	}
	return f.kept[name]
}

// WithTyped fills in the passwords that were typed before, where nothing new was.
func (q *Request) WithTyped(values map[string]string) map[string]string {
	for name, id := range values {
		field, ok := strings.CutPrefix(name, typedMark)
		if !ok {
			continue
		}
		delete(values, name)
		if t, ok := Take[typed](q.typed, "", id); ok && t.from == q.From() && values[field] == "" {
			values[field] = t.password
		}
	}
	return values
}
