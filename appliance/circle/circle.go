// Package circle is what people decide about their circle, as the doors and the
// command line offer it: begin one, invite and join, accounts and their passwords,
// which box is gone. It turns a person's word into the directory's commands and
// signs what must be signed.
package circle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"redhen/appliance/account"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/text/translit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Errors that the doors turn into sentences.
var (
	ErrNoCircle  = errors.New("this box is in no circle yet")
	ErrInCircle  = errors.New("this box is in a circle already")
	ErrNoAccount = errors.New("no account of that name")
	ErrNoBox     = errors.New("no box of that name")
	ErrNoHouse   = errors.New("no house of that name")
	ErrNotKeeper = errors.New("that account keeps no box of this circle")
	ErrOwnHouse  = errors.New("that is the house of this box")

	// ErrNoQuorum says that too few houses are in reach to decide anything: nothing was asked.
	ErrNoQuorum = errors.New("needs one more house")
)

// RefusedError is a decision that the circle did not take; Code says why.
type RefusedError struct{ Code circlestate.ResultCode }

// Error names the code.
func (e *RefusedError) Error() string { return "the circle refused: " + string(e.Code) }

// Node is what circle needs of the box's node; *raftnode.Node is one.
type Node interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	Bootstrap(ctx context.Context, f circlestate.CreateCircle) error
	Join(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error
	InitialReplicas(space ident.ShardID, owner ident.AccountID, copies int) ([]Replica, error)
	CircleChanged() <-chan struct{}
	TakeOver(ctx context.Context, lost []ident.BoxID, sign func(circlestate.View) (roster.Change, error)) error
	Partitioned() bool
	Barrier(ctx context.Context) error
}

var _ Node = (*raftnode.Node)(nil)

// Config is what a Circle stands on; all fields but Now, Program and the last two are needed, Status by Retire alone.
type Config struct {
	Key      ident.Key
	Dir      string // where tickets are kept
	Node     Node
	Host     Host
	Accounts *account.Authenticator
	Hasher   *account.Hasher
	Program  Program
	Logger   *slog.Logger
	Status   func(context.Context) (raftnode.Status, error) // what this box knows of itself
	Now      func() time.Time                               // the date, as other boxes share it; nil: time.Now

	WasMember       bool         // the box's disk says that it was in a circle
	FallbackMembers []p2p.Member // whom to ask for the directory where the members of last time are not known
}

// Circle takes people's decisions. It is safe for concurrent use.
type Circle struct {
	cfg             Config
	log             *slog.Logger
	inviter         *pair.Inviter
	savedRosterHead [32]byte // head of the roster that was remembered last; FollowMembers alone

	settingsMu           sync.Mutex // one at a time changes the settings of this box
	joinMu               sync.Mutex // one at a time begins a circle or enters one
	previewLock          previewLock
	pendingRoster        atomic.Pointer[roster.State] // told by others, and on its way to the directory here; nil: none
	pendingRosterChanged chan struct{}                // capacity 1: ahead changed
	admitted             atomic.Bool                  // this box was let in, though its directory may not be here yet
	wasMember            atomic.Bool                  // this box was in a circle, whatever its directory says now
	retired              atomic.Bool                  // this box has left, though its directory may not say so yet
	retireCalled         atomic.Bool                  // Retire was called since the start
}

// New returns a Circle over a node and a host that are about to run.
func New(cfg Config) (*Circle, error) {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	c := &Circle{cfg: cfg, log: cfg.Logger, pendingRosterChanged: make(chan struct{}, 1)}
	c.wasMember.Store(cfg.WasMember)
	return c, c.openInviter()
}

// UserDetails is somebody who gets an account.
type UserDetails struct {
	Login    string // see account.CheckLoginName
	FullName string
	Password string
	// LoginGenerated says that they chose no Login: it was made of their name, by which they may
	// have an account already.
	LoginGenerated bool
}

// BoxLocation says what a box is called and where it stands.
type BoxLocation struct {
	House string // a new house's name, or an existing one's
	Box   string
	// ExistingHouse says that House names a house of the circle, in which the box stands too.
	ExistingHouse bool
}

// normalized returns the place with names as the roster takes them.
func (p BoxLocation) normalized() BoxLocation {
	p.House, p.Box = roster.NormalizeName(p.House), roster.NormalizeName(p.Box)
	return p
}

// Create begins a circle of this one box.
func (c *Circle) Create(ctx context.Context, name string, place BoxLocation, keeper UserDetails) error {
	c.joinMu.Lock()
	defer c.joinMu.Unlock()
	if savedMembers, _ := LoadSavedMembers(c.cfg.Dir); c.hasEverJoined() || len(savedMembers) > 0 { // a damaged list is none
		return ErrInCircle
	}
	acc, err := c.cfg.Hasher.NewKeeperAccount(ctx, account.NormalizeLoginName(keeper.Login), keeper.FullName, keeper.Password)
	if err != nil {
		return err
	}
	name, place = roster.NormalizeName(name), place.normalized()
	now := c.cfg.Now().UnixMilli()
	acc.Created, acc.Space = now, ident.NewShardID()
	change := roster.NewCreateCircle(roster.CreateCircleBody{
		CircleName: name, Box: c.cfg.Key.BoxID(), BoxName: place.Box,
		House: ident.NewHouseID(), HouseName: place.House,
		Keeper: acc.ID, KeeperKey: acc.KeeperKey, Time: now, Nonce: roster.NewNonce(),
	}, c.cfg.Key)
	if err := roster.Validate(change); err != nil {
		return err // before anything is kept
	}
	space := circlestate.Space{ID: acc.Space, Name: acc.Name, Owner: acc.ID, Created: now}
	if err := c.cfg.Node.Bootstrap(ctx, circlestate.CreateCircle{Change: change, Account: acc, Space: &space}); err != nil {
		return err
	}
	c.log.Info("circle founded", "box", c.cfg.Key.BoxID().Short())
	return nil
}

// IsStateMissing reports whether this box is in a circle whose records it cannot read.
func (c *Circle) IsStateMissing() bool { return c.wasMember.Load() && !c.IsClaimed() }

// hasEverJoined reports whether this box may neither begin a circle nor enter one.
func (c *Circle) hasEverJoined() bool {
	// mutant: let a box without records be claimed
	return c.wasMember.Load() || c.admitted.Load() || c.IsClaimed()
}

// IsClaimed reports whether the records here say that this box is in a circle. Where they do not, it may
// still be no new one: see Lacks.
func (c *Circle) IsClaimed() bool {
	return c.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		if v.Roster() == nil {
			return ErrNoCircle
		}
		return nil
	}) == nil
}

// commitTimeout is how long somebody waits for enough houses, and then for what they decide.
const commitTimeout = 10 * time.Second

// propose has the circle decide what somebody waits for, and turns a refusal into an error.
func (c *Circle) propose(ctx context.Context, cmd circlestate.Command) (circlestate.Outcome, error) {
	if err := c.waitForQuorum(ctx); err != nil {
		return circlestate.Outcome{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	return c.proposeNow(ctx, cmd)
}

// waitForQuorum waits until enough houses are in reach; an election ends by itself. Who gets
// ErrNoQuorum asks for nothing, so that nothing comes to pass later.
func (c *Circle) waitForQuorum(ctx context.Context) error {
	if c.IsExcluded() {
		return ErrExcluded
	}
	for deadline := time.Now().Add(commitTimeout); c.cfg.Node.Partitioned(); {
		if time.Now().After(deadline) {
			return ErrNoQuorum
		}
		select {
		case <-time.After(commitTimeout / 50):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// proposeNow is command for as long as ctx allows.
func (c *Circle) proposeNow(ctx context.Context, cmd circlestate.Command) (circlestate.Outcome, error) {
	out, err := c.cfg.Node.ProposeCommand(ctx, cmd)
	if err == nil && out.Code != circlestate.Done && out.Code != circlestate.PetitionPending {
		err = &RefusedError{out.Code}
	}
	return out, err
}

// readState reads the directory.
func (c *Circle) readState(fn func(circlestate.View) error) error {
	err := c.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		if v.Roster() == nil {
			return ErrNoCircle
		}
		return fn(v)
	})
	if errors.Is(err, raftnode.ErrNoCircle) {
		return ErrNoCircle
	}
	return err
}

// FindBox finds an active or former box by its name, its ID, or the name of its house
// when that has only one.
func (c *Circle) FindBox(name string) (found roster.Box, err error) {
	err = c.readState(func(v circlestate.View) error {
		found, err = findBox(v.Roster(), name)
		return err
	})
	return found, err
}

func findBox(r *roster.State, name string) (roster.Box, error) {
	var former *roster.Box
	for _, b := range r.Boxes() {
		if b.Name != name && string(b.ID) != name {
			continue
		}
		if r.IsActive(b.ID) {
			return b, nil
		}
		former = &b
	}
	if former != nil {
		return *former, nil
	}
	for _, h := range r.Houses() {
		if h.Name == name && len(h.Boxes) == 1 {
			b, _ := r.Box(h.Boxes[0])
			return b, nil
		}
	}
	if b, ok := findBoxBySimilarName(r, name); ok {
		return b, nil
	}
	return roster.Box{}, fmt.Errorf("%w: %q", ErrNoBox, name)
}

// findBoxBySimilarName finds the one box whose name, or whose house's, is typed in another way.
func findBoxBySimilarName(r *roster.State, name string) (found roster.Box, ok bool) {
	n := 0
	for _, b := range r.Members() {
		h, _ := r.House(b.House)
		if translit.NamesMatch(name, b.Name) || len(h.Boxes) == 1 && translit.NamesMatch(name, h.Name) {
			found, n = b, n+1
		}
	}
	return found, n == 1
}
