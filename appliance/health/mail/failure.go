package mail

import (
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"net/textproto"
	"regexp"
	"strconv"
	"strings"

	gomail "github.com/wneessen/go-mail"
)

// maxReplyLength is the maximum length of [Failure.Reply], in characters.
const maxReplyLength = 400

// FailureReason says why a message was not accepted. Its values are stored and must never change.
type FailureReason string

// These are the reasons why sending can fail.
const (
	ErrServerUnreachable    FailureReason = "unreached"
	ErrUntrustedCertificate FailureReason = "untrusted" // the server's certificate failed verification
	ErrTLSUnavailable       FailureReason = "unlocked"  // the server does not offer TLS
	ErrLoginRejected        FailureReason = "login"
	ErrSenderRejected       FailureReason = "sender"
	ErrRecipientRejected    FailureReason = "reader"
	ErrMessageRefused       FailureReason = "refused"
	// ErrPasswordLoginDisabled means that the server offers no password login, or that Microsoft
	// rejected the login. An app password does not help in either case.
	ErrPasswordLoginDisabled FailureReason = "password-login-disabled"
)

// Error returns the reason's string value, prefixed with "mail: ".
func (r FailureReason) Error() string { return "mail: " + string(r) }

// Failure is the error for a message that a server did not accept.
type Failure struct {
	Reason FailureReason
	// Reply is the server's status code and explanation, or "" if the server gave none. It is one
	// line of untrusted text, from which the password has been removed.
	Reply string
}

// Error returns the reason and the server's reply.
func (f Failure) Error() string { return f.Reason.Error() + ": " + f.Reply }

// Unwrap returns the reason.
func (f Failure) Unwrap() error { return f.Reason }

// FailureOf returns the failure that err reports. It returns the zero Failure if err does not wrap
// a [FailureReason].
func FailureOf(err error) Failure {
	f, _ := errors.AsType[Failure](err)
	f.Reason, _ = errors.AsType[FailureReason](err)
	return f
}

// wrapError converts an error of the SMTP library into the error that [Send] returns.
func (ss *smtpSession) wrapError(err error) error {
	reason, reply := classifyError(err), serverReply(err)
	if isMicrosoftLoginRejection(ss.server.Host, reason, reply) {
		reason = ErrPasswordLoginDisabled
	}
	if reply == "" {
		return fmt.Errorf("%w: %w", reason, err)
	}
	return Failure{reason, singleLine(ss.server.redactPassword(reply), maxReplyLength)}
}

// classifyError determines the failure reason from an error of the SMTP library. It compares text
// where the library has no error value.
func classifyError(err error) FailureReason {
	_, isCertErr := errors.AsType[*tls.CertificateVerificationError](err)
	reply, hasReply := errors.AsType[*textproto.Error](err)
	sendErr, isSendErr := errors.AsType[*gomail.SendError](err)
	switch {
	case isCertErr:
		return ErrUntrustedCertificate
	case isSendErr && sendErr.ErrorCode() == 530:
		return ErrLoginRejected
	case isSendErr && sendErr.ErrorCode() >= 500 && sendErr.Reason == gomail.ErrSMTPMailFrom:
		return ErrSenderRejected
	case isSendErr && sendErr.ErrorCode() >= 500 && sendErr.Reason == gomail.ErrSMTPRcptTo:
		return ErrRecipientRejected
	case hasReply && reply.Code >= 500 && strings.Contains(err.Error(), "SMTP AUTH failed"):
		return ErrLoginRejected
	case isSendErr, hasReply:
		return ErrMessageRefused
	case errors.Is(err, gomail.ErrNoSupportedAuthDiscovered), strings.Contains(err.Error(), "does not support SMTP AUTH"):
		return ErrPasswordLoginDisabled
	case strings.Contains(err.Error(), "STARTTLS"):
		return ErrTLSUnavailable
	}
	return ErrServerUnreachable
}

// serverReply returns the SMTP reply that caused err, or "" if no reply caused it.
func serverReply(err error) string {
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		return fmt.Sprint(reply.Code, " ", reply.Msg)
	}
	sendErr, ok := errors.AsType[*gomail.SendError](err)
	if !ok || sendErr.ErrorCode() == 0 {
		return ""
	}
	// A SendError reveals the reply only in its text, where net/textproto may have quoted it.
	code := strconv.Itoa(sendErr.ErrorCode()) + " "
	_, text, _ := strings.Cut(sendErr.Error(), code)
	if quoted, err := strconv.QuotedPrefix(text); err == nil {
		text, _ = strconv.Unquote(quoted) // QuotedPrefix has checked the syntax
	} else {
		text, _, _ = strings.Cut(text, ", affected ")
	}
	return code + text
}

// redactPassword removes the password from a reply, also in the encodings of AUTH PLAIN and AUTH
// LOGIN. A server may quote a command that it rejects, and every user can see the reply.
func (s Server) redactPassword(reply string) string {
	if s.Password == "" {
		return reply
	}
	encode := func(text string) string { return base64.StdEncoding.EncodeToString([]byte(text)) }
	return strings.NewReplacer(encode("\x00"+s.Login+"\x00"+s.Password), "***", encode(s.Password), "***", s.Password, "***").Replace(reply)
}

var (
	microsoftHostPattern  = regexp.MustCompile(`(^|\.)(outlook|office365|hotmail|live)\.com$`)
	microsoftReplyPattern = regexp.MustCompile(`(?i)^5\d\d (5\.7\.139 |5\.7\.30 basic authentication)`)
)

// isMicrosoftLoginRejection reports whether a failure is a login that Microsoft rejected.
//
// Outlook.com, Hotmail and Live have required OAuth since 16 September 2024, and answer app
// passwords with "535 5.7.139" (github.com/hassio-addons/app-vaultwarden/issues/402, February 2026).
// Microsoft 365 disables password login by default at the end of December 2026, and its reply is
// "550 5.7.30" (Exchange Team Blog at techcommunity.microsoft.com, posts 4489835 and 4114750).
func isMicrosoftLoginRejection(host string, reason FailureReason, reply string) bool {
	return microsoftReplyPattern.MatchString(reply) || reason == ErrLoginRejected && microsoftHostPattern.MatchString(host)
}
