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

// Bounds of what is noted.
const (
	maxAlertsPerUser       = 40
	maxDescriptionLength   = 250     // letters
	maxStateFileBytes      = 1 << 20 // bytes
	resolvedNoticeDuration = 3 * 24 * time.Hour
)

// notificationRecord is what one person has been told, and not heard the end of.
type notificationRecord struct {
	OpenAlerts []sentAlert `json:"matters,omitempty"`
	// LastResolved is what ended last, for their apps.
	LastResolved *sentAlert `json:"over,omitempty"`
	// MailFailure is why no mail has reached them for an hour.
	MailFailure mail.FailureReason `json:"trouble,omitempty"`
}

// sentAlert is an alarm that was told. Times are Unix milliseconds.
type sentAlert struct {
	Key         string `json:"key"`
	Family      string `json:"family"`
	Description string `json:"what"`
	SentAt      int64  `json:"told"`
	ResolvedAt  int64  `json:"ended,omitempty"`
	LocalOnly   bool   `json:"own,omitempty"`
}

func (t notificationRecord) hasKey(key string) bool {
	return slices.ContainsFunc(t.OpenAlerts, func(m sentAlert) bool { return m.Key == key })
}

func (t notificationRecord) hasFamily(family string) bool {
	return slices.ContainsFunc(t.OpenAlerts, func(m sentAlert) bool { return m.Family == family })
}

// withAlerts adds those that it lacks.
func (t notificationRecord) withAlerts(more []sentAlert) notificationRecord {
	t.OpenAlerts = slices.Clone(t.OpenAlerts)
	for _, m := range more {
		if description := []rune(m.Description); len(description) > maxDescriptionLength {
			m.Description = string(description[:maxDescriptionLength]) + "…"
		}
		if !t.hasKey(m.Key) {
			t.OpenAlerts = append(t.OpenAlerts, m)
		}
	}
	return t
}

// localKeeperRecord is what this box has told its keeper by itself.
type localKeeperRecord struct {
	Keeper ident.AccountID `json:"keeper"`
	notificationRecord
}

// readLocalRecord begins with nothing where the file cannot be read: at worst, something is told twice.
func readLocalRecord(file string) (n localKeeperRecord) {
	if b, err := atomicfile.ReadWithBackup(file, maxStateFileBytes); err != nil || json.Unmarshal(b, &n) != nil {
		return localKeeperRecord{}
	}
	return n
}

func (a *Notifier) localRecordFor(user ident.AccountID) notificationRecord {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.localRecord.Keeper != user {
		return notificationRecord{}
	}
	return a.localRecord.notificationRecord
}

// saveLocalRecord remembers it also where the disk takes nothing, which may be the matter.
func (a *Notifier) saveLocalRecord(user ident.AccountID, t notificationRecord) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.localRecord = localKeeperRecord{user, t}
	b, err := json.Marshal(a.localRecord)
	if err != nil {
		return err
	}
	return atomicfile.WriteWithBackup(a.cfg.StateFile, b)
}

func recordVaultKey(user ident.AccountID) string { return vault.AccountValueName(user, "told") }

// loadFromVault reads a value of the vault; it leaves v as it is when there is none.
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

// ResolvedNotices are for a person's apps, beside the faults that are there: that something is over.
func (a *Notifier) ResolvedNotices(user ident.AccountID, translator *i18n.Translator) (list []status.Notification) {
	var shared notificationRecord
	_ = a.loadFromVault(recordVaultKey(user), &shared) // then there is nothing to add
	now := a.cfg.Now()
	for _, t := range []notificationRecord{shared, a.localRecordFor(user)} {
		if m := t.LastResolved; m != nil && !t.hasFamily(m.Family) && now.Sub(time.UnixMilli(m.ResolvedAt)).Abs() < resolvedNoticeDuration {
			list = append(list, status.Notification{
				Key: fmt.Sprint("over ", m.Key, m.SentAt), Title: translator.Translate("alarm.over"), Text: a.describeSentAlert(translator, *m), Path: status.FaultsPath, Since: time.UnixMilli(m.ResolvedAt),
			})
		}
	}
	return list
}
