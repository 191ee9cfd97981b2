// Package audit records what is done in a user's name without their login, and tells that user.
// This covers commands on the socket that read the user's data or create a credential for them,
// password resets, and lost devices that a keeper has disconnected.
//
// A box first writes each record to a local file, so an export needs no other box. [Log.Run] then
// delivers it to three places, independently of each other: the user's notices, which are one value
// in the vault; the circle's event log; and the user's email address for alerts.
//
// No format level is required. Older boxes replicate the value and the events without showing them.
package audit

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/i18n"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// rereadInterval is how long further reads of the same data count as the same record.
	rereadInterval = 10 * time.Minute
	maxFileBytes   = 16 << 20
)

// Config configures a Log. All fields are required.
type Config struct {
	Box      ident.BoxID
	RaftNode vault.RaftNode
	Vault    *vault.Vault
	FilePath string // holds the records until they are delivered
	// SendMail sends an email to a user. It returns nil if the user gets no email.
	SendMail func(ctx context.Context, user ident.AccountID, compose func(*i18n.Translator) (subject, text string)) error
	Now      func() time.Time
	Logger   *slog.Logger
}

// Log records events and holds the notices of all users. It is safe for concurrent use.
type Log struct {
	cfg  Config
	wake chan struct{}

	mu        sync.Mutex // guards the fields below, and is held while the file is written
	outbox    map[string]record
	isUnsaved bool
}

// record is a notice on its way from this box to a user. It is kept for a day after its delivery, so
// that repeated reads are recognized.
type record struct {
	User       ident.AccountID `json:"user"`
	Notice     Notice          `json:"notice"`
	NeedsStore bool            `json:"store,omitempty"`
	NeedsEvent bool            `json:"event,omitempty"`
	NeedsMail  bool            `json:"mail,omitempty"`
	LastMailAt time.Time       `json:"mailed,omitzero"` // the last attempt to send an email
}

func (r record) isPending() bool { return r.NeedsStore || r.NeedsEvent || r.NeedsMail }

// Open returns a Log with the undelivered records of its file.
func Open(cfg Config) *Log {
	l := &Log{cfg: cfg, wake: make(chan struct{}, 1), outbox: map[string]record{}}
	var saved map[string]record
	content, err := atomicfile.ReadWithBackup(cfg.FilePath, maxFileBytes)
	if err == nil {
		err = json.Unmarshal(content, &saved)
	}
	if maps.Copy(l.outbox, saved); err != nil && !errors.Is(err, fs.ErrNotExist) {
		cfg.Logger.Warn("cannot read the undelivered audit records", "err", err)
	}
	return l
}

// Record notes that something was done in a user's name at this box. The subject may be empty. Call
// it before any data or secret is handed out. It never waits for another box, and it cannot fail: if
// the disk refuses the record, it stays in memory. A nil Log records nothing.
func (l *Log) Record(user ident.AccountID, kind Kind, subject string, credentialIDs ...string) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.outbox, func(_ string, r record) bool { return !r.isPending() && !l.isRecent(r.Notice.Last, readReportInterval) })
	key := string(user) + "/" + string(kind)
	r := l.outbox[key]
	if kind.isRead() && l.isRecent(r.Notice.Last, rereadInterval) && (subject == "" || slices.Contains(r.Notice.Subjects, subject)) {
		return
	}
	l.cfg.Logger.Info("acting in a user's name", "account", user, "kind", kind)
	existing, _ := l.AllCredentials(user) // the record matters more than its details
	r.User, r.Notice = user, r.Notice.merge(l.newNotice(user, kind, subject, credentialIDs, existing), existing)
	r.NeedsStore, r.NeedsEvent = true, kind != PasswordReset // package circle logs a reset
	r.NeedsMail = r.NeedsMail || !kind.isRead() || !l.isRecent(r.LastMailAt, readReportInterval)
	l.outbox[key] = r
	l.save()
	sleep.Wake(l.wake)
}

// RecordCommand is like [Log.Record] for a command that has ended with err. It records nothing if the
// command certainly had no effect. An interrupted command may still be committed.
func (l *Log) RecordCommand(err error, user ident.AccountID, kind Kind, subject string, credentialIDs ...string) {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, raftnode.ErrCommitTimeout) {
		l.Record(user, kind, subject, credentialIDs...)
	}
}

// RecordRead records that a space is read in its owner's name, unless the owner is reader.
func (l *Log) RecordRead(spaceName string, reader ident.AccountID) {
	if l == nil {
		return
	}
	var sp circlestate.Space
	var owner circlestate.Account
	circlestate.Inspect(l.cfg.RaftNode, func(v circlestate.View) {
		sp, _ = v.SpaceByName(spaceName)
		owner, _ = v.Account(sp.OwnerID)
	})
	switch {
	case owner.ID == "" || owner.ID == reader:
	case owner.PersonalSpace == sp.ID:
		l.Record(owner.ID, FilesRead, "")
	default:
		l.Record(owner.ID, SpaceRead, cmp.Or(sp.Title, sp.Name))
	}
}

func (l *Log) newNotice(user ident.AccountID, kind Kind, subject string, credentialIDs []string, existing []Credential) Notice {
	now := time.UnixMilli(l.cfg.Now().UnixMilli()).UTC() // equal to itself after a round trip through JSON
	n := Notice{Kind: kind, First: now, Last: now, Places: []Place{l.place()}, CredentialIDs: credentialIDs}
	if subject != "" {
		n.Subjects = []string{subject}
	}
	if kind == PasswordReset {
		n.PasswordID = l.PasswordID(user)
	}
	for _, c := range existing {
		if kind == PasswordReset && c.Kind != ShareLink {
			n.CredentialIDs = append(n.CredentialIDs, c.ID)
		}
	}
	return n
}

func (l *Log) place() Place {
	return circlestate.Read(l.cfg.RaftNode, func(v circlestate.View) Place { // a record may lack its place
		box, _ := v.Roster().Box(l.cfg.Box)
		house, _ := v.Roster().House(box.House)
		keeper, _ := v.Account(box.KeeperID)
		return Place{box.Name, house.Name, cmp.Or(keeper.FullName, keeper.LoginName)}
	})
}

// isRecent reports whether t is less than d ago. A time far in the future comes from a wrong clock.
func (l *Log) isRecent(t time.Time, d time.Duration) bool { return l.cfg.Now().Sub(t).Abs() < d }

// save writes the outbox to its file. The caller must hold l.mu.
func (l *Log) save() {
	content, err := json.Marshal(l.outbox)
	if err == nil {
		err = atomicfile.WriteWithBackup(l.cfg.FilePath, content)
	}
	if err != nil && !l.isUnsaved {
		l.cfg.Logger.Warn("cannot save the audit records, keeping them in memory", "err", err)
	}
	l.isUnsaved = err != nil
}

func (l *Log) records() map[string]record {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.outbox)
}

func valueName(user ident.AccountID) string { return vault.AccountValueName(user, "notices") }

// currentNotices combines a user's stored notices with the records that this box has yet to store.
func (l *Log) currentNotices(user ident.AccountID, stored []byte, records map[string]record) (map[Kind]Notice, error) {
	var notices map[Kind]Notice
	if json.Unmarshal(stored, &notices) != nil || notices == nil { // a damaged value must not block new notices
		notices = map[Kind]Notice{}
	}
	maps.DeleteFunc(notices, func(_ Kind, n Notice) bool { return n.IsDismissed && !l.isRecent(n.Last, Retention) })
	for _, r := range records {
		if r.User == user && r.NeedsStore {
			existing, err := l.AllCredentials(user)
			if err != nil {
				return nil, err
			}
			notices[r.Notice.Kind] = notices[r.Notice.Kind].merge(r.Notice, existing)
		}
	}
	return notices, nil
}

// Notices returns a user's notices, newest first. It needs no other box.
func (l *Log) Notices(user ident.AccountID) ([]Notice, error) {
	// A delivery moves a notice from the records to the vault, so the records must be read first.
	records := l.records()
	stored, _ := l.cfg.Vault.Get(valueName(user)) // most users have none, and a new box may lack the vault's key
	notices, err := l.currentNotices(user, stored, records)
	return slices.SortedFunc(maps.Values(notices), func(a, b Notice) int { return cmp.Or(b.Last.Compare(a.Last), cmp.Compare(a.Kind, b.Kind)) }), err
}

// ResetNotice returns the notice about a user's password resets, even if it is dismissed. It returns
// false if there is none, if the notices cannot be read, and for a nil Log.
func (l *Log) ResetNotice(user ident.AccountID) (Notice, bool) {
	if l == nil {
		return Notice{}, false
	}
	notices, _ := l.Notices(user) // an error must not prevent a login
	i := slices.IndexFunc(notices, func(n Notice) bool { return n.Kind == PasswordReset })
	if i < 0 {
		return Notice{}, false
	}
	return notices[i], true
}

// Dismiss marks a user's notices as seen, except for those that have changed after seenUntil.
func (l *Log) Dismiss(ctx context.Context, user ident.AccountID, seenUntil time.Time) error {
	return l.cfg.Vault.Update(ctx, valueName(user), func(old []byte) ([]byte, error) {
		notices, err := l.currentNotices(user, old, l.records()) // a delivery in between makes Update try again
		if err != nil {
			return nil, err
		}
		for kind, n := range notices {
			n.IsDismissed = n.IsDismissed || !n.Last.After(seenUntil)
			notices[kind] = n
		}
		return json.Marshal(notices)
	})
}
