// Package drill runs fire drills. The boxes of one house simulate an outage for a minute, and the
// other boxes verify that users can still log in, read and write. The keeper who started the drill
// signs the resulting report.
//
// A box simulates an outage only on an order that a keeper of its circle has signed for its house,
// and only if its own keeper has not opted out of drills. The box ends the outage by itself and
// does not have to reach any other box for that. The end time is held only in memory, so a restart
// ends the outage too.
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
	"redhen/appliance/i18n"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Errors that prevent a drill (a simulated outage of one house) from starting.
var (
	ErrOnlyOneHouse   = i18n.Conflict("one-house", "refusal.one-house")
	ErrOwnHouse       = i18n.Conflict("own-house", "refusal.own-house")
	ErrHouseNotFound  = i18n.Conflict("no-house", "refusal.no-house")
	ErrCircleDegraded = i18n.Conflict("not-whole", "refusal.not-whole")
	ErrAlreadyRunning = i18n.Conflict("drill-runs", "refusal.drill-runs")
)

// RefusedError means that a box of the target house did not agree to simulate an outage.
type RefusedError struct {
	BoxName string
	Reason  refusalReason
}

// Error returns a message that names the box.
func (e *RefusedError) Error() string {
	return fmt.Sprintf("%s did not go offline: %s", e.BoxName, e.Reason)
}

// Network is the part of the box's network host that a drill uses. [*p2p.Host] implements it.
type Network interface {
	Handle(drillProtocol string, who p2papi.ProtocolAccess, fn func(ctx context.Context, from ident.BoxID, s p2papi.Stream))
	Open(ctx context.Context, to ident.BoxID, drillProtocol string) (p2papi.Stream, error)
	SimulateOutage(d time.Duration)
}

// RaftNode is the part of the box's Raft node that a drill uses. [*raftnode.Node] implements it.
type RaftNode interface {
	ViewCircleState(fn func(circlestate.View) error) error
	ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error)
	Status(ctx context.Context) (raftnode.Status, error)
}

var _ RaftNode = (*raftnode.Node)(nil)

// Config holds the dependencies of a [Runner]. All fields except Now are required.
type Config struct {
	LocalBoxID    ident.BoxID
	ReportDir     string // directory in which the last report is stored
	Network       Network
	RaftNode      RaftNode
	Authenticator *account.Authenticator
	// OpenSpace returns an account's view of the space with the given name.
	OpenSpace      func(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
	StatusReporter interface {
		Report(ctx context.Context) (status.Report, error)
	}
	Logger *slog.Logger
	Now    func() time.Time // nil means time.Now
}

// Runner starts drills, in which one house simulates an outage while the others verify that they
// still work. It also takes part in the drills that other boxes start. It is safe for concurrent
// use.
type Runner struct {
	cfg   Config
	runMu sync.Mutex // held while a drill (simulated outage) started on this box runs

	mu                  sync.Mutex // guards lastOutageStartedAt and the stored report
	lastOutageStartedAt time.Time  // when this box last began to simulate an outage
}

// New returns a Runner and registers its handler for requests from other boxes.
func New(cfg Config) *Runner {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	d := &Runner{cfg: cfg}
	cfg.Network.Handle(drillProtocol, p2papi.AllowMembers, d.serve)
	return d
}

// drillProtocol is the libp2p protocol with which boxes coordinate a drill, a simulated outage of
// one house.
const drillProtocol = "/redhen/drill/1"

// The kinds of requests. The numbers are part of the wire format and must never be reused.
const (
	kindCheckOutageOrder = 1 // asks whether the box would simulate an outage
	kindStartOutage      = 2 // starts the simulated outage
	kindProbe            = 3 // verifies that users can log in, read and write
	kindStoreReport      = 4 // asks the box to store the final report of the outage test
)

// drillRequest is what the box that started a drill (a simulated outage of one house) sends to the
// other boxes.
type drillRequest struct {
	Kind             int         `cbor:"1,keyasint"`
	OutageOrder      OutageOrder `cbor:"2,keyasint"`
	SessionToken     string      `cbor:"3,keyasint,omitempty"` // for kindProbe: session token of a user who logged in at the requesting box
	ProbeFilePath    string      `cbor:"4,keyasint,omitempty"` // for kindProbe: a file that the test user wrote before the simulated outage
	ProbeFileContent string      `cbor:"5,keyasint,omitempty"` // for kindProbe: the expected content of the file at ProbeFilePath
	EncodedReport    []byte      `cbor:"6,keyasint,omitempty"` // the encoded report to store
}

// refusalReason says why a box rejects a request. The values are part of the wire format and must
// not change.
type refusalReason string

const (
	refusedByKeeper     refusalReason = "keeper" // the box's keeper has opted out of simulated outages
	refusedInvalidOrder refusalReason = "order"  // the signed request to simulate an outage is not valid for this box
	refusedTooSoon      refusalReason = "again"  // the box has just simulated an outage
	refusedNoResponse   refusalReason = "silent" // set by the requester when the box does not respond; never sent
)

type drillResponse struct {
	RefusalReason refusalReason `cbor:"1,keyasint,omitempty"`
	ProbeResult   ProbeResult   `cbor:"2,keyasint"`
}

const (
	maxMessageSize  = 128 << 10
	requestTimeout  = 10 * time.Second
	probeTimeout    = 40 * time.Second
	disconnectDelay = 300 * time.Millisecond // time to send the response before the simulated outage closes all connections
)

func (runner *Runner) serve(ctx context.Context, from ident.BoxID, s p2papi.Stream) {
	s.SetDeadline(time.Now().Add(probeTimeout + requestTimeout)) // if this fails, the read below fails too
	var q drillRequest
	if err := wire.Read(s, maxMessageSize, &q); err != nil {
		runner.cfg.Logger.Warn("cannot read drill request", "box", from.Short(), "err", err)
		return
	}
	a := runner.handleRequest(ctx, from, q)
	if err := wire.Write(s, a); err != nil {
		runner.cfg.Logger.Debug("cannot send drill response", "err", err)
	}
	s.CloseWrite()
}

func (runner *Runner) handleRequest(ctx context.Context, from ident.BoxID, q drillRequest) (a drillResponse) {
	switch q.Kind {
	case kindCheckOutageOrder, kindStartOutage:
		a.RefusalReason = runner.checkOutageOrder(q.OutageOrder)
		if a.RefusalReason == "" && q.Kind == kindStartOutage {
			runner.startOutage(from)
		}
	case kindProbe:
		ctx, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		a.ProbeResult = runner.probe(ctx, q)
	case kindStoreReport:
		if err := runner.storeReport(q.EncodedReport); err != nil {
			runner.cfg.Logger.Warn("cannot store drill report", "box", from.Short(), "err", err)
			a.RefusalReason = refusedInvalidOrder
		}
	default:
		a.RefusalReason = refusedInvalidOrder
	}
	return a
}

// checkOutageOrder returns the reason why this box rejects an order to simulate an outage, or "" if it
// accepts the order.
func (runner *Runner) checkOutageOrder(o OutageOrder) refusalReason {
	var orderErr error
	var settings circlestate.BoxSettings
	err := runner.readState(func(v circlestate.View, r *roster.State) error {
		orderErr, settings = o.check(r, runner.cfg.LocalBoxID, runner.cfg.Now()), v.BoxSettings(runner.cfg.LocalBoxID)
		return nil
	})
	runner.mu.Lock()
	tooSoon := !runner.lastOutageStartedAt.IsZero() && time.Since(runner.lastOutageStartedAt) < OutageDuration+outageCooldownPeriod
	runner.mu.Unlock()
	switch {
	case err != nil || orderErr != nil:
		runner.cfg.Logger.Warn("rejected drill order", "err", errors.Join(err, orderErr))
		return refusedInvalidOrder
	case settings.NoFireDrills:
		return refusedByKeeper
	case tooSoon:
		return refusedTooSoon
	}
	return ""
}

// startOutage begins a simulated outage at the request of the box by. It disconnects this box after
// a short delay, so that the response to the request can still be sent.
func (runner *Runner) startOutage(by ident.BoxID) {
	runner.mu.Lock()
	runner.lastOutageStartedAt = time.Now()
	runner.mu.Unlock()
	runner.cfg.Logger.Info("drill started, simulating an outage", "by", by.Short(), "for", OutageDuration)
	time.AfterFunc(disconnectDelay, func() { runner.cfg.Network.SimulateOutage(OutageDuration) })
}

func (runner *Runner) readState(fn func(circlestate.View, *roster.State) error) error {
	return runner.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
		if v.Roster() == nil {
			return raftnode.ErrNoCircle
		}
		return fn(v, v.Roster())
	})
}

func (runner *Runner) reportPath() string {
	return filepath.Join(runner.cfg.ReportDir, statedir.FireDrillReportFile)
}

// storeReport stores b, the encoded report of a drill (a simulated outage), if a keeper of this
// circle has signed it. It does nothing if a later report is stored already.
func (runner *Runner) storeReport(b []byte) error {
	r, err := DecodeReport(b)
	if err != nil {
		return err
	}
	err = runner.readState(func(_ circlestate.View, ro *roster.State) error {
		if r.OutageOrder.CircleID != ro.Circle() || !isKeeperKey(ro, r.OutageOrder.KeeperPublicKey) {
			return errUnauthorizedOrder
		}
		return nil
	})
	if err != nil {
		return err
	}
	runner.mu.Lock()
	defer runner.mu.Unlock()
	if last, ok := runner.loadReportLocked(); ok && last.EndedAt > r.EndedAt {
		return nil
	}
	return atomicfile.WriteWithBackup(runner.reportPath(), b)
}

// LastReport returns the report of the most recent drill, or false if there is none.
func (runner *Runner) LastReport() (Report, bool) {
	runner.mu.Lock()
	defer runner.mu.Unlock()
	return runner.loadReportLocked()
}

func (runner *Runner) loadReportLocked() (Report, bool) {
	b, err := atomicfile.ReadWithBackup(runner.reportPath(), maxReportSize)
	if err != nil {
		return Report{}, false
	}
	r, err := DecodeReport(b)
	return r, err == nil
}

// SetOutageConsent sets whether this box agrees to simulate an outage when a keeper runs a drill to test
// the circle.
func (runner *Runner) SetOutageConsent(ctx context.Context, consents bool) error {
	var settings circlestate.BoxSettings
	err := runner.readState(func(v circlestate.View, _ *roster.State) error {
		settings = v.BoxSettings(runner.cfg.LocalBoxID)
		return nil
	})
	if err != nil {
		return err
	}
	settings.NoFireDrills = !consents
	out, err := runner.cfg.RaftNode.ProposeCommand(ctx, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: settings}})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("set consent: %s", out.Code)
	}
	return err
}
