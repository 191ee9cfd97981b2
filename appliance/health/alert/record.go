package alert

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/health/mail"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
)

// These constants limit the size of the records of sent alerts, and how long apps show a resolved
// alert.
const (
	maxAlertsPerUser         = 40
	maxAlertDescriptionChars = 250     // in characters
	maxStateFileBytes        = 1 << 20 // in bytes
	resolvedNoticeDuration   = 3 * 24 * time.Hour
)

// notificationRecord lists the alerts that one user has been sent and whose resolution has not been
// reported yet.
type notificationRecord struct {
	OpenAlerts []sentAlert `json:"matters,omitempty"`
	// LastResolved is the alert that was resolved most recently. The user's apps display it.
	LastResolved *sentAlert `json:"over,omitempty"`
	// RemindedAt is when the user was last reminded of the open alerts, in Unix milliseconds.
	RemindedAt int64 `json:"reminded,omitempty"`
	// MailFailure is the reason why mail to the user cannot be sent. It is set once sending has
	// been failing for an hour.
	MailFailure mail.FailureReason `json:"trouble,omitempty"`
	// MailServerReply is the mail server's own explanation of MailFailure, if it gave one.
	MailServerReply string `json:"reply,omitempty"`
}

// mailReplyFormatLevel is the format level from which a record can hold the mail server's reply and
// the reason [mail.ErrPasswordLoginDisabled].
const mailReplyFormatLevel = 3

// withMailFailure returns a copy of r that records as much of f as the circle's format allows.
func (r notificationRecord) withMailFailure(f mail.Failure, c CircleInfo) notificationRecord {
	if !c.CanStoreMailReply {
		f.Reply = ""
		if f.Reason == mail.ErrPasswordLoginDisabled {
			f.Reason = mail.ErrLoginRejected
		}
	}
	r.MailFailure, r.MailServerReply = f.Reason, f.Reply
	return r
}

// sentAlert is an alert that was sent to a user. Times are in Unix milliseconds.
type sentAlert struct {
	Key         string `json:"key"`
	AlertGroup  string `json:"family"`
	Description string `json:"what"`
	SentAt      int64  `json:"told"`
	ResolvedAt  int64  `json:"ended,omitempty"`
	LocalOnly   bool   `json:"own,omitempty"`
}

func (r notificationRecord) hasAlertKey(key string) bool {
	return slices.ContainsFunc(r.OpenAlerts, func(m sentAlert) bool { return m.Key == key })
}

func (r notificationRecord) hasAlertGroup(family string) bool {
	return slices.ContainsFunc(r.OpenAlerts, func(m sentAlert) bool { return m.AlertGroup == family })
}

// withAlerts returns a copy of r that also contains those alerts in more that r lacks. It truncates
// long descriptions.
func (r notificationRecord) withAlerts(more []sentAlert) notificationRecord {
	r.OpenAlerts = slices.Clone(r.OpenAlerts)
	for _, m := range more {
		if description := []rune(m.Description); len(description) > maxAlertDescriptionChars {
			m.Description = string(description[:maxAlertDescriptionChars]) + "…"
		}
		if !r.hasAlertKey(m.Key) {
			r.OpenAlerts = append(r.OpenAlerts, m)
		}
	}
	return r
}

// localKeeperRecord records the alerts that this box has sent to its own keeper by itself, as
// opposed to those that the Raft leader sends for the whole circle.
type localKeeperRecord struct {
	KeeperID ident.AccountID `json:"keeper"`
	notificationRecord
}

// readLocalRecord reads from file the record of the alerts that this box has sent to its keeper. It
// returns an empty record if the file cannot be read. At worst, an alert is then sent twice.
func readLocalRecord(file string) (n localKeeperRecord) {
	if b, err := atomicfile.ReadWithBackup(file, maxStateFileBytes); err != nil || json.Unmarshal(b, &n) != nil {
		return localKeeperRecord{}
	}
	return n
}

func (a *Notifier) localRecordFor(user ident.AccountID) notificationRecord {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.localKeeperRecord.KeeperID != user {
		return notificationRecord{}
	}
	return a.localKeeperRecord.notificationRecord
}

// saveLocalRecord saves t as the record of the alerts that this box has sent to its keeper, user.
// It updates the copy in memory even if writing the file fails. An alert about a failing disk would
// otherwise be sent again and again.
func (a *Notifier) saveLocalRecord(user ident.AccountID, t notificationRecord) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.localKeeperRecord = localKeeperRecord{user, t}
	b, err := json.Marshal(a.localKeeperRecord)
	if err != nil {
		return err
	}
	return atomicfile.WriteWithBackup(a.cfg.StateFile, b)
}

func recordVaultKey(user ident.AccountID) string { return vault.AccountValueName(user, "told") }

// loadFromVault decodes the JSON value with the given name from the vault, the circle's replicated
// store of secrets, into v. It leaves v unchanged if the value does not exist.
func (a *Notifier) loadFromVault(name string, v any) error {
	b, err := a.cfg.Vault.Get(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(b, v)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	return nil
}

func (a *Notifier) saveToVault(ctx context.Context, name string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return a.cfg.Vault.Put(ctx, name, b)
}

// ResolvedNotices returns the notices that tell a user's apps about recently resolved alerts. The
// apps show them in addition to the current faults.
func (a *Notifier) ResolvedNotices(user ident.AccountID, translator *i18n.Translator) (list []status.Notification) {
	var shared notificationRecord
	_ = a.loadFromVault(recordVaultKey(user), &shared) // on error, shared stays empty and yields no notice
	now := a.cfg.Now()
	for _, t := range []notificationRecord{shared, a.localRecordFor(user)} {
		if m := t.LastResolved; m != nil && !t.hasAlertGroup(m.AlertGroup) && now.Sub(time.UnixMilli(m.ResolvedAt)).Abs() < resolvedNoticeDuration {
			list = append(list, status.Notification{
				Key: fmt.Sprint("over ", m.Key, m.SentAt), Title: translator.Translate("alert-text.over"), Text: a.describeSentAlert(translator, *m), Path: status.FaultsPath, Since: time.UnixMilli(m.ResolvedAt),
			})
		}
	}
	return list
}
