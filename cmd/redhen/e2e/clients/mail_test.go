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

	"redhen/appliance/frontend/api"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/testtier"
)

// mailServer is Debian's aiosmtpd, at three ports.
type mailServer struct {
	dir, cert               string
	startTLS, direct, plain string
}

func newMailServer(t testing.TB) *mailServer {
	t.Helper()
	const python = "/usr/bin/python3"
	if exec.Command(python, "-c", "import aiosmtpd").Run() != nil {
		t.Fatal("python3-aiosmtpd is not installed on this machine")
	}
	m := &mailServer{dir: t.TempDir()}
	m.certify(t)
	args := []string{"testdata/mailserver.py", m.dir}
	for _, at := range []*string{&m.startTLS, &m.direct, &m.plain} {
		port, err := boxproc.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		*at, args = fmt.Sprint("localhost:", port), append(args, fmt.Sprint(port))
	}
	cmd := exec.Command(python, args...)
	input, _ := cmd.StdinPipe() // Start tells what is wrong
	output, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { input.Close(); cmd.Wait() })
	if said, err := bufio.NewReader(output).ReadString('\n'); said != "ready\n" {
		t.Fatalf("the mail server says %q, %v", said, err)
	}
	return m
}

func (m *mailServer) certify(t testing.TB) {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // never fails
	own := &x509.Certificate{DNSNames: []string{"localhost"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	cert, err := x509.CreateCertificate(rand.Reader, own, own, key.Public(), key)
	secret, unwritten := x509.MarshalPKCS8PrivateKey(key)
	m.cert = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}))
	if err := errors.Join(err, unwritten, os.WriteFile(filepath.Join(m.dir, "cert.pem"), []byte(m.cert), 0o600),
		os.WriteFile(filepath.Join(m.dir, "key.pem"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}), 0o600)); err != nil {
		t.Fatal(err)
	}
}

// take returns subject and text of what has come since it was asked last.
func (m *mailServer) take(t testing.TB) (letters []string) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(m.dir, "mail/new/*")) // the pattern is a good one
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
		text, unread := io.ReadAll(quotedprintable.NewReader(msg.Body))
		if err != nil || unread != nil {
			t.Fatal(err, unread)
		}
		letters = append(letters, msg.Header.Get("X-RcptTo")+" "+subject+"\n"+string(text))
	}
	return letters
}

// atThePages returns what sends a form as a keeper does, and gives the page that comes.
func (c *circle) atThePages(box int, login string) func(path string, fields ...string) string {
	jar, _ := cookiejar.New(nil) // never fails
	post := func(path string, fields ...string) string {
		c.t.Helper()
		form := url.Values{}
		for pair := range slices.Chunk(fields, 2) {
			form.Set(pair[0], pair[1])
		}
		req, _ := http.NewRequest("POST", c.boxes[box].URL()+path, strings.NewReader(form.Encode())) // Do tells what is wrong
		req.Header = http.Header{"Origin": {c.boxes[box].URL()}, "Content-Type": {"application/x-www-form-urlencoded"}}
		resp, err := (&http.Client{Jar: jar}).Do(req)
		if err != nil {
			c.t.Fatal(err)
		}
		defer resp.Body.Close()
		page, _ := io.ReadAll(resp.Body) // a part lacks what is looked for
		return html.UnescapeString(string(page))
	}
	post("/login", "login", login, "password", password)
	return post
}

// A real mail server gets exactly two messages for a house that burns and is replaced. An hour is a second here.
func TestTheCircleCallsItsKeeper(t *testing.T) {
	t.Parallel()
	m := newMailServer(t)
	c := newCircle(t, 3)
	anna := c.atThePages(0, "anna")
	c.setsUpMail(m, anna)
	for i := range c.boxes {
		c.boxes[i].Stop()
		c.boxes[i].Flags = []string{"--alarm-hour", "1s"}
		c.start(i)
	}
	c.awaitSafe(0)
	c.watchesFigures(anna)
	anna("/me/tell", "mail", "anna@example.org")

	c.boxes[2].Kill()
	next := func(what string) (letters []string) {
		c.wait(what, func(context.Context) error {
			if letters = m.take(t); len(letters) == 0 {
				return errors.New("no mail")
			}
			return nil
		})
		return letters
	}
	letters := next("the house is missed")
	fresh, err := boxproc.New(c.ctx, os.Getenv(boxproc.ProgramVariable), c.dir, "box-4")
	if err != nil {
		t.Fatal(err)
	}
	c.boxes[2] = fresh
	ticket, err := c.boxes[0].InviteBox(c.ctx, api.BoxInvite{Waived: true})
	if err == nil {
		err = fresh.Join(c.ctx, api.Join{Ticket: ticket.Text, House: "Dale Farm", Box: "dale", Keeper: api.Keeper{Login: "cleo", Password: password}}, func(api.Step) {})
	}
	for _, keeper := range []string{"anna", "bela"} {
		if err == nil {
			_, err = c.boxes[0].Gone(c.ctx, api.Gone{Box: "wren", Replacement: "dale", Keeper: keeper, Password: password, Confirm: "Elm Road"})
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	letters = append(letters, next("it is over")...)
	c.awaitSafe(0)
	boxproc.StopAll(c.boxes[:2]...)
	letters = append(letters, m.take(t)...)
	t.Log(strings.Join(letters, "\n"))
	if len(letters) != 2 || !strings.HasPrefix(letters[0], "anna@example.org Hens: Elm Road has not been in reach") || !strings.HasPrefix(letters[1], "anna@example.org Hens: It is over.") {
		t.Errorf("%d messages; want one that the house is away, and one that it is over", len(letters))
	}
}

// setsUpMail makes every mistake first.
func (c *circle) setsUpMail(m *mailServer, post func(string, ...string) string) {
	_, port, _ := strings.Cut(m.startTLS, ":")
	for _, try := range []struct {
		server, password, roots, want string
		mails                         int
	}{
		{m.startTLS, "corn", "", "cannot prove that it is", 0},
		{"smtps://" + m.direct, "corn", "", "cannot prove that it is", 0},
		{"127.0.0.1:" + port, "corn", m.cert, "cannot prove that it is", 0},
		{m.plain, "corn", m.cert, "does not encrypt at this port", 0},
		{"smtps://" + m.plain, "corn", m.cert, "does not answer", 0},
		{m.startTLS, "chaff", m.cert, "does not take the password", 0},
		{m.startTLS, "", m.cert, "does not take the password", 0},
		{"smtps://" + m.direct, "corn", m.cert, "can send mail now", 1},
		{m.startTLS, "corn", m.cert, "can send mail now", 1},
	} {
		page := post("/me/tell/server", "mail-from", "box@example.org", "mail-server", try.server, "mail-password", try.password, "mail-roots", try.roots)
		if got := m.take(c.t); !strings.Contains(page, try.want) || len(got) != try.mails || strings.Contains(page, "corn") {
			c.t.Fatalf("%+v: %d mails, and the page says\n%s", try, len(got), page)
		}
	}
	post("/me/tell", "mail", "nobody@example.org")
	if page := post("/me/tell/try"); !strings.Contains(page, "does not send to your address") {
		c.t.Errorf("to nobody:\n%s", page)
	}
	post("/me/tell", "mail", "")
	if page := c.atThePages(1, person)("/me/tell/stop"); strings.Contains(page, "sends no more mail") {
		c.t.Error("somebody without a box ends the mail of all")
	}
}

// watchesFigures: their password opens them at another house, and nothing else.
func (c *circle) watchesFigures(post func(string, ...string) string) {
	key := regexp.MustCompile(`id="key">(\w+)<`).FindStringSubmatch(post("/me/tell/figures"))
	if key == nil {
		c.t.Fatal("no password for the figures")
	}
	curl := func(login, path string) string {
		out, _ := do(c.t, c.dir, "", testtier.Tool(c.t, "curl"), "-si", "-u", login, c.boxes[1].URL()+path)
		return out
	}
	c.wait("the figures are there", func(context.Context) error {
		if out := curl("anna:"+key[1], "/metrics"); !strings.Contains(out, "\nredhen_safe 1") {
			return errors.New(out)
		}
		return nil
	})
	for login, path := range map[string]string{"anna:" + key[1]: "/dav/anna/", person + ":" + c.secret: "/metrics", "anna:": "/metrics"} {
		if out := curl(login, path); !strings.HasPrefix(out, "HTTP/1.1 40") {
			c.t.Errorf("%s at %s: %s", login, path, out)
		}
	}
}
