package syncguard

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"

	"redhen/provision/ident"
)

// jar is the cookies that a program has for one space of an account. Each mark is a cookie of its own name: answers overtake
// each other, and an older one must not take the place of a newer one.
type jar struct {
	name    string         // of the state's cookie; those of the marks begin with it
	brought []*http.Cookie // all of the request
	secure  bool
	desktop bool
	marks   []string
	state   state
}

// state is what a program carries beside its marks.
type state struct {
	sure  bool // its marks cover all that it knows
	doubt doubt
	about string // a digest: of what was lost, or of the mark at its last run
}

// Desktop reports whether a request comes from the desktop app of Nextcloud or ownCloud.
func Desktop(r *http.Request) bool { return strings.Contains(r.UserAgent(), "mirall/") }

func jarOf(r *http.Request, who ident.AccountID) *jar {
	all := jar{brought: r.Cookies(), secure: r.TLS != nil, desktop: Desktop(r)}
	return all.named("redhen-seen-" + digest(string(who)))
}

// named returns the jar of another name among the same cookies.
func (j *jar) named(name string) *jar {
	o := &jar{name: name, brought: j.brought, secure: j.secure, desktop: j.desktop}
	for _, c := range j.brought {
		if c.Name == name {
			sure, rest, _ := strings.Cut(c.Value, ".")
			why, about, _ := strings.Cut(rest, ".")
			o.state = state{sure == "sure", doubt(why), about}
		} else if strings.HasPrefix(c.Name, name+"-") {
			o.marks = append(o.marks, c.Value)
		}
	}
	return o
}

// setMarks has the program keep these marks, and no others of those that it brought.
func (j *jar) setMarks(h http.Header, marks []string) {
	for _, m := range marks {
		if !slices.Contains(j.marks, m) {
			j.set(h, j.name+"-"+digest(m), m)
		}
	}
	for _, m := range j.marks {
		if !slices.Contains(marks, m) {
			j.set(h, j.name+"-"+digest(m), "")
		}
	}
}

func (j *jar) setState(h http.Header, s state) {
	if s == j.state {
		return
	}
	sure := "unsure"
	if s.sure {
		sure = "sure"
	}
	j.set(h, j.name, sure+"."+string(s.doubt)+"."+s.about)
}

// set sets a cookie that ends with the program; an empty value removes it.
func (j *jar) set(h http.Header, name, value string) {
	c := http.Cookie{Name: name, Value: value, Path: "/", HttpOnly: true, Secure: j.secure, SameSite: http.SameSiteStrictMode}
	if value == "" {
		c.MaxAge = -1
	}
	h.Add("Set-Cookie", c.String())
}

func digest(texts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(texts, " ")))
	return hex.EncodeToString(sum[:6])
}
