// Package handover gives a box another keeper while it runs: when it is handed on, when its keeper
// has a new password, and after a death. It tells who is asked for what, has them sign, and
// counts the days of an inheritance. See DESIGN.md.
package handover

import (
	"cmp"
	"context"
	"log/slog"
	"strings"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Level is what a circle must have agreed to before a box gets another keeper.
const Level = 2

// Node has the records of the circle; *raftnode.Node does.
type Node interface {
	Directory(fn func(circlestate.View) error) error
	Command(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	News() <-chan struct{}
	Apart() bool
}

// Config is what a Torch stands on. All but the last two fields are needed.
type Config struct {
	Key      ident.Key
	File     string // where it keeps its notes
	Node     Node
	Circle   *circle.Circle
	Accounts *account.Accounts
	Logger   *slog.Logger

	Date func() time.Time // as other boxes share it; nil: time.Now
	// Wait is for how long this box runs before an inheritance is complete; 0 = directory.InheritAfter.
	// The date must have come, too.
	Wait time.Duration
}

// Torch is safe for concurrent use.
type Torch struct {
	cfg   Config
	notes *notes
	nudge chan struct{} // capacity 1: there is a sign of life to tell
}

// New returns a Torch. Inheritances come to pass only while Run runs.
func New(cfg Config) *Torch {
	if cfg.Date == nil {
		cfg.Date = time.Now
	}
	cfg.Wait = cmp.Or(cfg.Wait, circlestate.InheritAfter*time.Millisecond)
	return &Torch{cfg: cfg, notes: openNotes(cfg.File, cfg.Logger), nudge: make(chan struct{}, 1)}
}

// Refusal is why something was not asked of the circle.
type Refusal struct {
	key  string // of its words
	name string // of whom it is about
	old  []Box  // that must be updated first
}

// Code names the reason, and never changes.
func (r *Refusal) Code() string { return strings.TrimPrefix(r.key, "torch.no.") }

// Error names the code.
func (r *Refusal) Error() string { return "torch: " + r.Code() }

// Say tells a person what is in the way, and the one thing to do.
func (r *Refusal) Say(w *i18n.Words) string {
	return w.Say(r.key, "name", r.name, "boxes", oldBoxes(w, r.old))
}

// look reads the directory.
func (t *Torch) look(fn func(circlestate.View) error) error {
	return t.cfg.Node.Directory(func(v circlestate.View) error {
		if v.Roster() == nil {
			return circle.ErrNoCircle
		}
		return cmp.Or(fn(v), v.Err())
	})
}
