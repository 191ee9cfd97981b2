package alert

import (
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

// ErrTooManyTestMails says that somebody has had many letters sent for trial within the hour.
var ErrTooManyTestMails = errors.New("alarm: too many trials")

// ErrNoMailServer says that the circle has no mail server.
var ErrNoMailServer = errors.New("alarm: no mail server")

const (
	mailSettingsVaultKey = "mail/server"
	maxTestMailsPerHour  = 12 // for a person, an hour and a box
)

// MailSettings is how the circle sends mail; without a Host, it sends none.
type MailSettings struct {
	mail.Server
	ConfiguredBy ident.AccountID `json:"by"`
	// RosterRevision is how many changes the roster had when it was set.
	RosterRevision uint64 `json:"roster"`
}

// UserContact is where a person is told; without Mail, in their apps alone.
type UserContact struct {
	Mail string `json:"mail"`
	// Lang is the language in which they typed it.
	Lang string `json:"lang"`
}

func contactVaultKey(user ident.AccountID) string { return vault.AccountValueName(user, "address") }

// MailSettings returns how the circle sends mail.
func (a *Notifier) MailSettings() (p MailSettings, err error) {
	err = a.loadFromVault(mailSettingsVaultKey, &p)
	return p, err
}

// IsPasswordExposed reports whether a box that was stolen or has parted knows the password of the mail server.
func (a *Notifier) IsPasswordExposed(p MailSettings) bool {
	c, _ := a.cfg.LoadCircle() // without it, nobody is known to be out
	return p.Password != "" && c.LastExclusionRevision > p.RosterRevision
}

// Contact returns where a person is told.
func (a *Notifier) Contact(user ident.AccountID) (to UserContact, err error) {
	err = a.loadFromVault(contactVaultKey(user), &to)
	return to, err
}

// DeliveryFailure returns why a letter has not reached a person for an hour or more; empty: none waits.
func (a *Notifier) DeliveryFailure(user ident.AccountID) mail.FailureReason {
	var t notificationRecord
	if a.loadFromVault(recordVaultKey(user), &t); t.MailFailure == "" { // what cannot be read tells of none
		t = a.localRecordFor(user)
	}
	return t.MailFailure
}

// SetMailServer has the circle send by a server, if that takes a letter for trial to its own address, or to that of who sets it.
func (a *Notifier) SetMailServer(ctx context.Context, by ident.AccountID, s mail.Server) error {
	to, err := a.Contact(by)
	if err != nil {
		return err
	}
	c, err := a.cfg.LoadCircle()
	if err != nil {
		return err
	}
	if to.Mail == "" {
		to.Mail = s.From
	}
	if err := a.sendTestMailVia(ctx, by, s, to.Mail); err != nil {
		return err
	}
	return a.saveToVault(ctx, mailSettingsVaultKey, MailSettings{s, by, c.RosterRevision})
}

// RemoveMailServer has the circle send no mail.
func (a *Notifier) RemoveMailServer(ctx context.Context) error {
	return a.cfg.Vault.Delete(ctx, mailSettingsVaultKey)
}

// SetEmailAddress has a person be told at an address, in the language of ctx; an empty one ends that.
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

// SendTestMail sends a person a letter for trial.
func (a *Notifier) SendTestMail(ctx context.Context, user ident.AccountID) error {
	mailCfg, err := a.MailSettings()
	to, contactErr := a.Contact(user)
	if err = errors.Join(err, contactErr); err != nil {
		return err
	}
	if mailCfg.Host == "" {
		return ErrNoMailServer
	}
	return a.sendTestMailVia(ctx, user, mailCfg.Server, to.Mail)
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
	return a.cfg.Send(ctx, s, a.addSenderAndFooter(w, c.Name, c.House, mail.Message{To: to, Subject: w.Translate("alarm.trial"), Text: w.Translate("alarm.trial.text"), ID: rand.Text()}))
}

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

// CreateMetricsKey returns a password that opens the figures of all boxes and nothing else. A person has one; only its hash is kept.
func (a *Notifier) CreateMetricsKey(ctx context.Context, user ident.AccountID) (string, error) {
	key := strings.ToLower(rand.Text())
	sum := sha256.Sum256([]byte(key))
	return key, a.cfg.Vault.Put(ctx, metricsKeyVaultKey(user), sum[:])
}

// RevokeMetricsKey ends it.
func (a *Notifier) RevokeMetricsKey(ctx context.Context, user ident.AccountID) error {
	return a.cfg.Vault.Delete(ctx, metricsKeyVaultKey(user))
}

// HasMetricsKey reports whether a person has one.
func (a *Notifier) HasMetricsKey(user ident.AccountID) bool {
	_, err := a.cfg.Vault.Get(metricsKeyVaultKey(user))
	return err == nil
}

// IsValidMetricsKey reports whether a password is that of somebody who keeps a box.
func (a *Notifier) IsValidMetricsKey(key string) bool {
	c, _ := a.cfg.LoadCircle() // without it, nobody is a keeper
	sum := sha256.Sum256([]byte(key))
	return slices.ContainsFunc(c.Users, func(p User) bool {
		storedHash, err := a.cfg.Vault.Get(metricsKeyVaultKey(p.ID))
		return p.IsKeeper && err == nil && subtle.ConstantTimeCompare(storedHash, sum[:]) == 1
	})
}
