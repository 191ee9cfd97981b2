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

// MinFormatLevel is what a circle must have agreed to before a box gets another keeper.
const MinFormatLevel = 2

// Node has the records of the circle; *raftnode.Node does.
type Node interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	CircleChanged() <-chan struct{}
	Partitioned() bool
}

// Config is what a Torch stands on. All but the last two fields are needed.
type Config struct {
	Key       ident.Key
	StateFile string // where it keeps its notes
	Node      Node
	Circle    *circle.Circle
	Accounts  *account.Authenticator
	Logger    *slog.Logger

	Now func() time.Time // as other boxes share it; nil: time.Now
	// InheritanceDelay is for how long this box runs before an inheritance is complete; 0 = directory.InheritanceDelay.
	// The date must have come, too.
	InheritanceDelay time.Duration
}

// Manager is safe for concurrent use.
type Manager struct {
	cfg    Config
	store  *stateStore
	wakeup chan struct{} // capacity 1: there is a sign of life to tell
}

// New returns a Torch. Inheritances come to pass only while Run runs.
func New(cfg Config) *Manager {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.InheritanceDelay = cmp.Or(cfg.InheritanceDelay, circlestate.InheritanceDelay*time.Millisecond)
	return &Manager{cfg: cfg, store: openStateStore(cfg.StateFile, cfg.Logger), wakeup: make(chan struct{}, 1)}
}

// RefusedError is why something was not asked of the circle.
type RefusedError struct {
	messageKey    string // of its words
	userName      string // of whom it is about
	outdatedBoxes []Box  // that must be updated first
}

// Code names the reason, and never changes.
func (r *RefusedError) Code() string { return strings.TrimPrefix(r.messageKey, "torch.no.") }

// Error names the code.
func (r *RefusedError) Error() string { return "torch: " + r.Code() }

// Translate tells a person what is in the way, and the one thing to do.
func (r *RefusedError) Translate(w *i18n.Translator) string {
	return w.Translate(r.messageKey, "name", r.userName, "boxes", formatOutdatedBoxes(w, r.outdatedBoxes))
}

// readState reads the directory.
func (t *Manager) readState(fn func(circlestate.View) error) error {
	return t.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		if v.Roster() == nil {
			return circle.ErrNoCircle
		}
		return cmp.Or(fn(v), v.Err())
	})
}
