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

	// ErrNeedsHouse says that too few houses are in reach to decide anything: nothing was asked.
	ErrNeedsHouse = errors.New("needs one more house")
)

// RefusedError is a decision that the circle did not take; Code says why.
type RefusedError struct{ Code circlestate.Code }

// Error names the code.
func (e *RefusedError) Error() string { return "the circle refused: " + string(e.Code) }

// Node is what circle needs of the box's node; *raftnode.Node is one.
type Node interface {
	Directory(fn func(circlestate.View) error) error
	Command(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	Found(ctx context.Context, f circlestate.Found) error
	Join(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error
	First(space ident.ShardID, owner ident.AccountID, copies int) ([]Replica, error)
	News() <-chan struct{}
	TakeOver(ctx context.Context, lost []ident.BoxID, sign func(circlestate.View) (roster.Change, error)) error
	Apart() bool
	Barrier(ctx context.Context) error
}

var _ Node = (*raftnode.Node)(nil)

// Config is what a Circle stands on; all fields but Now, Program and the last two are needed, Status by Retire alone.
type Config struct {
	Key      ident.Key
	Dir      string // where tickets are kept
	Node     Node
	Host     Host
	Accounts *account.Accounts
	Hasher   *account.Hasher
	Program  Program
	Logger   *slog.Logger
	Status   func(context.Context) (raftnode.Status, error) // what this box knows of itself
	Now      func() time.Time                               // the date, as other boxes share it; nil: time.Now

	Belonged bool         // the box's disk says that it was in a circle
	Last     []p2p.Member // whom to ask for the directory where the members of last time are not known
}

// Circle takes people's decisions. It is safe for concurrent use.
type Circle struct {
	cfg  Config
	log  *slog.Logger
	desk *pair.Desk
	told [32]byte // head of the roster that was remembered last; FollowMembers alone

	settling sync.Mutex // one at a time changes the settings of this box
	entering sync.Mutex // one at a time begins a circle or enters one
	peeking  peeking
	ahead    atomic.Pointer[roster.State] // told by others, and on its way to the directory here; nil: none
	nudge    chan struct{}                // capacity 1: ahead changed
	entered  atomic.Bool                  // this box was let in, though its directory may not be here yet
	belonged atomic.Bool                  // this box was in a circle, whatever its directory says now
	left     atomic.Bool                  // this box has left, though its directory may not say so yet
	retiring atomic.Bool                  // Retire was called since the start
}

// New returns a Circle over a node and a host that are about to run.
func New(cfg Config) (*Circle, error) {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	c := &Circle{cfg: cfg, log: cfg.Logger, nudge: make(chan struct{}, 1)}
	c.belonged.Store(cfg.Belonged)
	return c, c.openDesk()
}

// Person is somebody who gets an account.
type Person struct {
	Login    string // see account.CheckName
	FullName string
	Password string
	// MadeUp says that they chose no Login: it was made of their name, by which they may
	// have an account already.
	MadeUp bool
}

// Place says what a box is called and where it stands.
type Place struct {
	House string // a new house's name, or an existing one's
	Box   string
	// SameHouse says that House names a house of the circle, in which the box stands too.
	SameHouse bool
}

// clean returns the place with names as the roster takes them.
func (p Place) clean() Place {
	p.House, p.Box = roster.CleanName(p.House), roster.CleanName(p.Box)
	return p
}

// Found begins a circle of this one box.
func (c *Circle) Found(ctx context.Context, name string, place Place, keeper Person) error {
	c.entering.Lock()
	defer c.entering.Unlock()
	if letIn, _ := Remembered(c.cfg.Dir); c.taken() || len(letIn) > 0 { // a damaged list is none
		return ErrInCircle
	}
	acc, err := c.cfg.Hasher.NewKeeperAccount(ctx, account.CleanName(keeper.Login), keeper.FullName, keeper.Password)
	if err != nil {
		return err
	}
	name, place = roster.CleanName(name), place.clean()
	now := c.cfg.Now().UnixMilli()
	acc.Created, acc.Space = now, ident.NewShardID()
	change := roster.NewFound(roster.FoundBody{
		CircleName: name, Box: c.cfg.Key.BoxID(), BoxName: place.Box,
		House: ident.NewHouseID(), HouseName: place.House,
		Keeper: acc.ID, KeeperKey: acc.KeeperKey, Time: now, Nonce: roster.NewNonce(),
	}, c.cfg.Key)
	if err := roster.Check(change); err != nil {
		return err // before anything is kept
	}
	space := circlestate.Space{ID: acc.Space, Name: acc.Name, Owner: acc.ID, Created: now}
	if err := c.cfg.Node.Found(ctx, circlestate.Found{Change: change, Account: acc, Space: &space}); err != nil {
		return err
	}
	c.log.Info("circle founded", "box", c.cfg.Key.BoxID().Short())
	return nil
}

// Lacks reports whether this box is in a circle whose records it cannot read.
func (c *Circle) Lacks() bool { return c.belonged.Load() && !c.Claimed() }

// taken reports whether this box may neither begin a circle nor enter one.
func (c *Circle) taken() bool {
	// mutant: let a box without records be claimed
	return c.belonged.Load() || c.entered.Load() || c.Claimed()
}

// Claimed reports whether the records here say that this box is in a circle. Where they do not, it may
// still be no new one: see Lacks.
func (c *Circle) Claimed() bool {
	return c.cfg.Node.Directory(func(v circlestate.View) error {
		if v.Roster() == nil {
			return ErrNoCircle
		}
		return nil
	}) == nil
}

// decideFor is how long somebody waits for enough houses, and then for what they decide.
const decideFor = 10 * time.Second

// command has the circle decide what somebody waits for, and turns a refusal into an error.
func (c *Circle) command(ctx context.Context, cmd circlestate.Command) (circlestate.Outcome, error) {
	if err := c.together(ctx); err != nil {
		return circlestate.Outcome{}, err
	}
	ctx, end := context.WithTimeout(ctx, decideFor)
	defer end()
	return c.decide(ctx, cmd)
}

// together waits until enough houses are in reach; an election ends by itself. Who gets
// ErrNeedsHouse asks for nothing, so that nothing comes to pass later.
func (c *Circle) together(ctx context.Context) error {
	if c.Out() {
		return ErrOut
	}
	for end := time.Now().Add(decideFor); c.cfg.Node.Apart(); {
		if time.Now().After(end) {
			return ErrNeedsHouse
		}
		select {
		case <-time.After(decideFor / 50):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// decide is command for as long as ctx allows.
func (c *Circle) decide(ctx context.Context, cmd circlestate.Command) (circlestate.Outcome, error) {
	out, err := c.cfg.Node.Command(ctx, cmd)
	if err == nil && out.Code != circlestate.Done && out.Code != circlestate.Waiting {
		err = &RefusedError{out.Code}
	}
	return out, err
}

// look reads the directory.
func (c *Circle) look(fn func(circlestate.View) error) error {
	err := c.cfg.Node.Directory(func(v circlestate.View) error {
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

// Box finds an active or former box by its name, its ID, or the name of its house
// when that has only one.
func (c *Circle) Box(name string) (found roster.Box, err error) {
	err = c.look(func(v circlestate.View) error {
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
		if r.Active(b.ID) {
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
	if b, ok := alikeBox(r, name); ok {
		return b, nil
	}
	return roster.Box{}, fmt.Errorf("%w: %q", ErrNoBox, name)
}

// alikeBox finds the one box whose name, or whose house's, is typed in another way.
func alikeBox(r *roster.State, name string) (found roster.Box, ok bool) {
	n := 0
	for _, b := range r.Members() {
		h, _ := r.House(b.House)
		if translit.Same(name, b.Name) || len(h.Boxes) == 1 && translit.Same(name, h.Name) {
			found, n = b, n+1
		}
	}
	return found, n == 1
}
