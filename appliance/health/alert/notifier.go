// Package alert calls people who do not look at the pages: once when something grave has lasted an hour or a
// house was away for a day, and once when it is over; by mail, and in their apps.
//
// Every box watches. The one that leads the circle's records tells everybody, and notes in the vault what it told, so that
// the next leader goes on. Each box tells its own keeper what only it can know, and everything while there has been no
// leader for an hour; it notes that in a file, and hands it on to the circle when there is a leader again.
package alert

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/health/mail"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// SecretStore keeps small secrets at every house.
type SecretStore interface {
	Get(name string) ([]byte, error)
	Put(ctx context.Context, name string, value []byte) error
	Delete(ctx context.Context, name string) error
}

var _ SecretStore = (*vault.Vault)(nil)

// StatusSnapshot is what a box has seen at one moment.
type StatusSnapshot interface {
	ReportAndAlerts(*i18n.Translator) (status.Report, []status.Alert)
}

var _ StatusSnapshot = status.Observation{}

// SendFunc hands a letter to a server, as mail.Send does.
type SendFunc func(context.Context, mail.Server, mail.Message) error

// Config is what an Alarm stands on. All but the last group is needed.
type Config struct {
	Box        ident.BoxID
	LoadCircle func() (CircleInfo, error)
	Vault      SecretStore
	// Observe is what the box sees now, or saw less than fresh ago.
	Observe func(ctx context.Context, maxAge time.Duration) (StatusSnapshot, error)
	// Leader is the box that leads the circle's records, empty while there is none.
	Leader func(context.Context) ident.BoxID
	// UserLanguage is the language that a person chose, nil when they chose none.
	UserLanguage func(context.Context, ident.AccountID) *i18n.Translator
	// PublicURL is where the pages are from everywhere, "https://NAME"; empty: nowhere.
	PublicURL func() string
	// StateFile keeps what this box has told its own keeper.
	StateFile string

	Send       SendFunc         // nil: mail.Send
	HourLength time.Duration    // all waits are parts or multiples of it; 0: an hour
	Now        func() time.Time // for dates; nil: time.Now
	Logger     *slog.Logger     // nil: none
}

// Notifier calls people while Run does. It is safe for concurrent use.
type Notifier struct {
	cfg    Config
	delays alertDelays

	// Of Run alone.
	tracker         alertTracker
	leaderlessSince time.Time                              // since when there is no leader; zero: there is one
	unsavedRecords  map[ident.AccountID]notificationRecord // sent, and not noted in the vault yet
	sendFailures    map[ident.AccountID]sendFailure

	mu            sync.Mutex // guards what follows
	localRecord   localKeeperRecord
	testMailTimes map[ident.AccountID][]time.Time
}

// New returns an Alarm.
func New(cfg Config) *Notifier {
	if cfg.Send == nil {
		cfg.Send = mail.Send
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	return &Notifier{
		cfg: cfg, delays: newAlertDelays(cmp.Or(cfg.HourLength, time.Hour)), localRecord: readLocalRecord(cfg.StateFile),
		unsavedRecords: map[ident.AccountID]notificationRecord{}, sendFailures: map[ident.AccountID]sendFailure{}, testMailTimes: map[ident.AccountID][]time.Time{},
	}
}

// Run watches until ctx ends, and returns nil.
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
			a.cfg.Logger.Debug("alarm", "err", err)
		}
	}
}
