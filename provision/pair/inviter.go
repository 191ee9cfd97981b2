package pair

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
)

const (
	// ScreenTicketTTL is the lifetime of a ticket that is displayed on a screen.
	ScreenTicketTTL = 10 * time.Minute
	// GiftTicketTTL is the lifetime of a ticket that is sent to a friend on an SD card.
	GiftTicketTTL = 30 * 24 * time.Hour

	messageTimeout       = 20 * time.Second // applies to every message except the decision
	maxConcurrentJoiners = 16
)

var (
	// ErrNoCircle is returned if this box is not in a circle, so that it cannot invite another box.
	ErrNoCircle = errors.New("box is in no circle")
	// ErrNotPending is returned if the given box is not waiting for a decision.
	ErrNotPending = errors.New("no such box is waiting")
	// ErrNoTicket is returned if no open ticket has the given ID.
	ErrNoTicket = errors.New("no such open ticket")
)

// Config holds the dependencies of an Inviter. Host, Key, Roster and Admit are required.
type Config struct {
	Host      *p2p.Host
	Key       ident.Key // this box's key, which signs admissions
	TicketDir string    // directory of the ticket file; "" keeps tickets in memory only

	// Roster returns the current roster, or nil if this box is not in a circle.
	Roster func() *roster.State

	// Admit adds a box to the circle. The change carries the signatures of both the inviter and the
	// joiner.
	//
	// If a box has not received its welcome, the function is called again with a new change, and
	// must then only build the welcome again. A *RefusalError is passed on to the joiner. Any other
	// error is returned by Approve, and the joiner keeps waiting.
	Admit func(context.Context, Application, roster.Change) (Welcome, error)

	// CircleInfo describes the circle to a joiner whose keeper has the given login name, which may
	// be any text. If the function is nil, joiners learn nothing about the circle, and only new
	// keepers can join.
	CircleInfo func(login string) CircleInfo

	// RequiredLevel returns the format level that a joiner must be able to read. A nil function
	// means level 1.
	RequiredLevel func() uint64
	// SendRelease sends this box's software release to Joiner.InstallRelease. It is nil if the box
	// has no release to send.
	SendRelease func(p2p.Stream) error

	Now    func() time.Time // wall clock for ticket expiry; nil means time.Now
	Logger *slog.Logger     // nil disables logging
}

// PendingJoin describes a box that is waiting for a user to approve it.
type PendingJoin struct {
	Box                ident.BoxID
	TicketID           string
	Application        Application
	VerificationWords  []VerificationWord // the joiner displays the same words
	WaitingSince       time.Time
	HasExistingAccount bool // the keeper has an account in the circle and knew its password
	JoinsExistingHouse bool // the box joins a house that already has a box
}

// Inviter issues tickets and admits the boxes that present them.
type Inviter struct {
	cfg Config
	log *slog.Logger

	mu                  sync.Mutex
	store               *ticketStore
	lastWallTime        time.Time // wall-clock time at the last clock check
	lastClockCheck      time.Time // time of that check, for measuring the elapsed time
	pendingJoinRequests map[ident.BoxID]*joinRequest
	outdatedBoxes       map[string]*OutdatedBox // keyed by ticket ID
	activeStreamCount   int
	changed             chan struct{}
}

// joinRequest is the request of a joiner that has proved that it knows the ticket's secret.
type joinRequest struct {
	PendingJoin
	admission       roster.Change     // the admission, signed by the joiner
	decisionCh      chan joinDecision // has capacity 1
	isBeingApproved bool              // Approve is in progress; guarded by Inviter.mu
}

// joinDecision is the outcome of a join request: either a welcome or a refusal.
type joinDecision struct {
	welcome Welcome
	refusal *RefusalError
}

// NewInviter creates an Inviter and registers it with the host as the handler of the pairing
// protocol.
func NewInviter(cfg Config) (*Inviter, error) {
	if cfg.Host == nil || cfg.Roster == nil || cfg.Admit == nil || cfg.Key.IsZero() {
		return nil, errors.New("pair: incomplete configuration")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.RequiredLevel == nil {
		cfg.RequiredLevel = func() uint64 { return 1 }
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	b := openTicketStore(cfg.TicketDir, cfg.Logger)
	d := &Inviter{cfg: cfg, log: cfg.Logger, store: b, pendingJoinRequests: map[ident.BoxID]*joinRequest{}, outdatedBoxes: map[string]*OutdatedBox{}, changed: make(chan struct{})}
	d.lastWallTime, d.lastClockCheck = cfg.Now(), time.Now()
	d.updateJoinWindow()
	cfg.Host.Handle(Protocol, p2p.AllowPairing, d.handleStream)
	return d, nil
}

// refuseWaiting refuses every box that is waiting with the ticket, apart from the box except. The
// caller must hold d.mu.
func (d *Inviter) refuseWaiting(id string, except ident.BoxID, code RefusalCode) {
	for box, v := range d.pendingJoinRequests {
		if v.TicketID == id && box != except {
			d.resolveRequest(v, joinDecision{refusal: &RefusalError{code}})
		}
	}
}

// resolveRequest delivers the decision on a pending request. It does nothing if the request is not
// pending. The caller must hold d.mu.
func (d *Inviter) resolveRequest(v *joinRequest, outcome joinDecision) {
	if d.pendingJoinRequests[v.Box] == v {
		delete(d.pendingJoinRequests, v.Box)
		v.decisionCh <- outcome
	}
}

// PendingJoins returns the boxes that are waiting for a decision, longest-waiting first.
func (d *Inviter) PendingJoins() []PendingJoin {
	d.mu.Lock()
	defer d.mu.Unlock()
	var out []PendingJoin
	for _, v := range d.pendingJoinRequests {
		out = append(out, v.PendingJoin)
	}
	slices.SortFunc(out, func(a, b PendingJoin) int {
		if c := a.WaitingSince.Compare(b.WaitingSince); c != 0 {
			return c
		}
		return strings.Compare(string(a.Box), string(b.Box))
	})
	return out
}

// Changed returns a channel that is closed at the next change to a ticket or a waiting box.
func (d *Inviter) Changed() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.changed
}

func (d *Inviter) notifyChanged() {
	d.mu.Lock()
	close(d.changed)
	d.changed = make(chan struct{})
	d.mu.Unlock()
}

// Approve admits a waiting box. After an error other than a *RefusalError, the box keeps waiting
// and Approve may be called again.
func (d *Inviter) Approve(ctx context.Context, box ident.BoxID) error {
	d.mu.Lock()
	v := d.pendingJoinRequests[box]
	if v == nil || v.isBeingApproved {
		d.mu.Unlock()
		return ErrNotPending
	}
	v.isBeingApproved = true
	d.mu.Unlock()
	w, err := d.admit(ctx, v)
	defer d.notifyChanged()
	d.mu.Lock()
	defer d.mu.Unlock()
	v.isBeingApproved = false
	if current := d.pendingJoinRequests[box]; current != nil && current.TicketID == v.TicketID {
		v = current // the joiner reconnected in the meantime
	}
	if r := asRefusal(err); r != nil {
		d.resolveRequest(v, joinDecision{refusal: r})
	}
	if err != nil {
		return err
	}
	d.resolveRequest(v, joinDecision{welcome: w})
	d.refuseWaiting(v.TicketID, box, CodeTicketUsed)
	return nil
}

// admit calls Config.Admit between two writes of the ticket. The first write records which box the
// ticket is for, and the second marks the ticket as used. After a crash between the two writes, the
// ticket is still open. The box is then admitted with it again, which has no further effect.
func (d *Inviter) admit(ctx context.Context, v *joinRequest) (Welcome, error) {
	if err := d.recordTicketUse(v, TicketOpen); err != nil {
		return Welcome{}, err
	}
	w, err := d.cfg.Admit(ctx, v.Application, roster.AddSignature(v.admission, d.cfg.Key))
	if err != nil {
		return w, err
	}
	err = d.recordTicketUse(v, TicketUsed)
	d.updateJoinWindow()
	d.log.Info("box admitted", "box", v.Box.Short(), "ticket", v.TicketID)
	return w, err
}

// recordTicketUse durably binds an open ticket to the requesting box and sets the ticket's state.
func (d *Inviter) recordTicketUse(v *joinRequest, state TicketState) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	s := d.store.tickets[v.TicketID]
	if s.State != TicketOpen || s.JoinerBox == v.Box && state == TicketOpen {
		return nil
	}
	s.JoinerBox, s.State = v.Box, state
	if state != TicketOpen {
		s.EndedAt = now.UnixMilli()
	}
	return d.store.put(s, now)
}

// Reject refuses a waiting box. The ticket stays open, so that the intended box can still use it.
func (d *Inviter) Reject(box ident.BoxID) error {
	d.mu.Lock()
	v := d.pendingJoinRequests[box]
	if v == nil || v.isBeingApproved {
		d.mu.Unlock()
		return ErrNotPending
	}
	d.resolveRequest(v, joinDecision{refusal: &RefusalError{CodeRejected}})
	d.mu.Unlock()
	d.notifyChanged()
	return nil
}
