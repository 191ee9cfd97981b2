//go:build e2e && night

package upgrade

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"html"
	"io"
	"mime/quotedprintable"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/textproto"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/cmd/redhen/e2e/publicname"
)

const publicOrigin = "https://" + publicname.CircleDomain

// reply is the result of a request or of a command.
type reply struct {
	body string
	path string // of the URL to which the request was finally redirected
	tls  *tls.ConnectionState
	err  error // also set for an HTTP status of 300 or above
}

// want returns an error unless the request has succeeded and the reply contains all the texts.
func (r reply) want(texts ...string) error {
	for _, text := range texts {
		if r.err == nil && !strings.Contains(r.body, text) {
			return fmt.Errorf("%s lacks %.80q: %s", r.path, text, r.summary())
		}
	}
	return r.err
}

// summary returns the beginning of the reply's text, without markup.
func (r reply) summary() string {
	return fmt.Sprintf("%.600q", regexp.MustCompile(`(<[^>]*>|\s)+`).ReplaceAllString(r.body, " "))
}

// findText returns the first group of the first match of pattern in text.
func findText(t *testing.T, text, pattern string) string {
	t.Helper()
	m := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if m == nil {
		t.Fatalf("nothing matches %s in %s", pattern, reply{body: text}.summary())
	}
	return m[1]
}

// visitor is a browser or an app that uses the circle's public name. It chooses the box that
// receives each request.
type visitor struct {
	roots     *x509.CertPool
	jar       http.CookieJar
	authorize func(*http.Request) // adds credentials, if it is not nil
}

func (c *encryptedCircle) newVisitor() visitor {
	jar, _ := cookiejar.New(nil) // never fails
	v := visitor{roots: x509.NewCertPool(), jar: jar}
	v.roots.AddCert(c.authority.RootCert)
	return v
}

// newApp returns a visitor that uses HTTP Basic authentication.
func (c *encryptedCircle) newApp(login, secret string) visitor {
	v := c.newVisitor()
	v.jar, v.authorize = nil, func(r *http.Request) { r.SetBasicAuth(login, secret) }
	return v
}

// newDialer returns a dialer for the host and port of a URL. A box forwards a client's connections to
// the box that has last served that client's IP address. Visits to a program therefore come from another
// address, or the box that runs the program would answer all later requests.
func newDialer(address string) *net.Dialer {
	if address == publicname.CircleDomain+":443" {
		return &net.Dialer{}
	}
	return &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 2, 1)}}
}

// send sends a request to a box. The target is a URL, or a path at the circle's public name.
func (v visitor) send(box int, method, target, body string, header ...string) reply {
	if strings.HasPrefix(target, "/") {
		target = publicOrigin + target
	}
	req, err := http.NewRequest(method, target, strings.NewReader(body))
	if err != nil {
		return reply{err: err}
	}
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	if v.authorize != nil {
		v.authorize(req)
	}
	resp, err := (&http.Client{Jar: v.jar, Timeout: time.Minute, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: v.roots}, DisableKeepAlives: true,
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			return newDialer(address).DialContext(ctx, network, boxIP(box)+":443")
		},
	}}).Do(req)
	if err != nil {
		return reply{err: err}
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	r := reply{string(b), resp.Request.URL.Path, resp.TLS, err}
	if strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html") {
		r.body = html.UnescapeString(r.body)
	}
	if err == nil && resp.StatusCode >= http.StatusMultipleChoices {
		r.err = fmt.Errorf("%s %s: %s %s", method, target, resp.Status, r.summary())
	}
	return r
}

func (v visitor) get(box int, target string) reply { return v.send(box, "GET", target, "") }

// post submits a form, whose fields are given as pairs of a name and a value.
func (v visitor) post(box int, path string, fields ...string) reply {
	form := url.Values{}
	for pair := range slices.Chunk(fields, 2) {
		form.Add(pair[0], pair[1])
	}
	return v.send(box, "POST", path, form.Encode(), "Content-Type", "application/x-www-form-urlencoded", "Origin", publicOrigin)
}

// passkey is a WebAuthn authenticator with one Ed25519 credential and no attestation (WebAuthn
// Level 3, sections 6.1, 6.5 and 8.7).
type passkey struct {
	key        ed25519.PrivateKey
	id         []byte
	userHandle string
}

// authenticatorData returns the data of a ceremony in which the user was present and verified.
func authenticatorData(moreFlags byte) []byte {
	site := sha256.Sum256([]byte(publicname.CircleDomain))
	return append(site[:], 0x05|moreFlags, 0, 0, 0, 0)
}

// runCeremony fetches a challenge from beginPath, and posts the response that respond makes for the
// client data to finishPath.
func (p *passkey) runCeremony(v visitor, box int, kind, beginPath, finishPath string, respond func(clientData []byte) map[string][]byte) error {
	var options struct {
		PublicKey struct {
			Challenge string
			User      struct{ ID string }
		}
	}
	begun := v.post(box, beginPath, "password", password)
	if err := errors.Join(begun.err, json.Unmarshal([]byte(begun.body), &options)); err != nil {
		return err
	}
	if id := options.PublicKey.User.ID; id != "" {
		p.userHandle = id
	}
	encode := base64.RawURLEncoding.EncodeToString
	clientData := fmt.Appendf(nil, `{"type":%q,"challenge":%q,"origin":%q}`, kind, options.PublicKey.Challenge, publicOrigin)
	response := map[string]string{"clientDataJSON": encode(clientData), "userHandle": p.userHandle}
	for name, value := range respond(clientData) {
		response[name] = encode(value)
	}
	body, _ := json.Marshal(map[string]any{"id": encode(p.id), "rawId": encode(p.id), "type": "public-key", "response": response}) // has only strings
	return v.send(box, "POST", finishPath, string(body), "Content-Type", "application/json", "Origin", publicOrigin).err
}

// register adds a new passkey to the account as which v is logged in.
func (p *passkey) register(v visitor, box int) error {
	public, private, _ := ed25519.GenerateKey(nil) // never fails
	p.key, p.id = private, []byte(rand.Text())
	const hasCredential, coseKeyPrefix = 0x40, "\xa4\x01\x01\x03\x27\x20\x06\x21\x58\x20"
	data := slices.Concat(authenticatorData(hasCredential), make([]byte, 16), []byte{0, byte(len(p.id))}, p.id, []byte(coseKeyPrefix), public)
	return p.runCeremony(v, box, "webauthn.create", "/passkey/register", "/passkey/registered", func([]byte) map[string][]byte {
		return map[string][]byte{"attestationObject": slices.Concat([]byte("\xa3\x63fmt\x64none\x67attStmt\xa0\x68authData\x58"), []byte{byte(len(data))}, data)}
	})
}

func (p *passkey) logIn(v visitor, box int) error {
	return p.runCeremony(v, box, "webauthn.get", "/passkey/ask", "/passkey/login", func(clientData []byte) map[string][]byte {
		sum := sha256.Sum256(clientData)
		return map[string][]byte{"authenticatorData": authenticatorData(0), "signature": ed25519.Sign(p.key, append(authenticatorData(0), sum[:]...))}
	})
}

// mailServer is an SMTP server with implicit TLS (RFC 5321, 4954 and 8314). It accepts messages only
// after a login with the password secretText.
type mailServer struct {
	address, rootsPEM string

	mu     sync.Mutex
	bodies []string // decoded
}

func startMailServer(t *testing.T) *mailServer {
	cert, err := publicname.NewSelfSignedCert()
	must(t, err)
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{cert}})
	must(t, err)
	t.Cleanup(func() { l.Close() })
	s := &mailServer{address: "smtps://" + l.Addr().String(), rootsPEM: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}))}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go s.serve(textproto.NewConn(conn))
		}
	}()
	return s
}

// store keeps the body of a message, which a box encodes as quoted-printable.
func (s *mailServer) store(message []byte) {
	_, encoded, _ := bytes.Cut(message, []byte("\n\n"))
	body, _ := io.ReadAll(quotedprintable.NewReader(bytes.NewReader(encoded))) // a test misses what cannot be decoded
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bodies = append(s.bodies, string(body))
}

// messages returns the bodies of the messages that have arrived.
func (s *mailServer) messages() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.bodies)
}

func (s *mailServer) serve(c *textproto.Conn) {
	defer c.Close()
	isLoggedIn := false
	for answer := "220 ready"; c.PrintfLine("%s", answer) == nil; {
		line, err := c.ReadLine()
		if err != nil {
			return
		}
		switch verb, rest, _ := strings.Cut(line, " "); {
		case verb == "EHLO":
			answer = "250-ready\r\n250 AUTH PLAIN"
		case verb == "AUTH":
			credentials, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(rest, "PLAIN "))
			isLoggedIn = strings.HasSuffix(string(credentials), "\x00"+secretText)
			answer = map[bool]string{true: "235 welcome", false: "535 wrong password"}[isLoggedIn]
		case verb == "QUIT":
			answer = "221 bye"
		case verb == "MAIL" && !isLoggedIn:
			answer = "530 log in first"
		case verb == "DATA":
			c.PrintfLine("354 go on")
			if message, err := c.ReadDotBytes(); err == nil {
				s.store(message)
			}
			fallthrough
		default:
			answer = "250 ok"
		}
	}
}
