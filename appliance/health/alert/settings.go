package alert

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/health/mail"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// ErrTooManyTestMails means that a user has requested too many test emails within the last hour.
var ErrTooManyTestMails = errors.New("alert: too many test mails")

// ErrNoMailServer means that the circle has no mail server configured.
var ErrNoMailServer = errors.New("alert: no mail server")

const (
	mailSettingsVaultKey = "mail/server"
	maxTestMailsPerHour  = 12 // per user, hour and box
)

// MailSettings is the circle's configuration for sending mail. If Host is empty, the circle sends
// no mail.
type MailSettings struct {
	mail.Server
	ConfiguredBy ident.AccountID `json:"by"`
	// RosterRevision is the revision of the roster, the circle's list of boxes, at the time these
	// settings were saved. A box that was removed at a later revision still knows the password.
	RosterRevision uint64 `json:"roster"`
}

// UserContact says where a user is notified. If EmailAddress is empty, the user is notified only in
// apps.
type UserContact struct {
	EmailAddress string `json:"mail"`
	// Lang is the language that the user was using when entering the address.
	Lang string `json:"lang"`
}

func contactVaultKey(user ident.AccountID) string { return vault.AccountValueName(user, "address") }

// MailSettings returns the circle's mail server settings.
func (a *Notifier) MailSettings() (p MailSettings, err error) {
	err = a.loadFromVault(mailSettingsVaultKey, &p)
	return p, err
}

// IsPasswordExposed reports whether the mail server password in p is known to a box outside the
// circle. That is the case if, after p was saved, a box was reported stolen or left because the
// circle split in two.
func (a *Notifier) IsPasswordExposed(p MailSettings) bool {
	c, _ := a.cfg.LoadCircle() // on error, c is empty and the password counts as not exposed
	return p.Password != "" && c.LastBoxExclusionRevision > p.RosterRevision
}

// Contact returns where a user is notified.
func (a *Notifier) Contact(user ident.AccountID) (to UserContact, err error) {
	err = a.loadFromVault(contactVaultKey(user), &to)
	return to, err
}

// DeliveryFailure returns the reason why mail to a user has been failing for an hour or more. It
// returns the zero value if there is no such failure.
func (a *Notifier) DeliveryFailure(user ident.AccountID) mail.Failure {
	var t notificationRecord
	if a.loadFromVault(recordVaultKey(user), &t); t.MailFailure == "" { // an unreadable record reports no failure
		t = a.localRecordFor(user)
	}
	return mail.Failure{Reason: t.MailFailure, Reply: t.MailServerReply}
}

// SetMailServer makes s the circle's mail server, provided that s accepts a test email. The
// argument by is the user who makes the change. The test email goes to that user, or to the
// server's sender address if that user has no email address.
func (a *Notifier) SetMailServer(ctx context.Context, by ident.AccountID, s mail.Server) error {
	to, err := a.Contact(by)
	if err != nil {
		return err
	}
	c, err := a.cfg.LoadCircle()
	if err != nil {
		return err
	}
	to.EmailAddress = cmp.Or(to.EmailAddress, s.FromAddress)
	if err := a.sendTestMailVia(ctx, by, s, to.EmailAddress); err != nil {
		return err
	}
	return a.saveToVault(ctx, mailSettingsVaultKey, MailSettings{s, by, c.RosterRevision})
}

// RemoveMailServer removes the mail server settings, so that the circle sends no mail.
func (a *Notifier) RemoveMailServer(ctx context.Context) error {
	return a.cfg.Vault.Delete(ctx, mailSettingsVaultKey)
}

// SetEmailAddress sets the email address at which a user is notified, and stores the language of
// ctx with it. An empty address turns email off for the user.
func (a *Notifier) SetEmailAddress(ctx context.Context, user ident.AccountID, input string) error {
	if input == "" {
		return a.cfg.Vault.Delete(ctx, contactVaultKey(user))
	}
	to, err := mail.CleanAddress(input)
	if err != nil {
		return err
	}
	return a.saveToVault(ctx, contactVaultKey(user), UserContact{to, i18n.FromContext(ctx).Lang()})
}

// SendTestMail sends a test email to a user.
func (a *Notifier) SendTestMail(ctx context.Context, user ident.AccountID) error {
	mailCfg, err := a.MailSettings()
	to, contactErr := a.Contact(user)
	if err = errors.Join(err, contactErr); err != nil {
		return err
	}
	if mailCfg.Host == "" {
		return ErrNoMailServer
	}
	return a.sendTestMailVia(ctx, user, mailCfg.Server, to.EmailAddress)
}

// SendNotice sends a user an email in the user's language. It does nothing if the user has no email
// address, or the circle has no mail server.
func (a *Notifier) SendNotice(ctx context.Context, user ident.AccountID, compose func(*i18n.Translator) (subject, text string)) error {
	mailCfg, err := a.MailSettings()
	to, contactErr := a.Contact(user)
	c, circleErr := a.cfg.LoadCircle()
	if err = errors.Join(err, contactErr, circleErr); err != nil || mailCfg.Host == "" || to.EmailAddress == "" {
		return err
	}
	w, msg := cmp.Or(a.cfg.UserLanguage(ctx, user), i18n.ForLanguage(to.Lang), i18n.English()), mail.Message{To: to.EmailAddress, ID: rand.Text()}
	msg.Subject, msg.Text = compose(w)
	return a.cfg.SendMail(ctx, mailCfg.Server, a.addSenderAndFooter(w, c.Name, c.LocalHouseName, msg))
}

func (a *Notifier) sendTestMailVia(ctx context.Context, user ident.AccountID, s mail.Server, to string) error {
	if !a.allowTestMail(user) {
		return ErrTooManyTestMails
	}
	c, err := a.cfg.LoadCircle()
	if err != nil {
		return err
	}
	w := i18n.FromContext(ctx)
	return a.cfg.SendMail(ctx, s, a.addSenderAndFooter(w, c.Name, c.LocalHouseName, mail.Message{To: to, Subject: w.Translate("alert-text.trial"), Text: w.Translate("alert-text.trial.text"), ID: rand.Text()}))
}

// allowTestMail reports whether the user is within the rate limit for test emails, and if so counts
// one more.
func (a *Notifier) allowTestMail(user ident.AccountID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.testMailTimes[user] = slices.DeleteFunc(a.testMailTimes[user], func(t time.Time) bool { return time.Since(t) >= time.Hour })
	if len(a.testMailTimes[user]) >= maxTestMailsPerHour {
		return false
	}
	a.testMailTimes[user] = append(a.testMailTimes[user], time.Now())
	return true
}

func metricsKeyVaultKey(user ident.AccountID) string { return vault.AccountValueName(user, "figures") }

// CreateMetricsKey creates and returns a password that grants access to the metrics of all boxes
// and to nothing else. Each user has at most one such key. Only its hash is stored.
func (a *Notifier) CreateMetricsKey(ctx context.Context, user ident.AccountID) (string, error) {
	key := strings.ToLower(rand.Text())
	sum := sha256.Sum256([]byte(key))
	if err := a.RevokeMetricsKey(ctx, user); err != nil { // the circle then forgets which boxes wrote earlier keys
		return "", err
	}
	return key, a.cfg.Vault.Put(ctx, metricsKeyVaultKey(user), sum[:])
}

// RevokeMetricsKey revokes the user's metrics key.
func (a *Notifier) RevokeMetricsKey(ctx context.Context, user ident.AccountID) error {
	return a.cfg.Vault.Delete(ctx, metricsKeyVaultKey(user))
}

// HasMetricsKey reports whether the user has a metrics key.
func (a *Notifier) HasMetricsKey(user ident.AccountID) bool {
	_, err := a.cfg.Vault.Get(metricsKeyVaultKey(user))
	return err == nil
}

// IsValidMetricsKey reports whether key is the metrics key of a keeper.
func (a *Notifier) IsValidMetricsKey(key string) bool {
	c, _ := a.cfg.LoadCircle() // on error, no user counts as a keeper
	sum := sha256.Sum256([]byte(key))
	return slices.ContainsFunc(c.Users, func(p User) bool {
		storedHash, err := a.cfg.Vault.Get(metricsKeyVaultKey(p.ID))
		return p.IsKeeper && err == nil && subtle.ConstantTimeCompare(storedHash, sum[:]) == 1
	})
}
