//go:build e2e

package clients

import (
	"bufio"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"html"
	"io"
	"mime"
	"mime/quotedprintable"
	"net/http"
	"net/http/cookiejar"
	"net/mail"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/losthouse"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

// mailServer is Debian's aiosmtpd. It listens on three ports: with STARTTLS, with implicit TLS, and
// without encryption.
type mailServer struct {
	dir, certPEM                                 string
	startTLSAddr, implicitTLSAddr, plaintextAddr string
}

func newMailServer(t testing.TB) *mailServer {
	t.Helper()
	const python = "/usr/bin/python3"
	if exec.Command(python, "-c", "import aiosmtpd").Run() != nil {
		t.Fatal("python3-aiosmtpd is not installed on this machine")
	}
	m := &mailServer{dir: t.TempDir()}
	m.writeCertificate(t)
	args := []string{"testdata/mailserver.py", m.dir}
	for _, at := range []*string{&m.startTLSAddr, &m.implicitTLSAddr, &m.plaintextAddr} {
		port, err := boxproc.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		*at, args = fmt.Sprint("localhost:", port), append(args, fmt.Sprint(port))
	}
	cmd := exec.Command(python, args...)
	input, _ := cmd.StdinPipe() // Start reports any error
	output, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { input.Close(); cmd.Wait() })
	if line, err := bufio.NewReader(output).ReadString('\n'); line != "ready\n" {
		t.Fatalf("the mail server says %q, %v", line, err)
	}
	return m
}

func (m *mailServer) writeCertificate(t testing.TB) {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // never fails
	template := &x509.Certificate{DNSNames: []string{"localhost"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	keyDER, marshalErr := x509.MarshalPKCS8PrivateKey(key)
	m.certPEM = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}))
	if err := errors.Join(err, marshalErr, os.WriteFile(filepath.Join(m.dir, "cert.pem"), []byte(m.certPEM), 0o600),
		os.WriteFile(filepath.Join(m.dir, "key.pem"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}), 0o600)); err != nil {
		t.Fatal(err)
	}
}

// takeMessages returns the recipient, subject and text of each message that has arrived since the
// previous call.
func (m *mailServer) takeMessages(t testing.TB) (messages []string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(m.dir, "mail/new/*")) // the pattern is valid
	for _, file := range files {
		raw, err := os.ReadFile(file)
		if err = errors.Join(err, os.Remove(file)); err != nil {
			t.Fatal(err)
		}
		msg, err := mail.ReadMessage(strings.NewReader(string(raw)))
		if err != nil {
			t.Fatal(err)
		}
		subject, err := new(mime.WordDecoder).DecodeHeader(msg.Header.Get("Subject"))
		text, readErr := io.ReadAll(quotedprintable.NewReader(msg.Body))
		if err != nil || readErr != nil {
			t.Fatal(err, readErr)
		}
		messages = append(messages, msg.Header.Get("X-RcptTo")+" "+subject+"\n"+string(text))
	}
	return messages
}

// formPoster logs a user in to the web UI of a box. It returns a function that posts a form as that
// user and returns the resulting page.
func (c *testCircle) formPoster(box int, login string) func(path string, fields ...string) string {
	jar, _ := cookiejar.New(nil) // never fails
	post := func(path string, fields ...string) string {
		c.t.Helper()
		form := url.Values{}
		for pair := range slices.Chunk(fields, 2) {
			form.Set(pair[0], pair[1])
		}
		req, _ := http.NewRequest("POST", c.boxes[box].URL()+path, strings.NewReader(form.Encode())) // the URL is valid
		req.Header = http.Header{"Origin": {c.boxes[box].URL()}, "Content-Type": {"application/x-www-form-urlencoded"}}
		resp, err := (&http.Client{Jar: jar}).Do(req)
		if err != nil {
			c.t.Fatal(err)
		}
		defer resp.Body.Close()
		page, _ := io.ReadAll(resp.Body) // a truncated page fails the caller's check
		return html.UnescapeString(string(page))
	}
	post("/login", "login", login, "password", testPassword)
	return post
}

// TestAlertMail_SentOnceForOutageAndOnceForRecovery checks that a real mail server receives exactly
// two messages for a house that is lost and then replaced. The test shortens the base delay before
// an alert is sent from one hour to one second.
func TestAlertMail_SentOnceForOutageAndOnceForRecovery(t *testing.T) {
	t.Parallel()
	m := newMailServer(t)
	c := newCircle(t, 3)
	anna := c.formPoster(0, "anna")
	c.configureMail(m, anna)
	for i := range c.boxes {
		c.boxes[i].Stop()
		c.boxes[i].ExtraFlags = []string{"--alarm-hour", "1s"}
		c.restartBox(i)
	}
	c.waitUntilReplicated(0)
	c.checkMetricsPassword(anna)
	anna("/me/tell", "mail", "anna@example.org")

	c.boxes[2].Kill()
	waitForMail := func(what string) (messages []string) {
		c.eventually(what, func(context.Context) error {
			if messages = m.takeMessages(t); len(messages) == 0 {
				return errors.New("no mail")
			}
			return nil
		})
		return messages
	}
	messages := waitForMail("the house is missed")
	fresh, err := boxproc.StartOnFreePorts(c.ctx, os.Getenv(boxproc.ProgramEnvVar), c.dir, "box-4")
	if err != nil {
		t.Fatal(err)
	}
	c.boxes[2] = fresh
	ticket, err := boxapi.InviteBox.Call(c.ctx, c.boxes[0].Client, boxapi.InviteBoxRequest{AutoApprove: true})
	if err == nil {
		err = boxapi.JoinCircle.Run(c.ctx, fresh.Client, boxapi.JoinRequest{TicketText: ticket.Text, HouseName: "Dale Farm", BoxName: "dale", KeeperCredentials: boxapi.KeeperCredentials{Login: "cleo", Password: testPassword}}, func(boxapi.JoinProgress) {})
	}
	for _, keeper := range []string{"anna", "bela"} {
		if err == nil {
			_, err = losthouse.DeclareLost.Call(c.ctx, c.boxes[0].Client, losthouse.DeclareLostRequest{BoxNameOrID: "wren", ReplacementBox: "dale", KeeperLogin: keeper, Password: testPassword, TypedHouseName: "Elm Road"})
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	messages = append(messages, waitForMail("it is over")...)
	c.waitUntilReplicated(0)
	boxproc.StopAll(c.boxes[:2]...)
	messages = append(messages, m.takeMessages(t)...)
	t.Log(strings.Join(messages, "\n"))
	if len(messages) != 2 || !strings.HasPrefix(messages[0], "anna@example.org Hens: Elm Road has been offline") || !strings.HasPrefix(messages[1], "anna@example.org Hens: Problem resolved.") {
		t.Errorf("%d messages; want one that the house is away, and one that it is over", len(messages))
	}
}

// configureMail configures the mail server, and tries every misconfiguration first.
func (c *testCircle) configureMail(m *mailServer, post func(string, ...string) string) {
	_, port, _ := strings.Cut(m.startTLSAddr, ":")
	for _, tc := range []struct {
		server, password, roots, want string
		wantMails                     int
	}{
		{m.startTLSAddr, "corn", "", "identity couldn’t be verified", 0},
		{"smtps://" + m.implicitTLSAddr, "corn", "", "identity couldn’t be verified", 0},
		{"127.0.0.1:" + port, "corn", m.certPEM, "identity couldn’t be verified", 0},
		{m.plaintextAddr, "corn", m.certPEM, "doesn’t use encryption on this port", 0},
		{"smtps://" + m.plaintextAddr, "corn", m.certPEM, "email server isn’t responding", 0},
		{m.startTLSAddr, "chaff", m.certPEM, "rejected the password", 0},
		{m.startTLSAddr, "", m.certPEM, "rejected the password", 0},
		{"smtps://" + m.implicitTLSAddr, "corn", m.certPEM, "can now send email", 1},
		{m.startTLSAddr, "corn", m.certPEM, "can now send email", 1},
	} {
		page := post("/me/tell/server", "mail-from", "box@example.org", "mail-server", tc.server, "mail-password", tc.password, "mail-roots", tc.roots)
		if got := m.takeMessages(c.t); !strings.Contains(page, tc.want) || len(got) != tc.wantMails || strings.Contains(page, "corn") {
			c.t.Fatalf("%+v: %d mails, and the page says\n%s", tc, len(got), page)
		}
	}
	post("/me/tell", "mail", "nobody@example.org")
	if page := post("/me/tell/try"); !strings.Contains(page, "rejected your address") || !strings.Contains(page, "550 no such mailbox") {
		c.t.Errorf("to nobody:\n%s", page)
	}
	post("/me/tell", "mail", "")
	if page := c.formPoster(1, testUser)("/me/tell/stop"); pagetest.Contains(page, "@alerts.server.stopped") {
		c.t.Error("somebody without a box ends the mail of all")
	}
}

// checkMetricsPassword checks that the metrics password grants access to the metrics at another
// house, and to nothing else.
func (c *testCircle) checkMetricsPassword(post func(string, ...string) string) {
	key := regexp.MustCompile(`id="key">(\w+)<`).FindStringSubmatch(post("/me/tell/figures"))
	if key == nil {
		c.t.Fatal("no password for the figures")
	}
	curl := func(login, path string) string {
		out, _ := runProgram(c.t, c.dir, "", testtier.RequireTool(c.t, "curl"), "-si", "-u", login, c.boxes[1].URL()+path)
		return out
	}
	c.eventually("the figures are there", func(context.Context) error {
		if out := curl("anna:"+key[1], "/metrics"); !strings.Contains(out, "\nredhen_safe 1") {
			return errors.New(out)
		}
		return nil
	})
	for login, path := range map[string]string{"anna:" + key[1]: "/dav/anna/", testUser + ":" + c.appPassword: "/metrics", "anna:": "/metrics"} {
		if out := curl(login, path); !strings.HasPrefix(out, "HTTP/1.1 40") {
			c.t.Errorf("%s at %s: %s", login, path, out)
		}
	}
}
