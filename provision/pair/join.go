package pair

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
	"redhen/provision/ticket"
	"redhen/provision/wire"
)

const (
	dialTimeout   = 20 * time.Second
	maxRetryDelay = 15 * time.Second
)

// Joiner is a box that wants to join with a ticket.
type Joiner struct {
	Host          *p2p.Host
	Key           ident.Key // of this box
	Ticket        ticket.Ticket
	ExtraRoutes   []Route // further ways to the inviter, for a ticket that is old
	Application   Application
	CurrentCircle ident.CircleID // the circle this box is in, which must be none

	// CompleteApplication completes the application with what the circle told about the keeper named
	// in it. For an account of the circle it leaves Account empty and returns the
	// keeper's key, else no key. It may be called again after a broken connection. Its
	// error is what Join returns. nil: the application is complete.
	CompleteApplication func(context.Context, CircleInfo, Application) (Application, ident.Key, error)

	// FormatLevel is the level of formats that this box reads, and will not go back from; 0 = 1.
	FormatLevel uint64
	// InstallRelease installs the release that the inviter hands to a gift that is too old, and has the
	// box restart. nil: it takes none.
	InstallRelease func(context.Context, p2p.Stream) error

	OnProgress func(JoinProgress) // called from Join; nil = nobody looks
	Logger     *slog.Logger       // nil = none

	reachedInviter bool // the inviter answered at the last try
	updateAttempts int  // tries of Renew since it waited last
}

// Route is a box with its addresses: the inviter itself, or a member that relays to it.
type Route struct {
	Box   ident.BoxID
	Addrs []netip.AddrPort
}

// MaxExtraRoutes is how many ways Join tries beside those of the ticket.
const MaxExtraRoutes = 32

// Stage is how far a joiner has come.
type Stage int

const (
	StageConnecting Stage = iota // to the inviter's box
	StageWaiting                 // for the inviter's yes
	StageAdmitted                // the welcome has come
	StageUpdating                // it gets the inviter's release, and begins anew with that
)

// JoinProgress is what a joiner's page shows.
type JoinProgress struct {
	Stage             Stage
	Err               error              // why the last try to connect failed; nil = the first is under way
	CircleName        string             // from Waiting on
	InviterName       string             // name of the inviter's box, from Waiting on
	VerificationWords []VerificationWord // from Waiting on; the inviter shows the same
	CircleInfo        CircleInfo         // from Waiting on
}

// permanentError is an error of Joiner.CompleteApplication: trying again would not help.
type permanentError struct{ error }

func (u permanentError) Unwrap() error { return u.error }

// Join asks to join until it is let in, is refused (*Refusal), or ctx ends. What
// breaks on the way, also a restart of the inviter's box, it tries again; a box
// that restarts itself calls Join again with the same ticket.
//
// The caller then tells the host of its members (SetMembers, Learn). It has the
// welcome's roster verified: the chain is that of the inviter's circle, and this
// box is in it.
func Join(ctx context.Context, j Joiner) (Welcome, error) {
	if j.CurrentCircle != "" {
		return Welcome{}, &RefusalError{CodeAlreadyInCircle}
	}
	if err := j.Application.validate(); err != nil {
		return Welcome{}, err
	}
	if j.Logger == nil {
		j.Logger = slog.New(slog.DiscardHandler)
	}
	if j.OnProgress == nil {
		j.OnProgress = func(JoinProgress) {}
	}
	if j.Application.House == "" {
		j.Application.House = ident.NewHouseID()
	}
	j.Application.Time = time.Now().UnixMilli()
	targets := j.dialTargets()
	w, err := j.joinWithRetry(ctx, targets)
	if err != nil {
		for _, t := range targets {
			j.Host.DisconnectPartner(t)
		}
	}
	return w, err
}

// dialTargets are the ways to the inviter, those of the ticket first. Each is tried by
// itself: a relay that is gone must not spoil one that is there.
func (j *Joiner) dialTargets() []p2p.PairingTarget {
	first := p2p.PairingTarget{Box: j.Ticket.Inviter, Addrs: j.Ticket.Addrs}
	if r := j.Ticket.Relay; r != nil {
		first.Relay, first.RelayAddr = r.Box, r.Addr
	}
	all := []p2p.PairingTarget{first}
	for _, w := range j.ExtraRoutes {
		if w.Box == j.Ticket.Inviter {
			all = append(all, p2p.PairingTarget{Box: w.Box, Addrs: w.Addrs})
			continue
		}
		for _, a := range w.Addrs {
			all = append(all, p2p.PairingTarget{Box: j.Ticket.Inviter, Relay: w.Box, RelayAddr: a})
		}
	}
	return all[:min(len(all), MaxExtraRoutes+1)]
}

func (j *Joiner) joinWithRetry(ctx context.Context, targets []p2p.PairingTarget) (Welcome, error) {
	j.OnProgress(JoinProgress{Stage: StageConnecting})
	wait := time.Second
	for n := 0; ; n++ {
		start := time.Now()
		target := targets[n%len(targets)]
		w, err := j.attemptJoin(ctx, target)
		if err == nil {
			w.addWorkingAddrs(target)
			j.OnProgress(JoinProgress{Stage: StageAdmitted, CircleName: w.CircleName})
			return w, nil
		}
		if ctx.Err() != nil {
			return Welcome{}, fmt.Errorf("join: %w", ctx.Err())
		}
		if u, ok := errors.AsType[permanentError](err); ok {
			return Welcome{}, u.error
		}
		if r := asRefusal(err); r != nil && r.Code != CodeInviterBusy {
			return Welcome{}, r
		}
		j.Logger.Debug("not joined yet", "err", err)
		j.OnProgress(JoinProgress{Stage: StageConnecting, Err: err})
		if j.reachedInviter && time.Since(start) > maxRetryDelay {
			wait = time.Second // it had come far
		}
		if j.reachedInviter {
			n-- // this way is a good one
		} else if (n+1)%len(targets) > 0 {
			continue // to the next way, at once
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
		wait = min(2*wait, maxRetryDelay)
	}
}

// addWorkingAddrs adds the way that led to the inviter to those that its box knows of itself: a router
// may have made it, and when the link falls it is the one that is known to lead there.
func (w *Welcome) addWorkingAddrs(target p2p.PairingTarget) {
	for _, a := range target.Addrs {
		if !slices.Contains(w.Addrs[target.Box], a) {
			w.Addrs[target.Box] = append(w.Addrs[target.Box], a)
		}
	}
}

// attemptJoin goes once through the protocol.
func (j *Joiner) attemptJoin(ctx context.Context, target p2p.PairingTarget) (Welcome, error) {
	j.reachedInviter = false
	s, err := j.openStream(ctx, target)
	if err != nil {
		return Welcome{}, err
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	s.SetDeadline(time.Now().Add(messageTimeout))
	c, g, err := j.sendApplication(ctx, s)
	if err != nil {
		return Welcome{}, err
	}
	j.reachedInviter = true
	r, err := readReply(s, maxWelcomeFrameSize)
	if err != nil {
		return Welcome{}, err
	}
	if r.ReleaseFollows {
		return Welcome{}, j.receiveRelease(ctx, s, c)
	}
	if r.Waiting {
		j.updateAttempts = 0
		j.OnProgress(JoinProgress{
			Stage: StageWaiting, CircleName: c.CircleName, InviterName: c.InviterName, CircleInfo: g,
			VerificationWords: verificationWords(deriveProofKey(j.Ticket.Secret), j.Ticket.Inviter, j.Host.Self()),
		})
		s.SetDeadline(time.Time{}) // a person decides; a dead path ends the stream
		if r, err = readReply(s, maxWelcomeFrameSize); err != nil {
			return Welcome{}, err
		}
	}
	if r.Welcome == nil {
		return Welcome{}, &RefusalError{CodeMalformed}
	}
	s.SetDeadline(time.Now().Add(5 * messageTimeout))
	w, err := readWelcome(s, *r.Welcome)
	if err != nil {
		return Welcome{}, fmt.Errorf("read welcome: %w", err)
	}
	return j.verifyWelcome(w, c)
}

// sendApplication says hello, has the inviter prove itself, asks for the guide, and answers
// with the application.
func (j *Joiner) sendApplication(ctx context.Context, s p2p.Stream) (c challengeMessage, g CircleInfo, err error) {
	c, tr, err := j.exchangeHello(s)
	if err != nil {
		return c, g, err
	}
	key := deriveProofKey(j.Ticket.Secret)
	if g, err = j.requestCircleInfo(s, c, tr, key); err != nil {
		return c, g, err
	}
	app, keeper := j.Application, ident.Key{}
	if j.CompleteApplication != nil {
		if app, keeper, err = j.CompleteApplication(ctx, g, app); err != nil {
			return c, g, permanentError{err}
		}
		s.SetDeadline(time.Now().Add(messageTimeout)) // a slow board has hashed a password
	}
	app.Extra = j.encodeCapabilities()
	if app.Gift {
		app.Keeper, app.KeeperKey = c.Keeper, c.KeeperKey
	}
	change := roster.NewAdmit(app.admitBody(c, j.Ticket.Inviter, j.Host.Self()), j.Key)
	if err := firstError(app.validate(), roster.Validate(change)); err != nil {
		return c, g, refusalFromRosterError(err)
	}
	a := applicationMessage{Body: wire.MustMarshal(app), Admission: roster.Encode(change)}
	if !keeper.IsZero() {
		a.KeeperSignature = keeper.Sign(keeperSignaturePurpose, tr.keeperMessage(a.Admission))
	}
	tr.Role, tr.Body = "joiner", append(c.encodeWithoutProof(), a.encodeWithoutProof()...)
	a.Proof = tr.mac(key)
	return c, g, wire.Write(s, a)
}

func firstError(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// exchangeHello says hello and has the inviter prove that it knows the secret.
func (j *Joiner) exchangeHello(s p2p.Stream) (c challengeMessage, tr transcript, err error) {
	h := helloMessage{Version: protocolVersion, TicketID: j.Ticket.ID()}
	rand.Read(h.Nonce[:]) // never fails
	if err := wire.Write(s, h); err != nil {
		return c, tr, err
	}
	r, err := readReply(s, maxChallengeSize)
	if err != nil {
		return c, tr, err
	}
	if r.Challenge == nil {
		return c, tr, &RefusalError{CodeMalformed}
	}
	c = *r.Challenge
	tr = transcript{Inviter: j.Ticket.Inviter, Joiner: j.Host.Self(), JoinerNonce: h.Nonce, InviterNonce: c.Nonce}
	tr.Role, tr.Body = "inviter", c.encodeWithoutProof()
	if !hmac.Equal(tr.mac(deriveProofKey(j.Ticket.Secret)), c.Proof) {
		return c, tr, &RefusalError{CodeWrongProof}
	}
	return c, tr, nil
}

// requestCircleInfo proves that this box knows the secret and gets the guide.
func (j *Joiner) requestCircleInfo(s p2p.Stream, c challengeMessage, tr transcript, key [32]byte) (CircleInfo, error) {
	q := infoRequest{Login: j.Application.KeeperName}
	if j.Application.Gift {
		q.Login = "" // nobody is there yet who could open a sealed key: so none is sent
	}
	tr.Role, tr.Body = "asker", append(c.encodeWithoutProof(), q.encodeWithoutProof()...)
	q.Proof = tr.mac(key)
	if err := wire.Write(s, q); err != nil {
		return CircleInfo{}, err
	}
	r, err := readReply(s, maxCircleInfoSize)
	if err != nil {
		return CircleInfo{}, err
	}
	if r.CircleInfo == nil || r.CircleInfo.validate() != nil {
		return CircleInfo{}, &RefusalError{CodeMalformed}
	}
	return *r.CircleInfo, nil
}

// readReply reads one reply; a refusal is an error.
func readReply(s p2p.Stream, limit int) (inviterReply, error) {
	var r inviterReply
	if err := wire.Read(s, limit, &r); err != nil {
		return r, err
	}
	if r.RefusalCode != 0 {
		return r, &RefusalError{r.RefusalCode}
	}
	return r, nil
}

// verifyWelcome replays the roster and checks that it lets this box in.
func (j *Joiner) verifyWelcome(w Welcome, c challengeMessage) (Welcome, error) {
	state, err := roster.Replay(w.Roster)
	if err != nil {
		return Welcome{}, fmt.Errorf("verify welcome: %w", err)
	}
	if state == nil || state.Circle() != c.Circle || !state.IsActive(j.Host.Self()) || !state.IsActive(j.Ticket.Inviter) {
		return Welcome{}, errors.New("verify welcome: the roster does not let this box in")
	}
	w.Circle, w.CircleName = state.Circle(), state.Name()
	return w, nil
}
