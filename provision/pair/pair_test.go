package pair

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/p2p"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/provision/testtier/testkit"
)

const echoProtocol = "/test/echo/1"

// testEnv simulates a circle in which every member sees membership changes immediately.
type testEnv struct {
	t           testing.TB
	mu          sync.Mutex
	state       *roster.State
	chain       []roster.Change
	members     []*testMember
	admitCalls  int
	level       atomic.Uint64
	clockOffset atomic.Int64 // offset of all inviters' clocks, in nanoseconds
	admitErr    error        // if not nil, Admit returns this error
	circleInfo  func(login string) CircleInfo
}

// testMember is a box of the circle that runs an Inviter.
type testMember struct {
	*p2ptest.Box
	env      *testEnv
	key      ident.Key
	location *p2ptest.Machine
	dirs     [2]string
	inviter  *Inviter
	log      *bytes.Buffer
}

// newTestCircle creates a circle whose first box is at the given network location.
func newTestCircle(t testing.TB, at *p2ptest.Machine) (*testEnv, *testMember) {
	t.Helper()
	w := &testEnv{t: t}
	key := identtest.Key(1)
	w.mustApply(roster.NewCreateCircleChange(roster.CreateCircleBody{
		CircleName: "Henhouse", Box: key.BoxID(), BoxName: "oak", HouseID: ident.NewHouseID(), HouseName: "Oak Street",
		KeeperID: ident.NewAccountID(), KeeperKey: identtest.Key(101).Public(), Nonce: roster.NewNonce(),
	}, key))
	return w, w.startMember(&testMember{env: w, key: key, location: at})
}

func (e *testEnv) mustApply(c roster.Change) {
	e.t.Helper()
	e.mu.Lock()
	defer e.mu.Unlock()
	state, err := e.state.Apply(c)
	if err != nil {
		e.t.Fatal(err)
	}
	e.state, e.chain = state, append(e.chain, c)
}

func (e *testEnv) currentRoster() *roster.State {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.state
}

// startMember starts or restarts a member's box and its Inviter.
func (e *testEnv) startMember(m *testMember) *testMember {
	e.t.Helper()
	if m.dirs[0] == "" {
		m.dirs = [2]string{e.t.TempDir(), e.t.TempDir()}
		e.members = append(e.members, m)
	}
	m.log = &bytes.Buffer{}
	h, err := p2p.New(m.location.HostConfig(p2p.Config{Key: m.key, AddrBookDir: m.dirs[0]}))
	if err != nil {
		e.t.Fatal(err)
	}
	h.Handle(echoProtocol, p2p.AllowMembers, func(_ context.Context, _ ident.BoxID, s p2p.Stream) { io.Copy(s, s) })
	m.inviter, err = NewInviter(InviterConfig{
		Host: h, Key: m.key, TicketDir: m.dirs[1], Roster: e.currentRoster, AdmitBox: e.admit, CircleInfo: e.circleInfo,
		RequiredFormatLevel: e.level.Load, SendRelease: sendFakeRelease,
		Now:    func() time.Time { return time.Now().Add(time.Duration(e.clockOffset.Load())) },
		Logger: slog.New(slog.NewTextHandler(m.log, nil)),
	})
	if err != nil {
		e.t.Fatal(err)
	}
	m.Box = p2ptest.RunBox(e.t, h)
	e.publishMembers()
	return m
}

// publishMembers sends the member list to all boxes, as a real box does after each membership
// change.
func (e *testEnv) publishMembers() {
	var members []p2p.Member
	for _, b := range e.currentRoster().ActiveBoxes() {
		members = append(members, p2p.Member{Box: b.ID, Name: b.Name})
	}
	for _, m := range e.members {
		if e.currentRoster().IsActive(m.key.BoxID()) && m.Box != nil {
			m.SetMembers(members)
		}
	}
}

func (e *testEnv) admit(_ context.Context, a JoinApplication, c roster.Change) (Welcome, error) {
	e.mu.Lock()
	e.admitCalls++
	err := e.admitErr
	e.mu.Unlock()
	if err != nil {
		return Welcome{}, err
	}
	if a.FormatLevel() < e.level.Load() {
		return Welcome{}, &RefusalError{CodeSoftwareTooOld}
	}
	body, err := c.AdmitBody()
	if err != nil {
		return Welcome{}, err
	}
	if !e.currentRoster().IsActive(body.JoiningBox) {
		e.mustApply(c)
		e.publishMembers()
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return Welcome{RosterChanges: slices.Clone(e.chain), ReplicaID: 7, OpaquePayload: append([]byte("welcome "), a.NewAccountRecord...)}, nil
}

// testJoiner is a box that is not yet in the circle.
type testJoiner struct {
	*p2ptest.Box
	location            *p2ptest.Machine
	key                 ident.Key
	dir                 string
	app                 JoinApplication
	formatLevel         uint64
	installRelease      func(context.Context, p2p.Stream) error
	completeApplication func(context.Context, CircleInfo, JoinApplication) (JoinApplication, ident.Key, error)

	mu       sync.Mutex
	progress []JoinProgress
}

func newTestJoiner(t testing.TB, at *p2ptest.Machine, seed byte, name string) *testJoiner {
	t.Helper()
	j := &testJoiner{key: identtest.Key(seed), location: at, dir: t.TempDir(), app: JoinApplication{
		BoxName: name, HouseName: name + " Lane", KeeperID: ident.NewAccountID(),
		KeeperKey: identtest.Key(100 + seed).Public(), KeeperName: "Ada", NewAccountRecord: []byte("sealed"),
	}}
	j.start(t)
	return j
}

func (j *testJoiner) start(t testing.TB) {
	t.Helper()
	h, err := p2p.New(j.location.HostConfig(p2p.Config{Key: j.key, AddrBookDir: j.dir}))
	if err != nil {
		t.Fatal(err)
	}
	h.Handle(echoProtocol, p2p.AllowMembers, func(_ context.Context, _ ident.BoxID, s p2p.Stream) { io.Copy(s, s) })
	j.Box = p2ptest.RunBox(t, h)
}

type joinResult struct {
	welcome Welcome
	err     error
}

// joinAsync runs Join in the background and returns a channel for the result.
func (j *testJoiner) joinAsync(ctx context.Context, t ticket.Ticket) chan joinResult {
	out := make(chan joinResult, 1)
	host := j.Host
	go func() {
		w, err := Join(ctx, Joiner{Host: host, Key: j.key, Ticket: t, Application: j.app, CompleteApplication: j.completeApplication, FormatLevel: j.formatLevel, InstallRelease: j.installRelease, OnProgress: j.recordProgress})
		out <- joinResult{w, err}
	}()
	return out
}

func (j *testJoiner) recordProgress(p JoinProgress) {
	j.mu.Lock()
	j.progress = append(j.progress, p)
	j.mu.Unlock()
}

func (j *testJoiner) lastProgress() JoinProgress {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.progress) == 0 {
		return JoinProgress{}
	}
	return j.progress[len(j.progress)-1]
}

// applyWelcome configures the joining box's host from the Welcome message that it received on
// admission, as a real box does.
func (j *testJoiner) applyWelcome(t testing.TB, w *testEnv, r joinResult) {
	t.Helper()
	if r.err != nil {
		t.Fatal(r.err)
	}
	state, err := roster.Replay(r.welcome.RosterChanges)
	if err != nil {
		t.Fatal(err)
	}
	var members []p2p.Member
	for _, b := range state.ActiveBoxes() {
		members = append(members, p2p.Member{Box: b.ID, Name: b.Name})
		j.AddAddrHints(b.ID, r.welcome.BoxAddrs[b.ID]...)
	}
	if err := j.SetMembers(members); err != nil {
		t.Fatal(err)
	}
}

func mustIssueTicket(t testing.TB, d *Inviter, opts TicketOptions) ticket.Ticket {
	t.Helper()
	tk, err := d.IssueTicket(opts)
	if err != nil {
		t.Fatal(err)
	}
	tk, err = ticket.Parse(tk.Link()) // round-trip through the link, as when a phone scans it
	if err != nil {
		t.Fatal(err)
	}
	return tk
}

func waitForPendingJoin(t testing.TB, m *testMember) PendingJoin {
	t.Helper()
	testkit.WaitUntil(t, "a box asks to join", time.Minute, 10*time.Millisecond, func() bool { return len(m.inviter.PendingJoins()) > 0 })
	return m.inviter.PendingJoins()[0]
}

// assertEchoWorks waits for a link from a to the box to, and checks that the box echoes a message.
func assertEchoWorks(t testing.TB, a *p2ptest.Box, to ident.BoxID) {
	t.Helper()
	a.WaitFor(t, "a link", 2*time.Minute, func() bool { // the wait also works over real sockets
		return slices.ContainsFunc(a.LinkStatuses(), func(l p2p.LinkStatus) bool { return l.Box == to && l.State != p2p.LinkDown })
	})
	s, err := a.Open(t.Context(), to, echoProtocol)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Reset()
	s.SetDeadline(time.Now().Add(time.Minute))
	io.WriteString(s, "cluck")
	got := make([]byte, 5)
	if _, err := io.ReadFull(s, got); err != nil || string(got) != "cluck" {
		t.Errorf("got %q, %v", got, err)
	}
}

// runOnSimulatedNet runs fn in a synctest bubble with a simulated internet.
func runOnSimulatedNet(t *testing.T, fn func(t *testing.T, n *p2ptest.Network)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { fn(t, p2ptest.New(p2ptest.Config{OneWayLatency: 20 * time.Millisecond})) })
}

func TestJoin_SucceedsAfterApproval(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		j := newTestJoiner(t, n.AddRouter(p2ptest.PortRestricted).AddMachine(), 2, "Mill")
		tk := mustIssueTicket(t, m.inviter, TicketOptions{})
		done := j.joinAsync(t.Context(), tk)
		p := waitForPendingJoin(t, m)
		if p.Box != j.Self() || p.TicketID != tk.ID() || p.Application.BoxName != "Mill" || string(p.Application.NewAccountRecord) != "sealed" {
			t.Errorf("pending %+v", p)
		}
		time.Sleep(time.Second)
		if got := j.lastProgress(); got.JoinStage != StageAwaitingApproval || !slices.Equal(got.VerificationWords, p.VerificationWords) || len(p.VerificationWords) != 4 ||
			got.CircleName != "Henhouse" || got.InviterBoxName != "oak" {
			t.Errorf("the joiner shows %+v, the inviter %v", got, p.VerificationWords)
		}
		if w.currentRoster().IsActive(j.Self()) {
			t.Error("in before a person said yes")
		}
		time.Sleep(9 * time.Minute) // a user may be slow to approve
		if err := m.inviter.Approve(t.Context(), p.Box); err != nil {
			t.Fatal(err)
		}
		r := <-done
		j.applyWelcome(t, w, r)
		if r.welcome.ReplicaID != 7 || string(r.welcome.OpaquePayload) != "welcome sealed" || r.welcome.CircleName != "Henhouse" ||
			len(r.welcome.BoxAddrs[m.Self()]) == 0 {
			t.Errorf("welcome %+v", r.welcome)
		}
		assertEchoWorks(t, j.Box, m.Self())
		assertEchoWorks(t, m.Box, j.Self())
		if tickets := m.inviter.Tickets(); len(tickets) != 1 || tickets[0].State != TicketUsed || tickets[0].JoinerBox != j.Self() {
			t.Errorf("tickets %+v", tickets)
		}
	})
}

// TestJoin_ThroughRelay checks pairing between two homes behind typical NATs. A third box with a
// public address relays the pairing, and the two homes then establish a direct link.
func TestJoin_ThroughRelay(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, public := newTestCircle(t, n.AddMachine())
		home := &testMember{env: w, key: identtest.Key(3), location: n.AddRouter(p2ptest.PortRestricted).AddMachine()}
		w.mustApply(roster.NewAdmitChange(roster.AdmitBody{
			Circle: w.currentRoster().Circle(), InviterBox: public.key.BoxID(), JoiningBox: home.key.BoxID(), BoxName: "elm",
			House: ident.NewHouseID(), HouseName: "Elm Row", KeeperID: ident.NewAccountID(), KeeperKey: identtest.Key(103).Public(),
		}, public.key, home.key))
		w.startMember(home)
		home.AddAddrHints(public.Self(), public.Addrs()...)
		assertEchoWorks(t, home.Box, public.Self())
		time.Sleep(10 * time.Second)

		tk := mustIssueTicket(t, home.inviter, TicketOptions{})
		if tk.Relay == nil || tk.Relay.Box != public.Self() {
			t.Fatalf("ticket %+v without the relay", tk)
		}
		j := newTestJoiner(t, n.AddRouter(p2ptest.PortRestricted).AddMachine(), 2, "Mill")
		done := j.joinAsync(t.Context(), tk)
		p := waitForPendingJoin(t, home)
		if err := home.inviter.Approve(t.Context(), p.Box); err != nil {
			t.Fatal(err)
		}
		j.applyWelcome(t, w, <-done)
		assertEchoWorks(t, j.Box, home.Self())
		assertEchoWorks(t, j.Box, public.Self())
		assertEchoWorks(t, home.Box, j.Self())
		j.WaitFor(t, "a direct link", 30*time.Second, func() bool { return j.LinkStateTo(home.Box) == p2p.LinkDirect })
		time.Sleep(ScreenTicketTTL + time.Minute) // the period in which non-members may connect has ended, but links between members stay up
		assertEchoWorks(t, home.Box, j.Self())
	})
}

func TestJoin_SurvivesRestartOfEitherSide(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		j := newTestJoiner(t, n.AddRouter(p2ptest.PortRestricted).AddMachine(), 2, "Mill")
		tk := mustIssueTicket(t, m.inviter, TicketOptions{TTL: GiftTicketTTL})
		done := j.joinAsync(t.Context(), tk)
		words := waitForPendingJoin(t, m).VerificationWords

		m.Stop()
		time.Sleep(time.Hour)
		w.startMember(m)
		if again := waitForPendingJoin(t, m); !slices.Equal(again.VerificationWords, words) {
			t.Errorf("other words after a restart: %v, were %v", again.VerificationWords, words)
		}

		j.Stop()
		m.WaitFor(t, "the joiner forgotten", time.Minute, func() bool { return len(m.inviter.PendingJoins()) == 0 })
		<-time.After(time.Second)
		select {
		case r := <-done:
			t.Fatalf("gave up: %v", r.err)
		default:
		}
		j.start(t)
		ctx, cancel := context.WithCancel(t.Context())
		done = j.joinAsync(ctx, tk)
		p := waitForPendingJoin(t, m)

		// The joiner loses power at the moment of approval.
		j.Stop()
		cancel()
		<-done
		if err := m.inviter.Approve(t.Context(), p.Box); err != nil && !errors.Is(err, ErrNoPendingJoin) {
			t.Fatal(err)
		}
		j.start(t)
		done = j.joinAsync(t.Context(), tk)
		time.Sleep(30 * time.Second)
		for _, p := range m.inviter.PendingJoins() {
			m.inviter.Approve(t.Context(), p.Box)
		}
		j.applyWelcome(t, w, <-done)
		assertEchoWorks(t, j.Box, m.Self())
	})
}

// TestJoin_ResendsLostWelcome checks that an admitted box that never received the final Welcome
// message gets it when it presents the same invitation (ticket) again, without a second approval.
func TestJoin_ResendsLostWelcome(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		router := n.AddRouter(p2ptest.PortRestricted)
		j := newTestJoiner(t, router.AddMachine(), 2, "Mill")
		tk := mustIssueTicket(t, m.inviter, TicketOptions{})
		ctx, cancel := context.WithCancel(t.Context())
		done := j.joinAsync(ctx, tk)
		p := waitForPendingJoin(t, m)
		router.SetUnplugged(true)
		if err := m.inviter.Approve(t.Context(), p.Box); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		cancel()
		<-done
		router.SetUnplugged(false)
		time.Sleep(time.Hour) // the ticket is expired and used, and the box is a member
		j.applyWelcome(t, w, <-j.joinAsync(t.Context(), tk))
		if w.admitCalls != 2 || w.currentRoster().ChangeCount() != 2 {
			t.Errorf("%d calls, %d changes; want 2 and 2", w.admitCalls, w.currentRoster().ChangeCount())
		}
		assertEchoWorks(t, j.Box, m.Self())
	})
}

func TestJoin_AutoApproveSkipsApproval(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		j := newTestJoiner(t, n.AddMachine(), 2, "Mill")
		j.applyWelcome(t, w, <-j.joinAsync(t.Context(), mustIssueTicket(t, m.inviter, TicketOptions{TTL: GiftTicketTTL, AutoApprove: true})))
		assertEchoWorks(t, j.Box, m.Self())
	})
}

// TestApprove_CanBeRetriedAfterError checks that the joining box keeps waiting if its admission
// fails, as it does when the Raft group that holds the circle's shared state is partitioned.
func TestApprove_CanBeRetriedAfterError(t *testing.T) {
	runOnSimulatedNet(t, func(t *testing.T, n *p2ptest.Network) {
		w, m := newTestCircle(t, n.AddMachine())
		j := newTestJoiner(t, n.AddMachine(), 2, "Mill")
		done := j.joinAsync(t.Context(), mustIssueTicket(t, m.inviter, TicketOptions{}))
		p := waitForPendingJoin(t, m)
		w.admitErr = errors.New("needs one more house")
		if err := m.inviter.Approve(t.Context(), p.Box); !errors.Is(err, w.admitErr) {
			t.Errorf("got %v", err)
		}
		if len(m.inviter.PendingJoins()) != 1 || m.inviter.Tickets()[0].State != TicketOpen {
			t.Error("the joiner or the ticket is gone")
		}
		w.admitErr = nil
		if err := m.inviter.Approve(t.Context(), p.Box); err != nil {
			t.Fatal(err)
		}
		j.applyWelcome(t, w, <-done)
	})
}

// TestJoin_OverLoopbackSockets pairs three boxes on one machine over real TCP and UDP sockets.
func TestJoin_OverLoopbackSockets(t *testing.T) {
	loopback := netip.MustParseAddr("127.0.0.1")
	hosts := make([]*p2p.Host, 3)
	for i := range hosts {
		h, err := p2p.New(p2p.Config{Key: identtest.Key(byte(i + 1)), ListenIP: loopback, AddrBookDir: t.TempDir()})
		if err != nil {
			t.Fatal(err)
		}
		hosts[i] = h
	}
	w := &testEnv{t: t}
	w.mustApply(roster.NewCreateCircleChange(roster.CreateCircleBody{
		CircleName: "Henhouse", Box: hosts[0].Self(), BoxName: "oak", HouseID: ident.NewHouseID(), HouseName: "Oak Street",
		KeeperID: ident.NewAccountID(), KeeperKey: identtest.Key(101).Public(), Nonce: roster.NewNonce(),
	}, identtest.Key(1)))
	inviter, err := NewInviter(InviterConfig{Host: hosts[0], Key: identtest.Key(1), Roster: w.currentRoster, AdmitBox: w.admit})
	if err != nil {
		t.Fatal(err)
	}
	first := p2ptest.RunBox(t, hosts[0])
	w.members = []*testMember{{Box: first, key: identtest.Key(1)}}
	boxes := []*p2ptest.Box{first}
	for i, h := range hosts[1:] {
		h.Handle(echoProtocol, p2p.AllowMembers, func(_ context.Context, _ ident.BoxID, s p2p.Stream) { io.Copy(s, s) })
		j := &testJoiner{Box: p2ptest.RunBox(t, h), key: identtest.Key(byte(i + 2)), app: JoinApplication{
			BoxName: fmt.Sprint("box", i), HouseName: fmt.Sprint("house", i), KeeperID: ident.NewAccountID(), KeeperKey: identtest.Key(byte(102 + i)).Public(), NewAccountRecord: []byte("new"),
		}}
		j.applyWelcome(t, w, <-j.joinAsync(t.Context(), mustIssueTicket(t, inviter, TicketOptions{AutoApprove: true})))
		w.members = append(w.members, &testMember{Box: j.Box, key: j.key})
		w.publishMembers()
		boxes = append(boxes, j.Box)
	}
	assertEchoWorks(t, boxes[0], boxes[1].Self())
	assertEchoWorks(t, boxes[1], boxes[2].Self()) // these two found each other through the first box
	assertEchoWorks(t, boxes[0], boxes[2].Self())
}
