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
	"redhen/provision/slots"
	"redhen/raftnode"
)

// nonceLifetime is how long a Digest nonce is valid. After that, the client obtains a new nonce
// without prompting the user.
const nonceLifetime = 10 * time.Minute

// CredentialStore gives a frontend the limited access to the circle's passwords that it needs for
// authentication.
type CredentialStore interface {
	// CheckPassword returns the account if password is the user's own password or one of the user's
	// app passwords. Name and password are the raw bytes that the client sent, in whatever
	// character encoding its system uses. Any error other than [account.ErrWrongCredentials] means
	// that the password was not checked.
	CheckPassword(ctx context.Context, name, password string) (ident.AccountID, error)
	// DigestHashes returns the account with the given name and one hash for each of its app
	// passwords. Each hash is the MD5 of "name:realm:password" (HA1 in RFC 7616) as 32 hex digits.
	// It returns no hashes if the name is unknown.
	DigestHashes(ctx context.Context, name, realm string) (ident.AccountID, []string)
}

// PasswordAuthenticator implements Basic (RFC 7617) and Digest (RFC 7616, with MD5) authentication
// on top of a [CredentialStore]. Digest is needed because Windows refuses to use Basic over plain
// HTTP.
type PasswordAuthenticator struct {
	credentialStore CredentialStore
	realm           string
	nonceKey        [32]byte // signs Digest nonces, so they need not be stored; random per process
	now             func() time.Time
}

var _ Authenticator = (*PasswordAuthenticator)(nil)

// NewPasswordAuthenticator returns an [Authenticator] that checks passwords against s. The realm
// must never change, because it is an input to every stored password hash for HTTP Digest
// authentication. If now is nil, time.Now is used.
func NewPasswordAuthenticator(s CredentialStore, realm string, now func() time.Time) *PasswordAuthenticator {
	if now == nil {
		now = time.Now
	}
	p := &PasswordAuthenticator{credentialStore: s, realm: realm, now: now}
	rand.Read(p.nonceKey[:]) // never fails (crypto/rand, Go 1.24)
	return p
}

// Authenticate checks the Authorization header. If the header is missing or wrong, it adds
// challenges to respHeader.
func (p *PasswordAuthenticator) Authenticate(respHeader http.Header, r *http.Request) (ident.AccountID, error) {
	scheme, rest, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	byDigest, stale, refusal := strings.EqualFold(scheme, "Digest"), false, account.ErrWrongCredentials
	if name, password, ok := r.BasicAuth(); ok {
		if id, err := p.credentialStore.CheckPassword(r.Context(), name, password); !errors.Is(err, account.ErrWrongCredentials) && !errors.Is(err, raftnode.ErrNoCircle) {
			return id, err
		} else if errors.Is(err, account.ErrWrongOrAway) {
			refusal = err
		}
	} else if byDigest {
		var id ident.AccountID
		if id, ok, stale = p.verifyDigest(r, parseAuthParams(rest)); ok {
			slots.SetUser(r.Context(), id)
			return id, nil
		}
	}
	if byDigest || shouldOfferDigest(r) {
		respHeader.Add("WWW-Authenticate", p.digestChallenge(stale))
	}
	respHeader.Add("WWW-Authenticate", `Basic realm="`+p.realm+`", charset="UTF-8"`)
	return "", refusal
}

// WriteAuthError writes the response for an error from Authenticate. wrongPasswordKey is the
// message key for a wrong password. For [account.ErrWrongOrAway], the message for awayKey follows as
// a second line. Only a wrong password results in status 401, because clients discard their saved
// password when they get that status.
func WriteAuthError(w http.ResponseWriter, translator *i18n.Translator, err error, wrongPasswordKey, awayKey string) {
	switch wait, _ := account.RetryDelay(err); {
	case errors.Is(err, account.ErrWrongOrAway):
		http.Error(w, translator.Translate(wrongPasswordKey)+"\n"+translator.Translate(awayKey), http.StatusUnauthorized)
	case errors.Is(err, account.ErrWrongCredentials):
		http.Error(w, translator.Translate(wrongPasswordKey), http.StatusUnauthorized)
	case account.SetRetryAfter(w.Header(), err):
		http.Error(w, translator.Translate("dav.wait", "wait", translator.FormatWaitTime(wait)), http.StatusTooManyRequests)
	default:
		w.Header().Set("Retry-After", "30")
		http.Error(w, translator.Translate("dav.unchecked"), http.StatusServiceUnavailable)
	}
}

// digestChallenge returns a Digest challenge. stale tells the client that only the nonce was wrong.
func (p *PasswordAuthenticator) digestChallenge(stale bool) string {
	challenge := `Digest realm="` + p.realm + `", qop="auth", algorithm=MD5, nonce="` + p.newNonce(p.now()) + `"`
	if stale {
		challenge += ", stale=true"
	}
	return challenge
}

// shouldOfferDigest reports whether the client should be offered Digest authentication.
//
// A client that is offered both schemes chooses Digest, but Digest works only with app passwords. A
// file manager would then fail with the password that the user logs in with everywhere else. Digest
// is therefore offered only to Windows, which accepts nothing else over plain HTTP, and to tools
// whose users choose the scheme explicitly.
func shouldOfferDigest(r *http.Request) bool {
	agent := strings.ToLower(r.UserAgent())
	if strings.HasPrefix(agent, "microsoft") {
		return r.TLS == nil
	}
	return agent == "" || slices.ContainsFunc([]string{
		"curl/", "wget", "python", "go-http-client", "java/", "apache-httpclient", "okhttp", "node", "axios", "undici", "libwww-perl", "ruby", "guzzlehttp", "httpie", "postmanruntime",
	}, func(tool string) bool { return strings.HasPrefix(agent, tool) })
}

// verifyDigest verifies the parameters of a Digest Authorization header. stale reports that the
// client should retry with a new nonce, because the nonce has expired or was not issued by this
// process.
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
			if s, ok := p.credentialStore.(digestLoginReporter); ok {
				s.ReportDigestLogin(r.Context(), id, ha1)
			}
			return id, true, false
		}
	}
	return "", false, false
}

// digestLoginReporter is implemented by a CredentialStore that wants to know which of its hashes
// authenticated a request.
type digestLoginReporter interface {
	ReportDigestLogin(ctx context.Context, id ident.AccountID, ha1 string)
}

var _ digestLoginReporter = (*account.Authenticator)(nil)

// formerNameResolver is implemented by a CredentialStore that supports logging in under a former
// name. RenamedLogins returns the current login names of the users who used to be called name.
type formerNameResolver interface{ RenamedLogins(name string) []string }

var _ formerNameResolver = (*account.Authenticator)(nil)

// digestSecrets returns the Digest secrets (HA1) that are valid for a login name, each mapped to
// its account.
func (p *PasswordAuthenticator) digestSecrets(ctx context.Context, name string) map[string]ident.AccountID {
	logins, accountByHA1 := []string{name}, map[string]ident.AccountID{}
	if s, ok := p.credentialStore.(formerNameResolver); ok {
		logins = append(logins, s.RenamedLogins(name)...)
	}
	for _, login := range logins {
		id, secrets := p.credentialStore.DigestHashes(ctx, login, p.realm)
		for _, ha1 := range secrets {
			accountByHA1[ha1] = id
		}
	}
	return accountByHA1
}

// matchesRequestURI reports whether the URI that the client signed is the target of the request.
// The client may have signed the absolute form.
func (p *PasswordAuthenticator) matchesRequestURI(r *http.Request, uri string) bool {
	if i := strings.Index(uri, "://"); i > 0 {
		if j := strings.IndexByte(uri[i+3:], '/'); j >= 0 {
			uri = uri[i+3+j:]
		}
	}
	return uri != "" && uri == r.URL.RequestURI() || uri == r.RequestURI
}

// newNonce returns a Digest nonce that consists of the time t followed by an HMAC of that time. A
// valid nonce proves that this process issued it at that time.
func (p *PasswordAuthenticator) newNonce(t time.Time) string {
	b := binary.BigEndian.AppendUint64(nil, uint64(t.UnixMilli()))
	return base64.RawURLEncoding.EncodeToString(append(b, p.nonceMAC(b)...))
}

func (p *PasswordAuthenticator) nonceMAC(b []byte) []byte {
	m := hmac.New(sha256.New, p.nonceKey[:])
	m.Write(b)
	return m.Sum(nil)[:16]
}

// nonceIssueTime returns the time at which a nonce was issued. It returns false if this process did
// not issue the nonce.
func (p *PasswordAuthenticator) nonceIssueTime(nonce string) (time.Time, bool) {
	b, err := base64.RawURLEncoding.DecodeString(nonce)
	if err != nil || len(b) != 24 || !hmac.Equal(b[8:], p.nonceMAC(b[:8])) {
		return time.Time{}, false
	}
	return time.UnixMilli(int64(binary.BigEndian.Uint64(b))), true
}

func md5hex(s string) string {
	sum := md5.Sum([]byte(s)) // the Digest scheme requires MD5
	return hex.EncodeToString(sum[:])
}

// maxAuthParams is the maximum number of parameters that are read from one header.
const maxAuthParams = 32

// parseAuthParams parses comma-separated pairs of the form name=value or name="value" (RFC 9110
// §11.2). It stops at the first syntax error.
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

// parseParamValue parses a token or a quoted string at the start of s.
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
