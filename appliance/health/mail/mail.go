// Package mail hands a letter in plain text to somebody's mail server. Nothing is ever sent in the
// clear, and the server's certificate is always checked.
package mail

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/textproto"
	"strings"
	"time"
	"unicode"

	gomail "github.com/wneessen/go-mail"
)

// patience bounds one letter, from the first packet to the server's yes.
const patience = 20 * time.Second

// maxHeader bounds a name or a subject, in letters.
const maxHeader = 150

// Letter is one message to one person.
type Letter struct {
	To string
	// Sender and Subject are people's text: whatever they have, each stays one header.
	Sender, Subject string
	Text            string
	// ID has letters and digits. Of two letters with one ID, most mailboxes show one.
	ID string
}

// Trouble says why a letter was not taken. Its texts are stored, and never change.
type Trouble string

// The troubles.
const (
	Unreached   Trouble = "unreached"
	Untrusted   Trouble = "untrusted" // its certificate
	Unlocked    Trouble = "unlocked"  // it offers no TLS
	WrongLogin  Trouble = "login"
	WrongSender Trouble = "sender"
	WrongReader Trouble = "reader"
	Refused     Trouble = "refused"
)

// Error returns the trouble as it is stored.
func (t Trouble) Error() string { return "mail: " + string(t) }

// Send returns nil when the server has taken the letter; every error wraps a Trouble.
func Send(ctx context.Context, s Server, l Letter) error {
	ctx, end := context.WithTimeout(ctx, patience)
	defer end()
	msg, err := compose(s, l)
	if err != nil {
		return err
	}
	line := &line{server: s, life: ctx}
	client, err := gomail.NewClient(s.Host, line.options()...)
	if err != nil {
		return fmt.Errorf("%w: %w", Unreached, err)
	}
	if err := client.DialAndSendWithContext(ctx, msg); err != nil && !msg.IsDelivered() {
		return fmt.Errorf("%w: %w", line.blame(err), err)
	}
	return nil
}

func compose(s Server, l Letter) (*gomail.Msg, error) {
	msg := gomail.NewMsg(gomail.WithNoDefaultUserAgent())
	from, err := parse(s.From)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", WrongSender, err)
	}
	to, err := parse(l.To)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", WrongReader, err)
	}
	from.Name, to.Name = oneLine(l.Sender), ""
	msg.FromMailAddress(from)
	msg.ToMailAddress(to)
	msg.Subject(oneLine(l.Subject))
	msg.SetMessageIDWithValue(l.ID + "@" + domainOf(from.Address))
	msg.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834: no answer that somebody is on holiday
	msg.SetBodyString(gomail.TypeTextPlain, l.Text)
	return msg, nil
}

// oneLine makes of any text what can stand in a header, and be read there as it is.
func oneLine(text string) string {
	text = strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, ""), func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
	if letters := []rune(text); len(letters) > maxHeader {
		text = string(letters[:maxHeader-1]) + "…"
	}
	return strings.ReplaceAll(text, "=?", "= ?") // else the reader's program takes it for an encoding (RFC 2047)
}

// line is the connection for one letter.
type line struct {
	server Server
	life   context.Context // the connection ends with it
	locked bool            // TLS has begun, with a good certificate
}

func (l *line) options() []gomail.Option {
	s := l.server
	policy := gomail.TLSMandatory
	if s.Direct {
		policy = gomail.NoTLS // dial has it
	}
	options := []gomail.Option{
		gomail.WithPort(s.Port), gomail.WithTLSPolicy(policy), gomail.WithTLSConfig(l.tls()), gomail.WithDialContextFunc(l.dial),
		gomail.WithHELO(domainOf(s.From)), gomail.WithTimeout(patience),
	}
	if s.Password == "" {
		return options
	}
	return append(options, gomail.WithUsername(s.Login), gomail.WithPassword(s.Password),
		gomail.WithOpportunisticSMTPAuth(gomail.SMTPAuthPlain, gomail.SMTPAuthLogin))
}

func (l *line) tls() *tls.Config {
	cfg := &tls.Config{ServerName: l.server.Host, MinVersion: tls.VersionTLS12}
	cfg.VerifyConnection = func(tls.ConnectionState) error { l.locked = true; return nil } // called after the usual checks
	if l.server.Roots != "" {
		cfg.RootCAs = x509.NewCertPool()
		cfg.RootCAs.AppendCertsFromPEM([]byte(l.server.Roots)) // without any, nobody is trusted
	}
	return cfg
}

func (l *line) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(l.life, func() { c.Close() })
	if l.server.Direct {
		return tls.Client(c, l.tls()), nil
	}
	return c, nil
}

// blame finds the trouble by how far the letter came.
func (l *line) blame(err error) Trouble {
	_, certificate := errors.AsType[*tls.CertificateVerificationError](err)
	answer, answered := errors.AsType[*textproto.Error](err)
	sent, begun := errors.AsType[*gomail.SendError](err)
	_, broken := errors.AsType[net.Error](err)
	switch {
	case certificate:
		return Untrusted
	case begun && sent.ErrorCode() == 530:
		return WrongLogin
	case begun && !sent.IsTemp() && sent.Reason == gomail.ErrSMTPMailFrom:
		return WrongSender
	case begun && !sent.IsTemp() && sent.Reason == gomail.ErrSMTPRcptTo:
		return WrongReader
	case begun, answered && (answer.Code < 500 || !l.locked):
		return Refused
	case l.locked && !broken:
		return WrongLogin
	case strings.Contains(err.Error(), "STARTTLS"): // the library has no value for it
		return Unlocked
	}
	return Unreached
}
