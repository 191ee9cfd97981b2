// Package circle implements the administrative operations that the frontends and the command line
// offer: creating a circle, inviting and joining boxes, managing accounts and passwords, and
// declaring boxes lost. It translates each request into commands for the replicated circle state
// and adds the signatures that they need.
//
// The package uses these terms:
//
//   - The roster is the chain of signed changes that says which boxes belong to the circle.
//   - A petition is a roster change that is waiting for more signatures.
//   - A keeper key is the key with which a keeper signs roster changes. The keeper's password
//     decrypts it.
//   - A ticket invites one box. A gift is a box that is prepared for somebody else and joins by
//     itself.
//   - A space is a tree of files. Each space, and the circle state itself, is a shard: one Raft
//     group with replicas on several boxes.
//   - A takeover lets the surviving boxes continue after most houses were lost.
//   - A box retires when it leaves the circle voluntarily.
//   - The format level says which stored and network formats a box can read.
package circle

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/provision/bootconfig"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/provision/sleep"
	"redhen/provision/text/translit"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Errors that the frontends show to the user.
var (
	ErrNoCircle        = i18n.Conflict("no-circle", "error.no-circle")
	ErrAlreadyInCircle = i18n.Conflict("in-circle", "error.in-circle")
	ErrAccountNotFound = i18n.InField("login", i18n.Conflict("no-account", "error.no-account"))
	ErrBoxNotFound     = i18n.Conflict("no-box", "refusal.no-box")
	ErrHouseNotFound   = i18n.Conflict("no-house", "refusal.no-house")
	ErrNotKeeper       = i18n.Conflict("not-keeper", "refusal.not-keeper")
	ErrOwnHouse        = i18n.Conflict("own-house", "refusal.own-house")

	// ErrNoQuorum means that too few houses are online to commit a command. Nothing was proposed.
	ErrNoQuorum = i18n.Conflict("needs-house", "refusal.needs-house")
)

// RefusedError means that the circle state rejected a command. Code gives the reason.
type RefusedError struct{ Code circlestate.ResultCode }

// Error returns a message that contains the rejection code.
func (e *RefusedError) Error() string { return "the circle refused: " + string(e.Code) }

// Unwrap returns the message for the user.
func (e *RefusedError) Unwrap() error {
	message := &i18n.Error{Key: "refusal.refused." + string(e.Code), StableCode: string(e.Code), Status: http.StatusConflict}
	if !i18n.English().HasMessage(message.Key) {
		message.Key = "refusal.refused.other"
	}
	if e.Code == circlestate.NameTaken {
		message.Field = "login"
	}
	return message
}

// RaftNode is the part of the box's Raft node that this package uses. [*raftnode.Node] implements it.
type RaftNode interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	Bootstrap(ctx context.Context, f circlestate.CreateCircle) error
	Join(ctx context.Context, id ident.ReplicaID, boxes []ident.BoxID) error
	InitialReplicas(space ident.ShardID, owner ident.AccountID, copies int) ([]Replica, error)
	CircleChanged() <-chan struct{}
	TakeOver(ctx context.Context, lost []ident.BoxID, sign func(circlestate.View) (roster.Change, error)) error
	Partitioned() bool
	ReadBarrier(ctx context.Context) error
}

var _ RaftNode = (*raftnode.Node)(nil)

// Config holds the dependencies of a [Circle]. Now, ReleaseHooks, WasMember and FallbackMembers are
// optional. Only [Circle.RetireThisBox] needs NodeStatus.
type Config struct {
	BoxKey        ident.Key
	Dir           string // directory that stores the invitation tickets for new boxes and the saved member list
	RaftNode      RaftNode
	Host          Host
	Authenticator *account.Authenticator
	Hasher        *account.Hasher
	ReleaseHooks  ReleaseHooks
	Logger        *slog.Logger
	NodeStatus    func(context.Context) (raftnode.Status, error) // returns the status of the local node
	Now           func() time.Time                               // the clock shared with other boxes; nil means time.Now

	// GiftDefaults returns the settings that a gift inherits from this box. It may be nil.
	GiftDefaults func() bootconfig.Settings
	// OnPasswordReset, if it is not nil, is called with the outcome of each attempt to set a password
	// without the old one. helper is the name of the keeper who issued the reset code, if any.
	OnPasswordReset func(user ident.AccountID, helper string, err error)
	// Storage may be nil. The keeper's share then cannot be changed.
	Storage Storage

	WasMember       bool            // the disk shows that this box has been in a circle
	FallbackMembers []p2papi.Member // boxes to ask for the circle state if the saved member list is unavailable
}

// Circle carries out administrative operations on the circle of this box. It is safe for concurrent
// use.
type Circle struct {
	cfg             Config
	log             *slog.Logger
	boxInviter      *pair.Inviter
	savedRosterHead [32]byte // hash of the roster (membership list) when its members were last saved; used only by SyncHostMembers

	settingsSemaphore    chan struct{} // serializes changes to this box's settings
	joinMu               sync.Mutex    // serializes creating and joining a circle
	ticketPreviewLock    ticketPreviewLock
	pendingRoster        atomic.Pointer[roster.State] // a newer membership list from other boxes that the local circle state does not have yet, or nil
	pendingRosterChanged chan struct{}                // capacity 1; signals that pendingRoster changed
	wasAdmitted          atomic.Bool                  // this box was admitted, although the circle state may not have arrived yet
	wasMember            atomic.Bool                  // this box has been in a circle, whatever the local circle state says
	isBoxRetired         atomic.Bool                  // this box has left the circle voluntarily, although the local circle state may not show it yet
	retireCalled         atomic.Bool                  // RetireThisBox has been called since this process started
}

// New returns a Circle for a node and a host that are about to be started.
func New(cfg Config) (*Circle, error) {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	c := &Circle{cfg: cfg, log: cfg.Logger, pendingRosterChanged: make(chan struct{}, 1), settingsSemaphore: make(chan struct{}, 1)}
	c.wasMember.Store(cfg.WasMember)
	return c, c.openInviter()
}

// UserDetails holds the details that a user enters to get an account.
type UserDetails struct {
	LoginName string // see [account.CheckLoginName]
	FullName  string
	Password  string
	// IsLoginGenerated means that the user did not choose LoginName. It was derived from their full name,
	// under which they may already have an account.
	IsLoginGenerated bool
	// HasAccount means that the user says that they are in the circle already. [Circle.Join] then
	// fails if it finds no such account, instead of creating one.
	HasAccount bool
}

// BoxLocation names a box and the house that it is in.
type BoxLocation struct {
	HouseName string // name of a new or an existing house
	BoxName   string
	// IsExistingHouse means that HouseName names an existing house of the circle, which the box is added
	// to.
	IsExistingHouse bool
	// IsReplacement means that the box replaces a lost one. It joins the house HouseName if the
	// circle still has that house, and otherwise starts a new house.
	IsReplacement bool
}

// normalized returns l with its names normalized as the roster requires.
func (l BoxLocation) normalized() BoxLocation {
	l.HouseName, l.BoxName = roster.NormalizeName(l.HouseName), roster.NormalizeName(l.BoxName)
	return l
}

// Create creates a new circle that consists of this box.
func (c *Circle) Create(ctx context.Context, name string, place BoxLocation, keeper UserDetails) error {
	c.joinMu.Lock()
	defer c.joinMu.Unlock()
	if savedMembers, _ := LoadSavedMembers(c.cfg.Dir); c.hasEverJoined() || len(savedMembers) > 0 { // a corrupt member list counts as empty
		return ErrAlreadyInCircle
	}
	acc, err := c.cfg.Hasher.NewKeeperAccount(ctx, account.NormalizeLoginName(keeper.LoginName), keeper.FullName, keeper.Password)
	if err != nil {
		return err
	}
	name, place = roster.NormalizeName(name), place.normalized()
	now := c.cfg.Now().UnixMilli()
	acc.CreatedAt, acc.PersonalSpace = now, ident.NewShardID()
	change := roster.NewCreateCircleChange(roster.CreateCircleBody{
		CircleName: name, Box: c.cfg.BoxKey.BoxID(), BoxName: place.BoxName,
		HouseID: ident.NewHouseID(), HouseName: place.HouseName,
		KeeperID: acc.ID, KeeperKey: acc.KeeperKey, Time: now, Nonce: roster.NewNonce(),
	}, c.cfg.BoxKey)
	if err := roster.Validate(change); err != nil {
		return err // fail before anything is stored
	}
	space := circlestate.Space{ID: acc.PersonalSpace, Name: acc.LoginName, OwnerID: acc.ID, CreatedAt: now}
	if err := c.cfg.RaftNode.Bootstrap(ctx, circlestate.CreateCircle{RosterChange: change, Account: acc, Space: &space}); err != nil {
		return err
	}
	c.log.Info("circle founded", "box", c.cfg.BoxKey.BoxID().Short())
	c.raiseNewCircleLevel(ctx)
	return nil
}

// IsCircleStateMissing reports whether this box belongs to a circle but cannot read the circle state.
func (c *Circle) IsCircleStateMissing() bool { return c.wasMember.Load() && !c.IsClaimed() }

// WasEverClaimed reports whether this box belongs to a circle, whether or not it can read the
// circle state. Use it instead of calling IsClaimed and then IsCircleStateMissing, which both return
// false if the state becomes readable between the two calls.
func (c *Circle) WasEverClaimed() bool { return c.wasMember.Load() || c.IsClaimed() }

// hasEverJoined reports whether this box is or was in a circle, and therefore may neither create
// nor join one.
func (c *Circle) hasEverJoined() bool {
	// mutant: let a box that lost its circle state be claimed
	return c.wasMember.Load() || c.wasAdmitted.Load() || c.IsClaimed()
}

// IsClaimed reports whether the local circle state shows that this box is in a circle. A false
// result does not prove that the box is new; see [Circle.IsCircleStateMissing].
func (c *Circle) IsClaimed() bool {
	return c.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
		if v.Roster() == nil {
			return ErrNoCircle
		}
		return nil
	}) == nil
}

// commitTimeout is how long a request waits for a quorum of houses, and then again for its command
// to commit.
const commitTimeout = 10 * time.Second

// propose waits for a quorum and proposes a command that a user is waiting for. A rejection is
// returned as a [*RefusedError].
func (c *Circle) propose(ctx context.Context, cmd circlestate.Command) (circlestate.Outcome, error) {
	if err := c.waitForQuorum(ctx); err != nil {
		return circlestate.Outcome{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	return c.proposeWithoutQuorumWait(ctx, cmd)
}

// waitForQuorum waits until enough houses are online to commit a command, which gives a Raft
// election in progress time to finish. A caller that gets [ErrNoQuorum] must not propose its
// command, because the command could then take effect later, after the caller has reported a
// failure.
func (c *Circle) waitForQuorum(ctx context.Context) error {
	if c.IsBoxExcluded() {
		return ErrExcluded
	}
	for deadline := time.Now().Add(commitTimeout); c.cfg.RaftNode.Partitioned(); {
		if time.Now().After(deadline) {
			return ErrNoQuorum
		}
		err := sleep.For(ctx, commitTimeout/50)
		if errors.Is(err, context.DeadlineExceeded) { // a page's own deadline ends just before this one
			return fmt.Errorf("%w: %w", ErrNoQuorum, err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// proposeWithoutQuorumWait is like [Circle.propose], but it does not wait for a quorum first and only ctx limits
// its duration.
func (c *Circle) proposeWithoutQuorumWait(ctx context.Context, cmd circlestate.Command) (circlestate.Outcome, error) {
	out, err := c.cfg.RaftNode.ProposeCommand(ctx, cmd)
	if err == nil && out.Code != circlestate.Done && out.Code != circlestate.PetitionPending {
		err = &RefusedError{out.Code}
	}
	return out, err
}

// readState calls fn with a view of the circle state. It returns [ErrNoCircle] if this box is not
// in a circle.
func (c *Circle) readState(fn func(circlestate.View) error) error {
	err := c.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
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

// FindBox finds an active or former box by its name, by its ID, or by the name of its house if the
// house has only one box.
func (c *Circle) FindBox(name string) (found roster.Box, err error) {
	err = c.readState(func(v circlestate.View) error {
		found, err = findBox(v.Roster(), name)
		return err
	})
	return found, err
}

func findBox(r *roster.State, name string) (roster.Box, error) {
	var former *roster.Box
	for _, b := range r.AllBoxes() {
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
	for _, h := range r.ActiveHouses() {
		if h.Name == name && len(h.ActiveBoxIDs) == 1 {
			b, _ := r.Box(h.ActiveBoxIDs[0])
			return b, nil
		}
	}
	if b, ok := findBoxBySimilarName(r, name); ok {
		return b, nil
	}
	return roster.Box{}, fmt.Errorf("%w: %q", ErrBoxNotFound, name)
}

// findBoxBySimilarName finds the only active box whose name, or the name of whose house, is another
// spelling of name.
func findBoxBySimilarName(r *roster.State, name string) (found roster.Box, ok bool) {
	n := 0
	for _, b := range r.ActiveBoxes() {
		h, _ := r.House(b.House)
		if translit.NamesMatch(name, b.Name) || len(h.ActiveBoxIDs) == 1 && translit.NamesMatch(name, h.Name) {
			found, n = b, n+1
		}
	}
	return found, n == 1
}
