package mail

import (
	"bufio"
	"cmp"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http/httptest"
	"net/textproto"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

// startScriptedServer serves one SMTP session over TLS. It accepts everything (RFC 5321, section
// 4.3.2), except that it answers step with reply. A step is a command, "greeting" or "message".
func startScriptedServer(t *testing.T, step, reply string) Server {
	certSource := httptest.NewTLSServer(nil)
	certSource.Close()
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: certSource.TLS.Certificates})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	replies := map[string]string{"greeting": "220 ready", "EHLO": "250-hello\r\n250 AUTH PLAIN", "AUTH": "235 ok", "DATA": "354 go on", "QUIT": "221 bye"}
	replies[step] = reply
	go func() {
		conn, err := listener.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		reader := textproto.NewReader(bufio.NewReader(conn))
		for current := "greeting"; err == nil; {
			fmt.Fprint(conn, cmp.Or(replies[current], "250 ok"), "\r\n")
			if current == "DATA" {
				_, err = reader.ReadDotBytes()
				current = "message"
			} else {
				current, err = reader.ReadLine()
				current, _, _ = strings.Cut(current, " ")
			}
		}
	}()
	roots := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certSource.Certificate().Raw})
	s, err := NewServer("smtps://"+listener.Addr().String(), "box@example.org", "box", "corn", string(roots))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestSend_ReportsServerReply rejects each step of a session. The comment on
// isMicrosoftLoginRejection names the sources of Microsoft's replies.
func TestSend_ReportsServerReply(t *testing.T) {
	const unchanged = "the reply as it was sent"
	for _, tc := range []struct {
		name, step, reply string
		want              Failure
	}{
		{"accepted", "message", "250 queued", Failure{}},
		{"blocked address", "greeting", "554 Your IP address is blocked", Failure{ErrMessageRefused, unchanged}},
		{"Outlook.com", "AUTH", "535 5.7.139 Authentication unsuccessful, basic authentication is disabled.", Failure{ErrPasswordLoginDisabled, unchanged}},
		{"Microsoft 365", "AUTH", "550 5.7.30 Basic authentication is not supported for Client Submission.", Failure{ErrPasswordLoginDisabled, unchanged}},
		{"only OAuth", "EHLO", "250-hello\r\n250 AUTH XOAUTH2", Failure{ErrPasswordLoginDisabled, ""}},
		{"no login", "EHLO", "250 hello", Failure{ErrPasswordLoginDisabled, ""}},
		{"two lines", "AUTH", "535-Wrong password.\r\n535 See our help.", Failure{ErrLoginRejected, "535 Wrong password. See our help."}},
		{"temporary", "AUTH", "454 4.7.0 Too many logins", Failure{ErrMessageRefused, unchanged}},
		{"quoted password", "AUTH", "501 AGJveABjb3Ju Y29ybg== corn", Failure{ErrLoginRejected, "501 *** *** ***"}},
		{"sender", "MAIL", `553 "box" gehört dir nicht`, Failure{ErrSenderRejected, unchanged}},
		{"recipient", "RCPT", "550-<hen@example.org>\r\n550 is unknown", Failure{ErrRecipientRejected, "550 <hen@example.org> is unknown"}},
		{"spam", "message", "554 5.7.1 Looks like spam", Failure{ErrMessageRefused, unchanged}},
		{"long", "RCPT", "452 " + strings.Repeat("ü", 5000), Failure{ErrMessageRefused, "452 " + strings.Repeat("ü", maxReplyLength-5) + "…"}},
		{"endless", "greeting", strings.Repeat("220-"+strings.Repeat("x", 100_000)+"\r\n", 12) + "220 ready", Failure{ErrServerUnreachable, ""}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if tc.want.Reply == unchanged {
				tc.want.Reply = tc.reply
			}
			err := Send(t.Context(), startScriptedServer(t, tc.step, tc.reply), Message{To: "hen@example.org", ID: "1"})
			if got := FailureOf(err); got != tc.want || err != nil && !errors.Is(err, tc.want.Reason) {
				t.Errorf("got %v, want %v", err, tc.want)
			}
		})
	}
}

func TestIsMicrosoftLoginRejection_RecognizesHost(t *testing.T) {
	for host, want := range map[string]bool{"smtp-mail.outlook.com": true, "smtp.office365.com": true, "smtp.olive.com": false, "outlook.com.example": false} {
		if got := isMicrosoftLoginRejection(host, ErrLoginRejected, "535 no"); got != want || isMicrosoftLoginRejection(host, ErrRecipientRejected, "550 no") {
			t.Errorf("%s: got %v; want %v, and only for a rejected login", host, got, want)
		}
	}
}

// FuzzReplyIsOneShortLine checks that no reply puts control characters or long text into a page or
// a log.
func FuzzReplyIsOneShortLine(f *testing.F) {
	for _, text := range []string{"no", "a\r\nb\x1b[2J\xff", strings.Repeat("ü", 2000)} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		reply := FailureOf(new(smtpSession).wrapError(&textproto.Error{Code: 550, Msg: text})).Reply
		if !strings.HasPrefix(reply, "550") || !utf8.ValidString(reply) || utf8.RuneCountInString(reply) > maxReplyLength || strings.ContainsFunc(reply, unicode.IsControl) {
			t.Errorf("got %q", reply)
		}
	})
}
