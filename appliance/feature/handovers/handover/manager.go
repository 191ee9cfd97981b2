// Package handover changes the keeper of a running box. It covers three cases: the keeper gives the
// box to another user, the keeper needs a new signing key after a password reset (a rekey), or the
// keeper has died and an heir inherits the box.
//
// Each case is a petition: a change of the roster, the chain of signed membership changes, that
// waits for signatures. The package reports who has to sign what, collects the signatures, and
// counts the waiting period of an inheritance. See DESIGN.md.
package handover

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// MinFormatLevel is the lowest format level (version of the replicated data format) that a circle
// must use before a box can get another keeper.
const MinFormatLevel = 2

// RaftNode gives access to the circle state. [*raftnode.Node] implements it.
type RaftNode interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	CircleChanged() <-chan struct{}
	Partitioned() bool
}

// Config holds the dependencies of a [Manager]. All fields except the last two are required.
type Config struct {
	BoxKey        ident.Key
	StateFile     string // path of the state file
	RaftNode      RaftNode
	Circle        *circle.Circle
	Authenticator *account.Authenticator
	Logger        *slog.Logger

	Now func() time.Time // the clock shared with other boxes; nil means time.Now
	// InheritanceDelay is how long this box must run, after a claim to inherit a dead keeper's
	// boxes is fully signed, before the claim takes effect. Zero means
	// [circlestate.InheritanceDelay]. The due date recorded with the claim must have passed as
	// well.
	InheritanceDelay time.Duration
}

// Manager transfers a box to a new keeper. It is safe for concurrent use.
type Manager struct {
	cfg    Config
	store  *stateStore
	wakeup chan struct{} // capacity 1; wakes Run to tell the circle that a keeper has been active
}

// New returns a Manager. Claims to inherit a dead keeper's boxes take effect only while
// [Manager.Run] is running.
func New(cfg Config) *Manager {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	cfg.InheritanceDelay = cmp.Or(cfg.InheritanceDelay, circlestate.InheritanceDelay*time.Millisecond)
	return &Manager{cfg: cfg, store: openStateStore(cfg.StateFile, cfg.Logger), wakeup: make(chan struct{}, 1)}
}

// readState calls fn with a view of the circle state. It returns [circle.ErrNoCircle] if this box
// is not in a circle.
func (manager *Manager) readState(fn func(circlestate.View) error) error {
	return manager.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
		if v.Roster() == nil {
			return circle.ErrNoCircle
		}
		return cmp.Or(fn(v), v.Err())
	})
}
