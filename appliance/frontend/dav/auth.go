package dav

import (
	"context"
	"crypto/hmac"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// nonceLifetime is how long a Digest nonce may be used; after it the client gets a new
// one without asking its person.
const nonceLifetime = 10 * time.Minute

// CredentialStore are the passwords of the circle, as far as a door may know them.
type CredentialStore interface {
	// CheckPassword returns the account if the password is that of the name or of one of its
	// devices. Both are the bytes that a program sent, in whatever coding its system writes.
	// Any error but account.ErrWrongCredentials says that the password was not looked at.
	CheckPassword(ctx context.Context, name, password string) (ident.AccountID, error)
	// DigestHashes returns the account of a name and, for each of its device passwords,
	// the MD5 of "name:realm:password" (HA1 of RFC 7616) as 32 hex digits; none when
	// there is no such name.
	DigestHashes(ctx context.Context, name, realm string) (ident.AccountID, []string)
}

// PasswordAuthenticator is Basic (RFC 7617) and Digest (RFC 7616, MD5, for Windows refuses Basic
// over plain http) over Secrets.
type PasswordAuthenticator struct {
	credentials CredentialStore
	realm       string
	nonceKey    [32]byte // of the nonces; drawn at start, so that nonces need no memory
	now         func() time.Time
}

var _ Authenticator = (*PasswordAuthenticator)(nil)

// NewPasswordAuthenticator returns an Authenticator. The realm is part of every stored Digest
// secret and may never change; now is the clock, nil for time.Now.
func NewPasswordAuthenticator(s CredentialStore, realm string, now func() time.Time) *PasswordAuthenticator {
	if now == nil {
		now = time.Now
	}
	p := &PasswordAuthenticator{credentials: s, realm: realm, now: now}
	rand.Read(p.nonceKey[:]) // never fails (crypto/rand, Go 1.24)
	return p
}

// Authenticate reads the Authorization header, and challenges if it is missing or wrong.
func (p *PasswordAuthenticator) Authenticate(respHeader http.Header, r *http.Request) (ident.AccountID, error) {
	scheme, rest, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	byDigest, stale := strings.EqualFold(scheme, "Digest"), false
	if name, password, ok := r.BasicAuth(); ok {
		if id, err := p.credentials.CheckPassword(r.Context(), name, password); !errors.Is(err, account.ErrWrongCredentials) && !errors.Is(err, raftnode.ErrNoCircle) {
			return id, err
		}
	} else if byDigest {
		var id ident.AccountID
		if id, ok, stale = p.verifyDigest(r, parseAuthParams(rest)); ok {
			return id, nil
		}
	}
	if byDigest || shouldOfferDigest(r) {
		respHeader.Add("WWW-Authenticate", p.digestChallenge(stale))
	}
	respHeader.Add("WWW-Authenticate", `Basic realm="`+p.realm+`", charset="UTF-8"`)
	return "", account.ErrWrongCredentials
}

// WriteAuthError answers for an error of Authenticate; login is the key of the words for a wrong
// password. Only that is 401, at which programs forget the password that they have.
func WriteAuthError(w http.ResponseWriter, translator *i18n.Translator, err error, wrongPasswordKey string) {
	switch wait, _ := account.RetryDelay(err); {
	case errors.Is(err, account.ErrWrongCredentials):
		http.Error(w, translator.Translate(wrongPasswordKey), http.StatusUnauthorized)
	case account.SetRetryAfter(w.Header(), err):
		http.Error(w, translator.Translate("dav.wait", "wait", translator.FormatWaitTime(wait)), http.StatusTooManyRequests)
	default:
		w.Header().Set("Retry-After", "30")
		http.Error(w, translator.Translate("dav.unchecked"), http.StatusServiceUnavailable)
	}
}

// digestChallenge asks for Digest; stale means that only the nonce was wrong.
func (p *PasswordAuthenticator) digestChallenge(stale bool) string {
	challenge := `Digest realm="` + p.realm + `", qop="auth", algorithm=MD5, nonce="` + p.newNonce(p.now()) + `"`
	if stale {
		challenge += ", stale=true"
	}
	return challenge
}

// shouldOfferDigest reports whether a program may log in by Digest. Whoever is offered both
// takes it, but it knows only the passwords that were made for programs: a file manager
// would refuse the one by which its person logs in everywhere else. So it is offered to
// Windows, which takes nothing else over plain http, and to tools that are told what to use.
func shouldOfferDigest(r *http.Request) bool {
	agent := strings.ToLower(r.UserAgent())
	if strings.HasPrefix(agent, "microsoft") {
		return r.TLS == nil
	}
	return agent == "" || slices.ContainsFunc([]string{
		"curl/", "wget", "python", "go-http-client", "java/", "apache-httpclient", "okhttp", "node", "axios", "undici", "libwww-perl", "ruby", "guzzlehttp", "httpie", "postmanruntime",
	}, func(tool string) bool { return strings.HasPrefix(agent, tool) })
}

// verifyDigest judges a Digest header; stale means that all was right but the nonce is too old.
func (p *PasswordAuthenticator) verifyDigest(r *http.Request, params map[string]string) (id ident.AccountID, ok, stale bool) {
	alg := params["algorithm"]
	if params["realm"] != p.realm || params["qop"] != "auth" || alg != "" && !strings.EqualFold(alg, "MD5") || !p.matchesRequestURI(r, params["uri"]) {
		return "", false, false
	}
	issued, valid := p.nonceIssueTime(params["nonce"])
	if !valid {
		return "", false, true
	}
	ha2 := md5hex(r.Method + ":" + params["uri"])
	for ha1, id := range p.digestSecrets(r.Context(), params["username"]) {
		want := md5hex(strings.Join([]string{ha1, params["nonce"], params["nc"], params["cnonce"], "auth", ha2}, ":"))
		if subtle.ConstantTimeCompare([]byte(want), []byte(params["response"])) == 1 {
			if age := p.now().Sub(issued); age > nonceLifetime || age < -time.Minute {
				return "", false, true
			}
			return id, true, false
		}
	}
	return "", false, false
}

// formerNameResolver is Secrets in which a name may also stand for people who have another one by now.
type formerNameResolver interface{ RenamedLogins(name string) []string }

var _ formerNameResolver = (*account.Authenticator)(nil)

// digestSecrets returns whose each secret is that a name may come with.
func (p *PasswordAuthenticator) digestSecrets(ctx context.Context, name string) map[string]ident.AccountID {
	logins, accountByHA1 := []string{name}, map[string]ident.AccountID{}
	if s, ok := p.credentials.(formerNameResolver); ok {
		logins = append(logins, s.RenamedLogins(name)...)
	}
	for _, login := range logins {
		id, secrets := p.credentials.DigestHashes(ctx, login, p.realm)
		for _, ha1 := range secrets {
			accountByHA1[ha1] = id
		}
	}
	return accountByHA1
}

// matchesRequestURI reports whether the signed target is that of the request; a client
// may have signed the absolute form.
func (p *PasswordAuthenticator) matchesRequestURI(r *http.Request, uri string) bool {
	if i := strings.Index(uri, "://"); i > 0 {
		if j := strings.IndexByte(uri[i+3:], '/'); j >= 0 {
			uri = uri[i+3+j:]
		}
	}
	return uri != "" && uri == r.URL.RequestURI() || uri == r.RequestURI
}

// newNonce returns time ‖ HMAC(time): whoever shows it got it from us, at that time.
func (p *PasswordAuthenticator) newNonce(t time.Time) string {
	b := binary.BigEndian.AppendUint64(nil, uint64(t.UnixMilli()))
	return base64.RawURLEncoding.EncodeToString(append(b, p.nonceMAC(b)...))
}

func (p *PasswordAuthenticator) nonceMAC(b []byte) []byte {
	m := hmac.New(sha256.New, p.nonceKey[:])
	m.Write(b)
	return m.Sum(nil)[:16]
}

func (p *PasswordAuthenticator) nonceIssueTime(nonce string) (time.Time, bool) {
	b, err := base64.RawURLEncoding.DecodeString(nonce)
	if err != nil || len(b) != 24 || !hmac.Equal(b[8:], p.nonceMAC(b[:8])) {
		return time.Time{}, false
	}
	return time.UnixMilli(int64(binary.BigEndian.Uint64(b))), true
}

func md5hex(s string) string {
	sum := md5.Sum([]byte(s)) // what the protocol asks for
	return hex.EncodeToString(sum[:])
}

// maxAuthParams bounds the parameters of one header.
const maxAuthParams = 32

// parseAuthParams reads name=value, name="value" pairs with commas between (RFC 9110 §11.2).
// What does not follow the grammar ends the reading.
func parseAuthParams(s string) map[string]string {
	params := map[string]string{}
	for len(params) < maxAuthParams {
		s = strings.TrimLeft(s, " \t,")
		name, rest, ok := strings.Cut(s, "=")
		if !ok {
			break
		}
		value, rest, ok := parseParamValue(strings.TrimLeft(rest, " \t"))
		if !ok {
			break
		}
		params[strings.ToLower(strings.TrimSpace(name))] = value
		s = rest
	}
	return params
}

// parseParamValue reads a token or a quoted string.
func parseParamValue(s string) (value, rest string, ok bool) {
	if !strings.HasPrefix(s, `"`) {
		i := strings.IndexAny(s, ", \t")
		if i < 0 {
			i = len(s)
		}
		return s[:i], s[i:], true
	}
	var b strings.Builder
	for i := 1; i < len(s); i++ {
		switch {
		case s[i] == '"':
			return b.String(), s[i+1:], true
		case s[i] == '\\' && i+1 < len(s):
			i++
		}
		b.WriteByte(s[i])
	}
	return "", "", false
}
