// Package mail submits plain-text email to an SMTP server that a user has configured. It always
// uses TLS and always verifies the server's certificate.
package mail

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	gomail "github.com/wneessen/go-mail"
)

// sendTimeout limits the time for sending one message, from the first packet until the server
// accepts it.
const sendTimeout = 20 * time.Second

// maxReceivedBytes limits what a server can send in one session. The SMTP library holds each reply
// in memory.
const maxReceivedBytes = 1 << 20

// maxHeaderLength is the maximum length of a sender name or a subject, in characters.
const maxHeaderLength = 150

// Message is one email to one recipient.
type Message struct {
	To string
	// SenderName and Subject may contain arbitrary user input. Each is sanitized so that it stays
	// within a single header.
	SenderName, Subject string
	Text                string
	// ID is the local part of the Message-ID and consists of letters and digits. Most mailboxes
	// show only one of several messages with the same ID.
	ID string
}

// Send submits a message to the server s and returns nil once the server has accepted it. Every
// error wraps a [FailureReason]. [FailureOf] also returns the server's reply.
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
		return session.wrapError(err)
	}
	return nil
}

func buildMessage(s Server, message Message) (*gomail.Msg, error) {
	msg := gomail.NewMsg(gomail.WithNoDefaultUserAgent())
	from, err := parseUnquotedAddress(s.FromAddress)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrSenderRejected, err)
	}
	to, err := parseUnquotedAddress(message.To)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrRecipientRejected, err)
	}
	from.Name, to.Name = sanitizeHeader(message.SenderName), ""
	if len(from.Name) != utf8.RuneCountInString(from.Name) {
		// In a name that is not ASCII, net/mail leaves a backslash unencoded, which RFC 2047 forbids.
		from.Name = strings.ReplaceAll(from.Name, `\`, "/")
	}
	msg.FromMailAddress(from)
	msg.ToMailAddress(to)
	msg.Subject(sanitizeHeader(message.Subject))
	msg.SetMessageIDWithValue(message.ID + "@" + domainOf(from.Address))
	msg.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834: suppresses out-of-office replies
	msg.SetBodyString(gomail.TypeTextPlain, message.Text)
	return msg, nil
}

// sanitizeHeader converts arbitrary text into a single line that is safe in a header and that mail
// clients display unchanged.
func sanitizeHeader(text string) string {
	// Mail clients would decode "=?" as the start of an encoded word (RFC 2047).
	return strings.ReplaceAll(singleLine(text, maxHeaderLength), "=?", "= ?")
}

// singleLine returns text as one line of valid UTF-8 with at most maxLength characters.
func singleLine(text string, maxLength int) string {
	text = strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, ""), func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
	if runes := []rune(text); len(runes) > maxLength {
		return string(runes[:maxLength-1]) + "…"
	}
	return text
}

// smtpSession is the SMTP connection for one message.
type smtpSession struct {
	server Server
	ctx    context.Context // the connection is closed when this is done
}

func (ss *smtpSession) clientOptions() []gomail.Option {
	s := ss.server
	policy := gomail.TLSMandatory
	if s.ImplicitTLS {
		policy = gomail.NoTLS // dial sets up TLS itself
	}
	options := []gomail.Option{
		gomail.WithPort(s.Port), gomail.WithTLSPolicy(policy), gomail.WithTLSConfig(ss.tlsConfig()), gomail.WithDialContextFunc(ss.dial),
		gomail.WithHELO(domainOf(s.FromAddress)), gomail.WithTimeout(sendTimeout),
	}
	if s.Password == "" {
		return options
	}
	return append(options, gomail.WithUsername(s.Login), gomail.WithPassword(s.Password),
		gomail.WithOpportunisticSMTPAuth(gomail.SMTPAuthPlain, gomail.SMTPAuthLogin))
}

func (ss *smtpSession) tlsConfig() *tls.Config {
	cfg := &tls.Config{ServerName: ss.server.Host, MinVersion: tls.VersionTLS12}
	if ss.server.RootCertsPEM != "" {
		cfg.RootCAs = x509.NewCertPool()
		cfg.RootCAs.AppendCertsFromPEM([]byte(ss.server.RootCertsPEM)) // if none can be parsed, no server is trusted
	}
	return cfg
}

func (ss *smtpSession) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ss.ctx, func() { c.Close() })
	limited := limitedConn{c, io.LimitReader(c, maxReceivedBytes)}
	if ss.server.ImplicitTLS {
		return tls.Client(limited, ss.tlsConfig()), nil
	}
	return limited, nil
}

// limitedConn is a connection that reports the end of its input after a fixed number of bytes.
type limitedConn struct {
	net.Conn
	limited io.Reader
}

func (c limitedConn) Read(b []byte) (int, error) { return c.limited.Read(b) }
