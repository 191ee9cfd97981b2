package mail

import (
	"bytes"
	"errors"
	"mime"
	"net/mail"
	"strings"
	"testing"
)

func TestNewServer_ParsesUserInput(t *testing.T) {
	for input, want := range map[string]string{
		"smtp.example.org": "smtp.example.org:587", " SMTP.Example.org. ": "smtp.example.org:587", "smtp.example.org: 465": "smtp.example.org:465",
		"smtps://smtp.example.org/": "smtp.example.org:465", "smtps://smtp.example.org:2465": "smtps://smtp.example.org:2465",
		"smtp://mail.müller.example:25": "mail.xn--mller-kva.example:25", "192.0.2.7": "192.0.2.7:587",
		"": "", "smtp.example.org:0": "", "smtp.example.org:70000": "", "hen@example.org": "", "a b": "", "https://example.org/mail": "", "a\r\nb": "",
	} {
		s, err := NewServer(input, "hen@example.org", "", "corn", "")
		if want == "" && !errors.Is(err, ErrInvalidServerName) || want != "" && (err != nil || s.HostPort() != want || s.Login != "hen@example.org") {
			t.Errorf("%q: got %q, %v; want %q", input, s.HostPort(), err, want)
		}
		if err == nil && s.ImplicitTLS != strings.HasSuffix(want, "465") {
			t.Errorf("%q: TLS from the start: %v", input, s.ImplicitTLS)
		}
	}
	if _, err := NewServer("smtp.example.org", "hen@example.org", "", "", "a hen"); !errors.Is(err, ErrInvalidRootCerts) {
		t.Errorf("no certificate: %v", err)
	}
}

func TestCleanAddress_ParsesUserInput(t *testing.T) {
	for input, want := range map[string]string{
		" Hen@Example.ORG ": "Hen@example.org", "mailto:hen+box@example.org": "hen+box@example.org", "The Hen <hen@example.org>": "hen@example.org",
		"hen@müller.example": "hen@xn--mller-kva.example",
		"hen":                "", "hen@": "", "a@example.org, b@example.org": "", "hen@example.org\r\nBcc: fox@example.org": "", `"a> b"@example.org`: "",
		strings.Repeat("a", 250) + "@example.org": "",
	} {
		if got, err := CleanAddress(input); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", input, got, err, want)
		}
	}
}

func TestBuildMessage_ReplacesBackslashOnlyInEncodedSenderName(t *testing.T) {
	for name, want := range map[string]string{`Hens\Yard`: `Hens\Yard`, `Hühner\Hof`: "Hühner/Hof"} {
		msg, err := buildMessage(Server{FromAddress: "box@example.org"}, Message{To: "hen@example.org", SenderName: name, ID: "1"})
		if err != nil {
			t.Fatal(err)
		}
		if from, err := mail.ParseAddress(msg.GetFromString()[0]); err != nil || from.Name != want {
			t.Errorf("%q: got %v, %v; want the name %q", name, from, err, want)
		}
	}
}

// FuzzNamesStayText checks that no circle or house name can inject a header, and that the subject
// decodes to the sanitized name.
func FuzzNamesStayText(f *testing.F) {
	for _, name := range []string{"Hens", "Hühner 🐔", `Hühner\Hof`, "a\r\nBcc: fox@example.org\r\n\r\nbody", `"x" <fox@example.org>, \`, "=?utf-8?q?a=0D=0Ab?=", "a\x00\u2028b\xff", strings.Repeat("ü", 2000), strings.Repeat("x", 2000)} {
		f.Add(name, "hen@example.org")
	}
	f.Fuzz(func(t *testing.T, name, to string) {
		msg, err := buildMessage(Server{FromAddress: "box@example.org"}, Message{To: to, SenderName: name, Subject: "a " + name, Text: name, ID: "1"})
		if err != nil {
			return
		}
		var raw bytes.Buffer
		if _, err := msg.WriteTo(&raw); err != nil {
			t.Fatal(err)
		}
		parsed, err := mail.ReadMessage(bytes.NewReader(raw.Bytes()))
		if err != nil {
			t.Fatalf("%v\n%s", err, &raw)
		}
		for key, values := range parsed.Header {
			if !strings.Contains(" From To Subject Date Message-Id Auto-Submitted Mime-Version Content-Type Content-Transfer-Encoding ", " "+key+" ") || len(values) != 1 {
				t.Errorf("header %s: %q", key, values)
			}
		}
		if from, err := parsed.Header.AddressList("From"); err != nil || len(from) != 1 || from[0].Address != "box@example.org" {
			t.Errorf("from %v, %v", from, err)
		}
		if recipients, err := parsed.Header.AddressList("To"); err != nil || len(recipients) != 1 {
			t.Errorf("to %v, %v", recipients, err)
		}
		if got, err := new(mime.WordDecoder).DecodeHeader(parsed.Header.Get("Subject")); err != nil || got != sanitizeHeader("a "+name) {
			t.Errorf("subject %q, %v; want %q", got, err, sanitizeHeader("a "+name))
		}
	})
}
