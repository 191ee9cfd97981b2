package pair

import (
	"cmp"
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
	"redhen/provision/p2p/p2papi"
	"redhen/provision/pair/ticket"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

const (
	dialTimeout        = 20 * time.Second
	maxRetryDelay      = 15 * time.Second
	findInviterTimeout = 2 * time.Minute
)

// Joiner holds the configuration of a box that joins a circle with an invitation (ticket).
type Joiner struct {
	Host          Host
	Key           ident.Key // this box's key
	Ticket        ticket.Ticket
	ExtraRoutes   []RouteToInviter // other ways to reach the inviter, in case the ticket's addresses are stale
	Application   JoinApplication
	CurrentCircle ident.CircleID // must be empty: a member of a circle cannot join

	// CompleteApplication fills in the Application once the inviting box has reported, in the
	// CircleInfo, whether the joining box's keeper already has an account. For an existing account,
	// it leaves NewAccountRecord empty and returns the keeper's private key. Otherwise it returns
	// the zero key.
	//
	// The function may be called again after a broken connection. If it fails, Join returns its
	// error. A nil function means that the application is already complete.
	CompleteApplication func(context.Context, CircleInfo, JoinApplication) (JoinApplication, ident.Key, error)

	// FormatLevel is the version of the stored data formats that this box can read, and can still
	// read if a software update is rolled back. Zero means level 1.
	FormatLevel uint64
	// InstallRelease installs the software release that the inviting box sends, and then restarts
	// this box. A release is sent only to a gift box (one prepared for a friend) whose software is
	// too old for the circle. The function is nil if this box does not accept releases.
	InstallRelease func(context.Context, p2papi.Stream) error

	OnProgress func(JoinProgress) // called from Join; may be nil
	Logger     *slog.Logger       // nil disables logging

	reachedInviter         bool // the inviter answered the last attempt
	releaseInstallAttempts int  // calls of InstallRelease since the last StageAwaitingApproval
}

// RouteToInviter is a box with its addresses, through which the inviter may be reached. The box is either
// the inviter itself or a member or rented relay that relays to the inviter.
type RouteToInviter struct {
	Box   ident.BoxID
	Addrs []netip.AddrPort
}

// MaxExtraRoutes is the maximum number of routes to the inviting box that Join tries in addition to
// the addresses in the invitation.
const MaxExtraRoutes = 32

// JoinStage says how far a box has progressed in joining a circle.
type JoinStage int

const (
	StageConnecting       JoinStage = iota // connecting to the inviter's box
	StageAwaitingApproval                  // waiting for the inviter's approval
	StageAdmitted                          // the box is admitted and has received its Welcome
	StageUpdatingSoftware                  // installing the inviting box's software release, then restarting
)

// JoinProgress is the state of a join attempt, for display on the joiner's web page.
type JoinProgress struct {
	JoinStage         JoinStage
	LastAttemptErr    error              // why the last attempt failed; nil during the first attempt
	CircleName        string             // set from StageAwaitingApproval on
	InviterBoxName    string             // name of the inviter's box; set from StageAwaitingApproval on
	VerificationWords []VerificationWord // set from StageAwaitingApproval on; the inviting box displays the same words
	CircleInfo        CircleInfo         // set from StageAwaitingApproval on
}

// permanentError wraps an error from Joiner.CompleteApplication. Retrying the join would not help.
type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// Join asks the box that issued the invitation j.Ticket to admit this box to its circle. It returns
// when this box is admitted, when it is refused with a *RefusalError, or when ctx is done. It
// retries after any connection failure, including a restart of the inviting box. If this box itself
// restarts, the caller calls Join again with the same ticket.
//
// Join verifies the signed membership log in the returned Welcome: the log belongs to the inviter's
// circle, and this box is a member. The caller must then tell the host about the members, with
// [p2p.Host.SetMembers] and [p2p.Host.AddAddrHints].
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
	if j.Application.HouseID == "" {
		j.Application.HouseID = ident.NewHouseID()
	}
	j.Application.JoinerTimeMillis = time.Now().UnixMilli()
	targets := j.dialTargets()
	w, err := j.joinWithRetry(ctx, targets)
	if err != nil {
		for _, t := range targets {
			j.Host.DisconnectPairingPartner(t)
		}
	}
	return w, err
}

// dialTargets returns the ways to dial the inviting box: first the addresses and relay in the
// invitation, and then j.ExtraRoutes. Each target is tried separately, so that an unreachable relay
// cannot block a reachable one.
func (j *Joiner) dialTargets() []p2papi.PairingTarget {
	first := p2papi.PairingTarget{Box: j.Ticket.InviterID, Addrs: j.Ticket.InviterAddrs}
	if r := j.Ticket.Relay; r != nil {
		first.RelayBox, first.RelayAddr = r.Box, r.Addr
	}
	all := []p2papi.PairingTarget{first}
	for _, w := range j.ExtraRoutes {
		if w.Box == j.Ticket.InviterID {
			all = append(all, p2papi.PairingTarget{Box: w.Box, Addrs: w.Addrs})
			continue
		}
		for _, a := range w.Addrs {
			all = append(all, p2papi.PairingTarget{Box: j.Ticket.InviterID, RelayBox: w.Box, RelayAddr: a})
		}
	}
	for i := range all {
		all[i].ProofKey = deriveProofKey(j.Ticket.Secret)
	}
	return all[:min(len(all), MaxExtraRoutes+1)]
}

// joinWithRetry tries the targets in turn, with exponential backoff, until the join succeeds or
// fails permanently.
func (j *Joiner) joinWithRetry(ctx context.Context, targets []p2papi.PairingTarget) (Welcome, error) {
	j.OnProgress(JoinProgress{JoinStage: StageConnecting})
	wait := time.Second
	for n := 0; ; n++ {
		start := time.Now()
		target := targets[n%len(targets)]
		w, err := j.attemptJoin(ctx, target)
		if err == nil {
			w.addWorkingAddrs(target)
			j.OnProgress(JoinProgress{JoinStage: StageAdmitted, CircleName: w.CircleName})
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
		j.OnProgress(JoinProgress{JoinStage: StageConnecting, LastAttemptErr: err})
		if j.reachedInviter && time.Since(start) > maxRetryDelay {
			wait = time.Second // the attempt reached the inviter and lasted long, so reset the backoff
		}
		if j.reachedInviter {
			n-- // this route works, so use it again
		} else if (n+1)%len(targets) > 0 {
			continue // try the next route without delay
		}
		j.Host.WaitForRoute(ctx, target.Box, wait)
		wait = min(2*wait, maxRetryDelay)
	}
}

// addWorkingAddrs adds the addresses of target, through which this box reached the inviting box, to
// the addresses that the inviting box reported in w. The inviting box may not know them, because
// they may belong to its router's NAT. If the connection drops, they are the addresses that are
// known to work.
func (w *Welcome) addWorkingAddrs(target p2papi.PairingTarget) {
	for _, a := range target.Addrs {
		if !slices.Contains(w.BoxAddrs[target.Box], a) {
			w.BoxAddrs[target.Box] = append(w.BoxAddrs[target.Box], a)
		}
	}
}

// attemptJoin makes one attempt to join the circle, reaching the inviting box through target.
func (j *Joiner) attemptJoin(ctx context.Context, target p2papi.PairingTarget) (Welcome, error) {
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
	if r.IsAwaitingApproval {
		j.releaseInstallAttempts = 0
		j.OnProgress(JoinProgress{
			JoinStage: StageAwaitingApproval, CircleName: c.CircleName, InviterBoxName: c.InviterBoxName, CircleInfo: g,
			VerificationWords: verificationWords(deriveProofKey(j.Ticket.Secret), j.Ticket.InviterID, j.Host.Self()),
		})
		s.SetDeadline(time.Time{}) // no deadline while a user decides; a dead connection still ends the stream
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

// sendApplication runs the joining box's side of the handshake. It checks that the inviting box
// knows the invitation's secret, requests the CircleInfo, and then sends the signed Application.
func (j *Joiner) sendApplication(ctx context.Context, s p2papi.Stream) (c challengeMessage, g CircleInfo, err error) {
	c, tr, err := j.exchangeHello(s)
	if err != nil {
		return c, g, err
	}
	key := deriveProofKey(j.Ticket.Secret)
	if g, err = j.requestCircleInfo(s, c, tr, key); err != nil {
		return c, g, err
	}
	if !j.Host.IsOverLink(s) {
		return c, g, p2papi.ErrOnlyPublicRelay // the inviter now knows that this box is trying
	}
	app, keeper := j.Application, ident.Key{}
	if j.CompleteApplication != nil {
		if app, keeper, err = j.CompleteApplication(ctx, g, app); err != nil {
			return c, g, permanentError{err}
		}
		s.SetDeadline(time.Now().Add(messageTimeout)) // renew the deadline: hashing a password takes long on a slow board
	}
	app.SoftwareInfo = j.encodeSoftwareInfo()
	if app.IsGift {
		app.KeeperID, app.KeeperKey = c.InviterKeeperID, c.InviterKeeperKey
	}
	change := roster.NewAdmitChange(app.admitBody(c, j.Ticket.InviterID, j.Host.Self()), j.Key)
	if err := cmp.Or(app.validate(), roster.Validate(change)); err != nil {
		return c, g, refusalFromRosterError(err)
	}
	a := applicationMessage{EncodedApplication: wire.MustMarshal(app), EncodedAdmission: roster.Encode(change)}
	if !keeper.IsZero() {
		a.KeeperSignature = keeper.Sign(keeperSignaturePurpose, tr.keeperSigningInput(a.EncodedAdmission))
	}
	tr.Role, tr.Body = "joiner", append(c.encodeWithoutProof(), a.encodeWithoutProof()...)
	a.SecretProof = tr.mac(key)
	return c, g, wire.Write(s, a)
}

// exchangeHello sends the helloMessage that starts the handshake, and verifies from the reply c
// that the inviting box knows the invitation's secret. tr is the handshake data that later proofs
// cover.
func (j *Joiner) exchangeHello(s p2papi.Stream) (c challengeMessage, tr handshakeTranscript, err error) {
	h := helloMessage{ProtocolVersion: protocolVersion, TicketID: j.Ticket.ID()}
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
	tr = handshakeTranscript{InviterID: j.Ticket.InviterID, JoinerID: j.Host.Self(), JoinerNonce: h.Nonce, InviterNonce: c.Nonce}
	tr.Role, tr.Body = "inviter", c.encodeWithoutProof()
	if !hmac.Equal(tr.mac(deriveProofKey(j.Ticket.Secret)), c.SecretProof) {
		return c, tr, &RefusalError{CodeWrongSecretProof}
	}
	return c, tr, nil
}

// requestCircleInfo proves to the inviting box that this box knows the invitation's secret, and
// receives the description of the circle. c and tr come from exchangeHello, and key from
// deriveProofKey.
func (j *Joiner) requestCircleInfo(s p2papi.Stream, c challengeMessage, tr handshakeTranscript, key [32]byte) (CircleInfo, error) {
	q := circleInfoRequest{KeeperLogin: j.Application.KeeperName}
	if j.Application.IsGift {
		q.KeeperLogin = "" // a gift box joins unattended, so nobody could decrypt an account key
	}
	tr.Role, tr.Body = "asker", append(c.encodeWithoutProof(), q.encodeWithoutProof()...)
	q.SecretProof = tr.mac(key)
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

// readReply reads one reply from the inviter. It returns a refusal as an error.
func readReply(s p2papi.Stream, limit int) (inviterReply, error) {
	var r inviterReply
	if err := wire.Read(s, limit, &r); err != nil {
		return r, err
	}
	if r.RefusalCode != 0 {
		return r, &RefusalError{r.RefusalCode}
	}
	return r, nil
}

// verifyWelcome verifies the signed membership log in w. It checks that the log belongs to the
// circle that the inviting box named in c, and that both boxes are members.
func (j *Joiner) verifyWelcome(w Welcome, c challengeMessage) (Welcome, error) {
	state, err := roster.Replay(w.RosterChanges)
	if err != nil {
		return Welcome{}, fmt.Errorf("verify welcome: %w", err)
	}
	if state == nil || state.Circle() != c.CircleID || !state.IsActive(j.Host.Self()) || !state.IsActive(j.Ticket.InviterID) {
		return Welcome{}, errors.New("verify welcome: the roster does not admit this box")
	}
	w.CircleID, w.CircleName = state.Circle(), state.Name()
	return w, nil
}
