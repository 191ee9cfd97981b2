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

// Vault keeps small secrets at every house.
type Vault interface {
	Get(name string) ([]byte, error)
	Put(ctx context.Context, name string, value []byte) error
	Delete(ctx context.Context, name string) error
}

var _ Vault = (*vault.Vault)(nil)

// Sight is what a box has seen at one moment.
type Sight interface {
	Tell(*i18n.Words) (status.Report, []status.Alarm)
}

var _ Sight = status.Sight{}

// Send hands a letter to a server, as mail.Send does.
type Send func(context.Context, mail.Server, mail.Letter) error

// Config is what an Alarm stands on. All but the last group is needed.
type Config struct {
	Box    ident.BoxID
	Circle func() (Circle, error)
	Vault  Vault
	// Sight is what the box sees now, or saw less than fresh ago.
	Sight func(ctx context.Context, fresh time.Duration) (Sight, error)
	// Leader is the box that leads the circle's records, empty while there is none.
	Leader func(context.Context) ident.BoxID
	// Tongue is the language that a person chose, nil when they chose none.
	Tongue func(context.Context, ident.AccountID) *i18n.Words
	// Site is where the pages are from everywhere, "https://NAME"; empty: nowhere.
	Site func() string
	// File keeps what this box has told its own keeper.
	File string

	Send   Send             // nil: mail.Send
	Hour   time.Duration    // all waits are parts or multiples of it; 0: an hour
	Now    func() time.Time // for dates; nil: time.Now
	Logger *slog.Logger     // nil: none
}

// Alarm calls people while Run does. It is safe for concurrent use.
type Alarm struct {
	cfg   Config
	waits waits

	// Of Run alone.
	seen    watch
	unled   time.Time                // since when there is no leader; zero: there is one
	unsaved map[ident.AccountID]told // sent, and not noted in the vault yet
	failed  map[ident.AccountID]failure

	mu     sync.Mutex // guards what follows
	own    ownNote
	trials map[ident.AccountID][]time.Time
}

// New returns an Alarm.
func New(cfg Config) *Alarm {
	if cfg.Send == nil {
		cfg.Send = mail.Send
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.Logger = cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler))
	return &Alarm{
		cfg: cfg, waits: waitsOf(cmp.Or(cfg.Hour, time.Hour)), own: readOwn(cfg.File),
		unsaved: map[ident.AccountID]told{}, failed: map[ident.AccountID]failure{}, trials: map[ident.AccountID][]time.Time{},
	}
}

// Run watches until ctx ends, and returns nil.
func (a *Alarm) Run(ctx context.Context) error {
	tick := time.NewTicker(a.waits.look)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if err := a.look(ctx); err != nil && ctx.Err() == nil {
			a.cfg.Logger.Debug("alarm", "err", err)
		}
	}
}
