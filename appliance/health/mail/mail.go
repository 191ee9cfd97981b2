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

// sendTimeout bounds one letter, from the first packet to the server's yes.
const sendTimeout = 20 * time.Second

// maxHeaderLength bounds a name or a subject, in letters.
const maxHeaderLength = 150

// Message is one message to one person.
type Message struct {
	To string
	// SenderName and Subject are people's text: whatever they have, each stays one header.
	SenderName, Subject string
	Text                string
	// ID has letters and digits. Of two letters with one ID, most mailboxes show one.
	ID string
}

// FailureReason says why a letter was not taken. Its texts are stored, and never change.
type FailureReason string

// The troubles.
const (
	ErrServerUnreachable    FailureReason = "unreached"
	ErrUntrustedCertificate FailureReason = "untrusted" // its certificate
	ErrTLSUnavailable       FailureReason = "unlocked"  // it offers no TLS
	ErrLoginRejected        FailureReason = "login"
	ErrSenderRejected       FailureReason = "sender"
	ErrRecipientRejected    FailureReason = "reader"
	ErrMessageRefused       FailureReason = "refused"
)

// Error returns the trouble as it is stored.
func (t FailureReason) Error() string { return "mail: " + string(t) }

// Send returns nil when the server has taken the letter; every error wraps a Trouble.
func Send(ctx context.Context, s Server, message Message) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	msg, err := buildMessage(s, message)
	if err != nil {
		return err
	}
	session := &smtpSession{server: s, ctx: ctx}
	client, err := gomail.NewClient(s.Host, session.clientOptions()...)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrServerUnreachable, err)
	}
	if err := client.DialAndSendWithContext(ctx, msg); err != nil && !msg.IsDelivered() {
		return fmt.Errorf("%w: %w", session.classifyError(err), err)
	}
	return nil
}

func buildMessage(s Server, message Message) (*gomail.Msg, error) {
	msg := gomail.NewMsg(gomail.WithNoDefaultUserAgent())
	from, err := parseUnquotedAddress(s.From)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSenderRejected, err)
	}
	to, err := parseUnquotedAddress(message.To)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrRecipientRejected, err)
	}
	from.Name, to.Name = sanitizeHeader(message.SenderName), ""
	msg.FromMailAddress(from)
	msg.ToMailAddress(to)
	msg.Subject(sanitizeHeader(message.Subject))
	msg.SetMessageIDWithValue(message.ID + "@" + domainOf(from.Address))
	msg.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834: no answer that somebody is on holiday
	msg.SetBodyString(gomail.TypeTextPlain, message.Text)
	return msg, nil
}

// sanitizeHeader makes of any text what can stand in a header, and be read there as it is.
func sanitizeHeader(text string) string {
	text = strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, ""), func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
	if runes := []rune(text); len(runes) > maxHeaderLength {
		text = string(runes[:maxHeaderLength-1]) + "…"
	}
	return strings.ReplaceAll(text, "=?", "= ?") // else the reader's program takes it for an encoding (RFC 2047)
}

// smtpSession is the connection for one letter.
type smtpSession struct {
	server         Server
	ctx            context.Context // the connection ends with it
	tlsEstablished bool            // TLS has begun, with a good certificate
}

func (l *smtpSession) clientOptions() []gomail.Option {
	s := l.server
	policy := gomail.TLSMandatory
	if s.ImplicitTLS {
		policy = gomail.NoTLS // dial has it
	}
	options := []gomail.Option{
		gomail.WithPort(s.Port), gomail.WithTLSPolicy(policy), gomail.WithTLSConfig(l.tlsConfig()), gomail.WithDialContextFunc(l.dial),
		gomail.WithHELO(domainOf(s.From)), gomail.WithTimeout(sendTimeout),
	}
	if s.Password == "" {
		return options
	}
	return append(options, gomail.WithUsername(s.Login), gomail.WithPassword(s.Password),
		gomail.WithOpportunisticSMTPAuth(gomail.SMTPAuthPlain, gomail.SMTPAuthLogin))
}

func (l *smtpSession) tlsConfig() *tls.Config {
	cfg := &tls.Config{ServerName: l.server.Host, MinVersion: tls.VersionTLS12}
	cfg.VerifyConnection = func(tls.ConnectionState) error { l.tlsEstablished = true; return nil } // called after the usual checks
	if l.server.RootCertsPEM != "" {
		cfg.RootCAs = x509.NewCertPool()
		cfg.RootCAs.AppendCertsFromPEM([]byte(l.server.RootCertsPEM)) // without any, nobody is trusted
	}
	return cfg
}

func (l *smtpSession) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(l.ctx, func() { c.Close() })
	if l.server.ImplicitTLS {
		return tls.Client(c, l.tlsConfig()), nil
	}
	return c, nil
}

// classifyError finds the trouble by how far the letter came.
func (l *smtpSession) classifyError(err error) FailureReason {
	_, isCertErr := errors.AsType[*tls.CertificateVerificationError](err)
	reply, hasReply := errors.AsType[*textproto.Error](err)
	sendErr, isSendErr := errors.AsType[*gomail.SendError](err)
	_, isNetErr := errors.AsType[net.Error](err)
	switch {
	case isCertErr:
		return ErrUntrustedCertificate
	case isSendErr && sendErr.ErrorCode() == 530:
		return ErrLoginRejected
	case isSendErr && !sendErr.IsTemp() && sendErr.Reason == gomail.ErrSMTPMailFrom:
		return ErrSenderRejected
	case isSendErr && !sendErr.IsTemp() && sendErr.Reason == gomail.ErrSMTPRcptTo:
		return ErrRecipientRejected
	case isSendErr, hasReply && (reply.Code < 500 || !l.tlsEstablished):
		return ErrMessageRefused
	case l.tlsEstablished && !isNetErr:
		return ErrLoginRejected
	case strings.Contains(err.Error(), "STARTTLS"): // the library has no value for it
		return ErrTLSUnavailable
	}
	return ErrServerUnreachable
}
