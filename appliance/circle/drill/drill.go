// Package drill plays a fire: the boxes of one house play dead for a minute, and the
// others show that people log in, read and write as before. What came of it is
// signed by the keeper who began it.
//
// A box plays dead only by the word of a keeper of its circle, signed for its house,
// and only when its own keeper does not refuse drills. It ends that by itself: the
// time is in its memory alone, so a restart ends it too, and nobody has to be
// reached for it.
package drill

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/files/space"
	"redhen/appliance/health/status"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Why there is no drill.
var (
	ErrOneHouse       = errors.New("the circle has one house only")
	ErrOwnHouse       = errors.New("a house does not order its own boxes to play dead")
	ErrNoHouse        = errors.New("no house of that name")
	ErrCircleDegraded = errors.New("the circle is not whole")
	ErrAlreadyRunning = errors.New("a drill is under way")
)

// RefusedError says that a box of the house does not play dead.
type RefusedError struct {
	Box    string
	Reason refusalReason
}

// Error names the box.
func (e *RefusedError) Error() string {
	return fmt.Sprintf("%s does not play dead: %s", e.Box, e.Reason)
}

// Network is how the boxes reach each other; *p2p.Host is one.
type Network interface {
	Handle(drillProtocol string, who p2p.Access, fn func(ctx context.Context, from ident.BoxID, s p2p.Stream))
	Open(ctx context.Context, to ident.BoxID, drillProtocol string) (p2p.Stream, error)
	SimulateOutage(d time.Duration)
}

var _ Network = (*p2p.Host)(nil)

// Node is what a drill asks the box's node; *raftnode.Node is one.
type Node interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	Status(ctx context.Context) (raftnode.Status, error)
}

var _ Node = (*raftnode.Node)(nil)

// Config is what Drills stand on; all fields but Now are needed.
type Config struct {
	Box      ident.BoxID
	Dir      string // where the last report is kept
	Network  Network
	Node     Node
	Accounts *account.Authenticator
	// OpenSpace returns an account's view of its space of a name.
	OpenSpace func(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
	Status    interface {
		Report(ctx context.Context) (status.Report, error)
	}
	Logger *slog.Logger
	Now    func() time.Time // nil: time.Now
}

// Runner answers orders, and gives them. It is safe for concurrent use.
type Runner struct {
	cfg   Config
	runMu sync.Mutex // one drill of this box at a time

	mu         sync.Mutex
	lastOutage time.Time // when this box played dead last
}

// New registers what this box answers.
func New(cfg Config) *Runner {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	d := &Runner{cfg: cfg}
	cfg.Network.Handle(drillProtocol, p2p.AllowMembers, d.serve)
	return d
}

// drillProtocol is the one by which boxes speak of drills.
const drillProtocol = "/redhen/drill/1"

// The kinds of questions. The numbers are sent: never reused.
const (
	kindCheckOrder  = 1 // would you play dead?
	kindStartOutage = 2 // play dead now
	kindProbe       = 3 // show that people carry on
	kindStoreReport = 4 // keep the report
)

type drillRequest struct {
	Kind   int    `cbor:"1,keyasint"`
	Order  Order  `cbor:"2,keyasint"`
	Token  string `cbor:"3,keyasint,omitempty"` // prove: of somebody who logged in at the asking box
	Path   string `cbor:"4,keyasint,omitempty"` // prove: of what that person wrote before
	Text   string `cbor:"5,keyasint,omitempty"` // prove: what it says
	Report []byte `cbor:"6,keyasint,omitempty"` // keep
}

// refusalReason says why a box does not do what is asked. The texts are sent and never change.
type refusalReason string

const (
	refusedByKeeper     refusalReason = "keeper" // its keeper refuses drills
	refusedInvalidOrder refusalReason = "order"  // the order does not hold here
	refusedTooSoon      refusalReason = "again"  // it played dead just now
	refusedNoResponse   refusalReason = "silent" // it did not answer; never sent
)

type drillResponse struct {
	Refused     refusalReason `cbor:"1,keyasint,omitempty"`
	ProbeResult ProbeResult   `cbor:"2,keyasint"`
}

const (
	maxMessageSize  = 128 << 10
	requestTimeout  = 10 * time.Second
	probeTimeout    = 40 * time.Second
	disconnectDelay = 300 * time.Millisecond // for the answer to leave before the links go
)

func (d *Runner) serve(ctx context.Context, from ident.BoxID, s p2p.Stream) {
	s.SetDeadline(time.Now().Add(probeTimeout + requestTimeout)) // an error shows at the first read
	var q drillRequest
	if err := wire.Read(s, maxMessageSize, &q); err != nil {
		d.cfg.Logger.Warn("drill: question refused", "box", from.Short(), "err", err)
		return
	}
	a := d.handleRequest(ctx, from, q)
	if err := wire.Write(s, a); err != nil {
		d.cfg.Logger.Debug("drill: answer", "err", err)
	}
	s.CloseWrite()
}

func (d *Runner) handleRequest(ctx context.Context, from ident.BoxID, q drillRequest) (a drillResponse) {
	switch q.Kind {
	case kindCheckOrder, kindStartOutage:
		a.Refused = d.checkOrder(q.Order)
		if a.Refused == "" && q.Kind == kindStartOutage {
			d.startOutage(from)
		}
	case kindProbe:
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		a.ProbeResult = d.probe(ctx, q)
	case kindStoreReport:
		if err := d.storeReport(q.Report); err != nil {
			d.cfg.Logger.Warn("drill: report", "box", from.Short(), "err", err)
			a.Refused = refusedInvalidOrder
		}
	default:
		a.Refused = refusedInvalidOrder
	}
	return a
}

// checkOrder says why this box does not obey an order, "" when it does.
func (d *Runner) checkOrder(o Order) refusalReason {
	var orderErr error
	var settings circlestate.BoxSettings
	err := d.readState(func(v circlestate.View, r *roster.State) error {
		orderErr, settings = o.check(r, d.cfg.Box, d.cfg.Now()), v.BoxSettings(d.cfg.Box)
		return nil
	})
	d.mu.Lock()
	tooSoon := !d.lastOutage.IsZero() && time.Since(d.lastOutage) < OutageDuration+cooldownPeriod
	d.mu.Unlock()
	switch {
	case err != nil || orderErr != nil:
		d.cfg.Logger.Warn("drill: order refused", "err", errors.Join(err, orderErr))
		return refusedInvalidOrder
	case settings.NoDrills:
		return refusedByKeeper
	case tooSoon:
		return refusedTooSoon
	}
	return ""
}

// startOutage has the links go once the answer has left.
func (d *Runner) startOutage(by ident.BoxID) {
	d.mu.Lock()
	d.lastOutage = time.Now()
	d.mu.Unlock()
	d.cfg.Logger.Info("fire drill: plays dead", "by", by.Short(), "for", OutageDuration)
	time.AfterFunc(disconnectDelay, func() { d.cfg.Network.SimulateOutage(OutageDuration) })
}

func (d *Runner) readState(fn func(circlestate.View, *roster.State) error) error {
	return d.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		if v.Roster() == nil {
			return raftnode.ErrNoCircle
		}
		return fn(v, v.Roster())
	})
}

func (d *Runner) reportPath() string { return filepath.Join(d.cfg.Dir, statedir.DrillReportFile) }

// storeReport keeps a report that a keeper of this circle signed, unless it has a later one.
func (d *Runner) storeReport(b []byte) error {
	r, err := DecodeReport(b)
	if err != nil {
		return err
	}
	err = d.readState(func(_ circlestate.View, ro *roster.State) error {
		if r.Order.Circle != ro.Circle() || !isKeeperKey(ro, r.Order.KeeperKey) {
			return errUnauthorizedOrder
		}
		return nil
	})
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if last, ok := d.loadReportLocked(); ok && last.EndedAt > r.EndedAt {
		return nil
	}
	return atomicfile.WriteWithBackup(d.reportPath(), b)
}

// LastReport returns the report of the last drill, if there was one.
func (d *Runner) LastReport() (Report, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.loadReportLocked()
}

func (d *Runner) loadReportLocked() (Report, bool) {
	b, err := atomicfile.ReadWithBackup(d.reportPath(), maxReportSize)
	if err != nil {
		return Report{}, false
	}
	r, err := DecodeReport(b)
	return r, err == nil
}

// SetConsent has this box take part in drills, or not.
func (d *Runner) SetConsent(ctx context.Context, consents bool) error {
	var settings circlestate.BoxSettings
	err := d.readState(func(v circlestate.View, _ *roster.State) error {
		settings = v.BoxSettings(d.cfg.Box)
		return nil
	})
	if err != nil {
		return err
	}
	settings.NoDrills = !consents
	out, err := d.cfg.Node.ProposeCommand(ctx, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: settings}})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("set consent: %s", out.Code)
	}
	return err
}
