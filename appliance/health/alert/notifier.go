// Package alert notifies users who do not look at the web pages, by email and in their apps. It
// sends one notification when a severe fault has lasted an hour or a house has been offline for a
// day, a reminder every week, and another when the fault is resolved.
//
// Every box monitors the alerts. The box that is the Raft leader of the circle state notifies all
// users. It records what it has sent in the vault (the circle's replicated store of secrets), so
// that the next leader can continue from there.
//
// Each box also notifies its own keeper of faults that only this box can know about, and of all
// faults once there has been no leader for an hour. It records these notifications in a local file
// and hands them over to the circle when there is a leader again.
package alert

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/health/mail"
	"redhen/appliance/health/rules"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// SecretStore stores small secrets and replicates them to every house.
type SecretStore interface {
	Get(name string) ([]byte, error)
	Put(ctx context.Context, name string, value []byte) error
	Delete(ctx context.Context, name string) error
}

var _ SecretStore = (*vault.Vault)(nil)

// StatusSnapshot is the status that a box observed at one moment.
type StatusSnapshot interface {
	ReportAndAlerts(*i18n.Translator) (status.Report, []status.Alert)
}

var _ StatusSnapshot = rules.Facts{}

// SendFunc submits a message to a mail server. [mail.Send] is the default implementation.
type SendFunc func(context.Context, mail.Server, mail.Message) error

// Config holds the dependencies of a [Notifier]. Send and the fields after it are optional. All
// other fields are required.
type Config struct {
	Box        ident.BoxID
	LoadCircle func() (CircleInfo, error)
	Vault      SecretStore
	// ObserveStatus returns the box's current status, or a cached observation that is younger than
	// maxAge.
	ObserveStatus func(ctx context.Context, maxAge time.Duration) (StatusSnapshot, error)
	// CircleLeader returns the box that is the Raft leader of the circle state, or "" if there is no
	// leader.
	CircleLeader func(context.Context) ident.BoxID
	// UserLanguage returns the language that a user has chosen, or nil if the user has not chosen
	// one.
	UserLanguage func(context.Context, ident.AccountID) *i18n.Translator
	// PublicURL returns the URL at which the web pages are reachable from anywhere, such as
	// "https://NAME". It returns "" if there is no such URL.
	PublicURL func() string
	// StateFile is the path of the file that records which alerts this box has sent to its own
	// keeper.
	StateFile string

	SendMail  SendFunc         // nil means mail.Send
	BaseDelay time.Duration    // the unit from which all alert delays are derived; 0 means one hour
	Now       func() time.Time // the clock for dates; nil means time.Now
	Logger    *slog.Logger     // nil discards the log
}

// Notifier sends alert notifications to users while [Notifier.Run] is running. It is safe for
// concurrent use.
type Notifier struct {
	cfg    Config
	delays alertDelays

	// Only the Run goroutine uses these fields.
	tracker         alertTracker
	leaderlessSince time.Time                              // zero while there is a leader
	unsavedRecords  map[ident.AccountID]notificationRecord // alerts that were sent but are not yet recorded in Config.Vault
	sendFailures    map[ident.AccountID]sendFailure
	remindedAt      map[reminderKey]time.Time // on the monotonic clock

	mu                sync.Mutex // guards the fields below
	localKeeperRecord localKeeperRecord
	testMailTimes     map[ident.AccountID][]time.Time
}

// New returns a Notifier. It loads the record of earlier notifications from cfg.StateFile.
func New(cfg Config) *Notifier {
	if cfg.SendMail == nil {
		cfg.SendMail = mail.Send
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	return &Notifier{
		cfg: cfg, delays: newAlertDelays(cmp.Or(cfg.BaseDelay, time.Hour)), localKeeperRecord: readLocalRecord(cfg.StateFile),
		unsavedRecords: map[ident.AccountID]notificationRecord{}, sendFailures: map[ident.AccountID]sendFailure{}, testMailTimes: map[ident.AccountID][]time.Time{},
		remindedAt: map[reminderKey]time.Time{},
	}
}

// Run checks for alerts periodically until ctx is done. It always returns nil.
func (a *Notifier) Run(ctx context.Context) error {
	tick := time.NewTicker(a.delays.pollInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if err := a.poll(ctx); err != nil && ctx.Err() == nil {
			a.cfg.Logger.Debug("alert poll failed", "err", err)
		}
	}
}
