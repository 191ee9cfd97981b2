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
	// ScreenTicketTTL is how long a ticket lives that is shown on a screen.
	ScreenTicketTTL = 10 * time.Minute
	// GiftTicketTTL is how long a ticket lives that travels on a card.
	GiftTicketTTL = 30 * 24 * time.Hour

	messageTimeout       = 20 * time.Second // for each message but the decision
	maxConcurrentJoiners = 16               // joiners at once
)

var (
	// ErrNoCircle says that this box is in no circle, so nobody can join it here.
	ErrNoCircle = errors.New("box is in no circle")
	// ErrNotPending says that nobody of that name waits.
	ErrNotPending = errors.New("no such box is waiting")
	// ErrNoTicket says that there is no such open ticket.
	ErrNoTicket = errors.New("no such open ticket")
)

// Config says what a Desk works with. Host, Key, Circle and Admit are needed.
type Config struct {
	Host *p2p.Host
	Key  ident.Key // of this box: it signs admissions
	Dir  string    // where tickets are kept; "" = in memory only

	// Roster returns the present roster, nil when the box is in no circle.
	Roster func() *roster.State

	// Admit lets a box in: the change bears both signatures. It is called again for
	// a box that has not received its welcome, with a new change; it then only
	// makes the welcome again. A *Refusal is passed on to the joiner, any other
	// error is returned by Approve, and the joiner goes on waiting.
	Admit func(context.Context, Application, roster.Change) (Welcome, error)

	// CircleInfo says how the circle looks to who brings a box under the login name, which
	// may be any text; nil = joiners are told nothing, and only new keepers join.
	CircleInfo func(login string) CircleInfo

	// RequiredLevel returns the level of formats that a joiner must read; nil = 1.
	RequiredLevel func() uint64
	// SendRelease hands the release of this box to Joiner.InstallRelease; nil = it has none.
	SendRelease func(p2p.Stream) error

	Now    func() time.Time // by which tickets end; nil = time.Now
	Logger *slog.Logger     // nil = none
}

// PendingJoin is a box that waits for a person's yes.
type PendingJoin struct {
	Box               ident.BoxID
	TicketID          string // its ID
	Application       Application
	VerificationWords []VerificationWord // the joiner shows the same
	WaitingSince      time.Time
	ExistingKeeper    bool // the keeper's account is one of the circle, and its password was right
	ExistingHouse     bool // it stands in a house that has a box already
}

// Inviter makes tickets and lets in the boxes that come with them.
type Inviter struct {
	cfg Config
	log *slog.Logger

	mu             sync.Mutex
	store          *ticketStore
	lastWallTime   time.Time // at the last look
	lastClockCheck time.Time // when that was, for the time that has run since
	pending        map[ident.BoxID]*joinRequest
	outdatedBoxes  map[string]*OutdatedBox // by ticket
	activeStreams  int
	changed        chan struct{}
}

// joinRequest is a joiner that has proved to know the secret.
type joinRequest struct {
	PendingJoin
	admission  roster.Change     // signed by the joiner
	decisionCh chan joinDecision // capacity 1
	approving  bool              // an approval is under way; guarded by Desk.mu
}

// joinDecision is what a visit ends with: a welcome or a refusal.
type joinDecision struct {
	welcome Welcome
	refusal *RefusalError
}

// NewInviter makes a Desk and has the host serve it.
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
	b := openTicketStore(cfg.Dir, cfg.Logger)
	d := &Inviter{cfg: cfg, log: cfg.Logger, store: b, pending: map[ident.BoxID]*joinRequest{}, outdatedBoxes: map[string]*OutdatedBox{}, changed: make(chan struct{})}
	d.lastWallTime, d.lastClockCheck = cfg.Now(), time.Now()
	d.updateJoinWindow()
	cfg.Host.Handle(Protocol, p2p.AllowPairing, d.handleStream)
	return d, nil
}

// refuseWaiting refuses all who wait with the ticket, but one. Callers hold d.mu.
func (d *Inviter) refuseWaiting(id string, except ident.BoxID, code RefusalCode) {
	for box, v := range d.pending {
		if v.TicketID == id && box != except {
			d.resolveRequest(v, joinDecision{refusal: &RefusalError{code}})
		}
	}
}

// resolveRequest ends a visit, once. Callers hold d.mu.
func (d *Inviter) resolveRequest(v *joinRequest, outcome joinDecision) {
	if d.pending[v.Box] == v {
		delete(d.pending, v.Box)
		v.decisionCh <- outcome
	}
}

// PendingJoins returns who waits for a decision, the longest first.
func (d *Inviter) PendingJoins() []PendingJoin {
	d.mu.Lock()
	defer d.mu.Unlock()
	var out []PendingJoin
	for _, v := range d.pending {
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

// Changed is closed when a ticket or a waiting box has changed.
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

// Approve lets a waiting box in. On an error that is no *Refusal the box goes on
// waiting, and Approve may be called again.
func (d *Inviter) Approve(ctx context.Context, box ident.BoxID) error {
	d.mu.Lock()
	v := d.pending[box]
	if v == nil || v.approving {
		d.mu.Unlock()
		return ErrNotPending
	}
	v.approving = true
	d.mu.Unlock()
	w, err := d.admit(ctx, v)
	defer d.notifyChanged()
	d.mu.Lock()
	defer d.mu.Unlock()
	v.approving = false
	if current := d.pending[box]; current != nil && current.TicketID == v.TicketID {
		v = current // it came anew meanwhile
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

// admit calls Config.Admit between two notes about the ticket: for whom it is, and
// that it is used. After a crash between the two the ticket is open still, and the
// box is admitted again with it, which changes nothing.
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

// recordTicketUse keeps on disk that an open ticket is for the visitor, and in which state.
func (d *Inviter) recordTicketUse(v *joinRequest, state TicketState) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.now()
	s := d.store.tickets[v.TicketID]
	if s.State != TicketOpen || s.Box == v.Box && state == TicketOpen {
		return nil
	}
	s.Box, s.State = v.Box, state
	if state != TicketOpen {
		s.EndedAt = now.UnixMilli()
	}
	return d.store.put(s, now)
}

// Reject refuses a waiting box. Its ticket stays open, for the right one.
func (d *Inviter) Reject(box ident.BoxID) error {
	d.mu.Lock()
	v := d.pending[box]
	if v == nil || v.approving {
		d.mu.Unlock()
		return ErrNotPending
	}
	d.resolveRequest(v, joinDecision{refusal: &RefusalError{CodeRejected}})
	d.mu.Unlock()
	d.notifyChanged()
	return nil
}
