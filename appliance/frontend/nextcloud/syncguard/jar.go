package syncguard

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"slices"
	"strings"

	"redhen/provision/ident"
)

// tokenJar is the cookies that a program has for one space of an account. Each mark is a cookie of its own name: answers overtake
// each other, and an older one must not take the place of a newer one.
type tokenJar struct {
	name           string         // of the state's cookie; those of the marks begin with it
	requestCookies []*http.Cookie // all of the request
	secure         bool
	isDesktop      bool
	tokens         []string
	state          clientState
}

// clientState is what a program carries beside its marks.
type clientState struct {
	tokensComplete bool // its marks cover all that it knows
	risk           lossRisk
	detail         string // a digest: of what was lost, or of the mark at its last run
}

// IsDesktopApp reports whether a request comes from the desktop app of Nextcloud or ownCloud.
func IsDesktopApp(r *http.Request) bool { return strings.Contains(r.UserAgent(), "mirall/") }

func accountJar(r *http.Request, account ident.AccountID) *tokenJar {
	all := tokenJar{requestCookies: r.Cookies(), secure: r.TLS != nil, isDesktop: IsDesktopApp(r)}
	return all.withName("redhen-seen-" + shortDigest(string(account)))
}

// withName returns the jar of another name among the same cookies.
func (j *tokenJar) withName(name string) *tokenJar {
	o := &tokenJar{name: name, requestCookies: j.requestCookies, secure: j.secure, isDesktop: j.isDesktop}
	for _, c := range j.requestCookies {
		if c.Name == name {
			sure, rest, _ := strings.Cut(c.Value, ".")
			risk, detail, _ := strings.Cut(rest, ".")
			o.state = clientState{sure == "sure", lossRisk(risk), detail}
		} else if strings.HasPrefix(c.Name, name+"-") {
			o.tokens = append(o.tokens, c.Value)
		}
	}
	return o
}

// setTokens has the program keep these marks, and no others of those that it brought.
func (j *tokenJar) setTokens(h http.Header, tokens []string) {
	for _, m := range tokens {
		if !slices.Contains(j.tokens, m) {
			j.setCookie(h, j.name+"-"+shortDigest(m), m)
		}
	}
	for _, m := range j.tokens {
		if !slices.Contains(tokens, m) {
			j.setCookie(h, j.name+"-"+shortDigest(m), "")
		}
	}
}

func (j *tokenJar) setState(h http.Header, s clientState) {
	if s == j.state {
		return
	}
	sure := "unsure"
	if s.tokensComplete {
		sure = "sure"
	}
	j.setCookie(h, j.name, sure+"."+string(s.risk)+"."+s.detail)
}

// setCookie sets a cookie that ends with the program; an empty value removes it.
func (j *tokenJar) setCookie(h http.Header, name, value string) {
	c := http.Cookie{Name: name, Value: value, Path: "/", HttpOnly: true, Secure: j.secure, SameSite: http.SameSiteStrictMode}
	if value == "" {
		c.MaxAge = -1
	}
	h.Add("Set-Cookie", c.String())
}

func shortDigest(texts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(texts, " ")))
	return hex.EncodeToString(sum[:6])
}
