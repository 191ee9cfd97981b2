// Package dailymail sends users an optional email in the evening that lists their new activity.
//
// The box that is the Raft leader of the circle state sends for all users. It keeps the
// subscriptions and the record of what was sent in the vault (the circle's replicated store of
// secrets), so that the next leader continues from there.
package dailymail

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/sharing/activity"
	"redhen/appliance/files/space"
	"redhen/appliance/health/alert"
	"redhen/appliance/health/mail"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// MinFormatLevel is the lowest format level (the data format version that all boxes of a circle can
// read) at which users can subscribe. At a lower level, the Raft leader, which sends the emails,
// may run a release that lacks this feature.
const MinFormatLevel = 3

// Config holds the dependencies of a Mailer. All fields but SendMail are required.
type Config struct {
	ActivityService *activity.Service
	CircleState     sharedspace.CircleState
	Vault           *vault.Vault
	// AlertNotifier provides the circle's mail server.
	AlertNotifier *alert.Notifier
	// IsLeader reports whether this box is the Raft leader of the circle state.
	IsLeader func(context.Context) bool
	// UserLanguage returns the language that a user has chosen, or nil.
	UserLanguage func(context.Context, ident.AccountID) *i18n.Translator
	// PublicURL returns the URL at which the web pages are reachable from anywhere, or "".
	PublicURL func() string
	// Now returns the time on which the boxes agree.
	Now      func() time.Time
	SendMail alert.SendFunc // nil means mail.Send
	Logger   *slog.Logger
}

// Mailer manages the subscriptions, and sends the emails while [Mailer.Run] is running. It is safe
// for concurrent use.
type Mailer struct {
	cfg Config

	// Only the Run goroutine uses these fields.
	unsavedSentRecords  map[ident.AccountID]sentRecord // emails that were sent but are not yet recorded in the vault
	lastFailureAtByUser map[ident.AccountID]time.Time
}

// New returns a Mailer.
func New(cfg Config) *Mailer {
	if cfg.SendMail == nil {
		cfg.SendMail = mail.Send
	}
	return &Mailer{cfg: cfg, unsavedSentRecords: map[ident.AccountID]sentRecord{}, lastFailureAtByUser: map[ident.AccountID]time.Time{}}
}

// subscription is a user's request for the daily email.
type subscription struct {
	EmailAddress string `json:"address"`
	// Lang is the language of the page on which the user subscribed.
	Lang string `json:"lang"`
	// UTCOffsetSeconds is the offset in seconds of the time zone in which the user subscribed. Every box
	// uses it, so that all agree on when the user's day begins.
	UTCOffsetSeconds int `json:"utcOffset"`
}

// sentRecord says what a user has been sent.
type sentRecord struct {
	// LastSentDay is the day of the last email, counted from 1970 in the time zone of the subscription.
	LastSentDay int64 `json:"day"`
	// ReportedEntriesMark is the encoded [activity.ReadMark] of the entries that the emails have reported.
	ReportedEntriesMark []byte `json:"mark"`
	// HasLastSendFailed is true if the mail server did not accept the latest attempt.
	HasLastSendFailed bool `json:"failed,omitempty"`
	// MailServerReply is the mail server's explanation of that failure, if it gave one.
	MailServerReply string `json:"reply,omitempty"`
}

func subscriptionVaultName(user ident.AccountID) string {
	return vault.AccountValueName(user, "daily-mail")
}

func sentRecordVaultName(user ident.AccountID) string {
	return vault.AccountValueName(user, "daily-mail-sent")
}

// Status is the state of one user's daily email.
type Status struct {
	// EmailAddress is where the email goes. It is empty if the email is turned off.
	EmailAddress string
	// AlertAddress is the address at which the user gets alerts, if any.
	AlertAddress string
	// HasMailServer reports whether the circle can send email at all.
	HasMailServer bool
	// NeedsSoftwareUpdate is true while the circle is below MinFormatLevel.
	NeedsSoftwareUpdate bool
	// HasLastSendFailed is true if the latest email could not be sent.
	HasLastSendFailed bool
	// MailServerReply is the mail server's explanation of that failure, if it gave one.
	MailServerReply string
}

// Status returns the state of a user's daily email.
func (m *Mailer) Status(user ident.AccountID) (Status, error) {
	sub, errSub := loadVaultJSON[subscription](m.cfg.Vault, subscriptionVaultName(user))
	sent, errSent := loadVaultJSON[sentRecord](m.cfg.Vault, sentRecordVaultName(user))
	server, errServer := m.cfg.AlertNotifier.MailSettings()
	contact, errContact := m.cfg.AlertNotifier.Contact(user)
	return Status{
		EmailAddress: sub.EmailAddress, AlertAddress: contact.EmailAddress, HasMailServer: server.Host != "", NeedsSoftwareUpdate: m.needsSoftwareUpdate(), HasLastSendFailed: sent.HasLastSendFailed && sub.EmailAddress != "",
		MailServerReply: sent.MailServerReply,
	}, errors.Join(errSub, errSent, errServer, errContact)
}

func (m *Mailer) needsSoftwareUpdate() bool {
	return circlestate.Read(m.cfg.CircleState, func(v circlestate.View) bool {
		return v.FormatLevel() < MinFormatLevel
	})
}

// Subscribe turns the daily email on, or changes its address. The email follows the time zone of
// localNow, and is in the language of ctx unless the user has chosen another. Subscribe returns
// [mail.ErrInvalidAddress] for an invalid address, and [space.ErrBoxOutdated] below MinFormatLevel.
func (m *Mailer) Subscribe(ctx context.Context, user ident.AccountID, address string, localNow time.Time) error {
	address, err := mail.CleanAddress(address)
	if err != nil {
		return err
	}
	if m.needsSoftwareUpdate() {
		return space.ErrBoxOutdated
	}
	_, offset := localNow.Zone()
	return saveVaultJSON(ctx, m.cfg.Vault, subscriptionVaultName(user), subscription{address, i18n.FromContext(ctx).Lang(), offset})
}

// Unsubscribe turns the daily email off and deletes the address.
func (m *Mailer) Unsubscribe(ctx context.Context, user ident.AccountID) error {
	return m.cfg.Vault.Delete(ctx, subscriptionVaultName(user))
}

// loadVaultJSON decodes a JSON value from the vault. It returns the zero value if there is none.
func loadVaultJSON[T any](v *vault.Vault, name string) (value T, err error) {
	b, err := v.Get(name)
	if err == nil {
		err = json.Unmarshal(b, &value)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return value, fmt.Errorf("read %s: %w", name, err)
	}
	return value, nil
}

func saveVaultJSON(ctx context.Context, v *vault.Vault, name string, value any) error {
	b, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return v.Put(ctx, name, b)
}
