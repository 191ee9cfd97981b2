package appliancetest

import (
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/download/zipstream"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
)

// AtSocket runs an operation as a command at the machine does.
func AtSocket[In, Out any](t *testing.T, b *Box, op api.Op[In, Out], in In) Out {
	t.Helper()
	out, err := op.Do(t.Context(), b.Operations(), api.Caller{Credential: api.BySocket, Translator: i18n.English()}, in)
	testkit.Must(t, err)
	return out
}

// APIUser calls the API over the network with an account password.
type APIUser struct {
	*Browser
	ID ident.AccountID
}

// Call sends a request such as "GET /v1/spaces".
func (u APIUser) Call(request, body string) pagetest.Response {
	u.T.Helper()
	method, target, _ := strings.Cut(request, " ")
	return u.Do(method, target, strings.NewReader(body))
}

// NewAPIUser returns a client that authenticates as the given user.
func NewAPIUser(t *testing.T, b *Box, login string) APIUser {
	user, err := b.Circle().Account(login)
	testkit.Must(t, err)
	browser := b.NewBrowser()
	browser.Header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(login+":"+PasswordFor(login))))
	return APIUser{browser, user.ID}
}

// BasicAuth returns the Authorization header for HTTP Basic authentication.
func BasicAuth(login, password string) string {
	r := http.Request{Header: http.Header{}}
	r.SetBasicAuth(login, password)
	return r.Header.Get("Authorization")
}

// RobinBasicAuth is BasicAuth for robin's account password.
func RobinBasicAuth() string { return BasicAuth("robin", PasswordFor("robin")) }

// DigestAuth returns the Authorization header that answers the Digest challenge in a response, for
// a GET request, as Windows does.
func DigestAuth(challenge pagetest.Response, login, password, path string) string {
	return DigestAuthFor(http.MethodGet, challenge, login, password, path)
}

// DigestAuthFor is like [DigestAuth] for any method.
func DigestAuthFor(method string, challenge pagetest.Response, login, password, path string) string {
	sum := func(parts ...string) string { return fmt.Sprintf("%x", md5.Sum([]byte(strings.Join(parts, ":")))) }
	_, nonce, _ := strings.Cut(strings.Join(challenge.Header.Values("WWW-Authenticate"), " "), `nonce="`)
	nonce, _, _ = strings.Cut(nonce, `"`)
	return fmt.Sprintf(`Digest username=%q, realm=%q, nonce=%q, uri=%q, cnonce="c", nc=00000001, qop=auth, response=%q`,
		login, account.DigestRealm, nonce, path, sum(sum(login, account.DigestRealm, password), nonce, "00000001", "c", "auth", sum(method, path)))
}

// SendClientRequest sends a request without cookies and with the given Authorization header, as a
// sync client does.
func SendClientRequest(box *Box, method, path, body, authorization string) pagetest.Response {
	return box.NewBrowser().Do(method, path, strings.NewReader(body), "Authorization", authorization)
}

// SendAsSyncClient sends a request as a newly started client does, with the user's password and
// without cookies.
func SendAsSyncClient(s *Browser, method, path, body string, header ...string) pagetest.Response {
	credentials := base64.StdEncoding.EncodeToString([]byte(s.Login + ":" + PasswordFor(s.Login)))
	return s.TargetBox.NewBrowser().Do(method, path, strings.NewReader(body), append(header, "Authorization", "Basic "+credentials)...)
}

// NewHTTPSSession returns a new browser whose requests count as HTTPS requests.
func NewHTTPSSession(t *testing.T, box *Box) *Browser {
	browser := box.NewBrowser()
	browser.SimulateTLS = true
	return browser
}

// FingerprintPropfind is the body of a PROPFIND request for oc:data-fingerprint.
const FingerprintPropfind = `<d:propfind xmlns:d="DAV:" xmlns:oc="http://owncloud.org/ns"><d:prop><oc:data-fingerprint/></d:prop></d:propfind>`

// FetchDataFingerprint requests the WebDAV property oc:data-fingerprint, whose change tells a
// Nextcloud desktop client that the server may have lost writes. It sends no cookies, like a client
// that has just restarted.
func FetchDataFingerprint(t *testing.T, b *Box) string {
	t.Helper()
	var got pagetest.Response
	for range 30 { // on a 503, a client changes nothing and retries
		if got = b.NewBrowser().Do("PROPFIND", "/remote.php/dav/files/robin/", strings.NewReader(FingerprintPropfind), "Depth", "0", "Authorization", RobinBasicAuth()); got.StatusCode != http.StatusServiceUnavailable {
			break
		}
		time.Sleep(time.Second)
	}
	m := regexp.MustCompile(`<oc:data-fingerprint>([^<]+)<`).FindStringSubmatch(got.Body)
	if m == nil {
		t.Fatalf("at %s: %d %s", b.Name, got.StatusCode, got.Body)
	}
	return m[1]
}

// CheckUnreachable checks that the routes for shared photos answer 404 for a file.
func CheckUnreachable(t *testing.T, b *Browser, file string) {
	t.Helper()
	for _, route := range []string{"/photo/", "/print/", "/screen/", "/motion/", "/photos/original/"} {
		b.Get(route + b.Login + file).WantStatus(http.StatusNotFound)
	}
	form := pagetest.NewRequest(t, "POST", "/", nil, "Accept", "text/html")
	b.Get("/photos/partner/zip" + zipstream.SelectionQuery(form, []string{file})).WantStatus(http.StatusNotFound)
	for _, action := range []string{"zip", "save"} {
		b.PostForm("/photos/several", "what", action, "pick", file).WantStatus(http.StatusNotFound)
	}
}
