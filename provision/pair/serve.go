package pair

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/wire"
)

// handleStream serves the pairing stream of one box that wants to join. If the box is refused, this
// is the only place that logs the refusal.
func (inviter *Inviter) handleStream(ctx context.Context, from ident.BoxID, s p2papi.Stream) {
	inviter.mu.Lock()
	inviter.activeStreamCount++
	busy := inviter.activeStreamCount > maxConcurrentJoiners
	inviter.mu.Unlock()
	defer func() {
		inviter.mu.Lock()
		inviter.activeStreamCount--
		inviter.mu.Unlock()
	}()
	var err error = &RefusalError{CodeInviterBusy}
	if !busy {
		err = inviter.runProtocol(ctx, from, s)
	}
	if r := asRefusal(err); r != nil {
		inviter.log.Info("box refused", "box", from.Short(), "why", r.UserMessage())
		s.SetDeadline(time.Now().Add(messageTimeout))
		err = wire.Write(s, inviterReply{RefusalCode: r.Code})
	}
	if err != nil {
		s.Reset()
		return
	}
	s.CloseWrite()
	s.Read(make([]byte, 1)) // wait until the joiner has read the reply and closed the stream
}

// runProtocol runs the inviting box's side of the pairing protocol, from the joining box's first
// message until that box is admitted or refused.
func (inviter *Inviter) runProtocol(ctx context.Context, from ident.BoxID, s p2papi.Stream) error {
	s.SetDeadline(time.Now().Add(messageTimeout))
	var h helloMessage
	if err := wire.Read(s, maxHelloSize, &h); err != nil || h.ProtocolVersion != protocolVersion {
		return &RefusalError{CodeMalformed}
	}
	state := inviter.cfg.Roster()
	if state == nil || !state.IsActive(inviter.cfg.Host.Self()) {
		return &RefusalError{CodeWrongCircle}
	}
	inviter.mu.Lock()
	t, refusal := inviter.ticketStore.findUsable(h.TicketID, from, state.Circle(), inviter.now())
	inviter.mu.Unlock()
	if refusal != nil && !(refusal.Code == CodeTicketExpired && wasAdmitted(state, t, from)) {
		return refusal
	}
	v, err := inviter.verifyJoiner(state, t, h, from, s)
	if err != nil {
		return err
	}
	if v.Application.FormatLevel() < inviter.cfg.RequiredFormatLevel() {
		return inviter.handleOutdatedJoiner(ctx, v, s)
	}
	inviter.recordOutdatedBox(v, nil)
	err = inviter.admitAndWelcome(ctx, v, t.AutoApprove || wasAdmitted(state, t, from), s)
	if r := asRefusal(err); r != nil && r.Code == CodeSoftwareTooOld {
		return errRetryJoin // the circle moved to newer data formats in the meantime
	}
	return err
}

// admitAndWelcome admits a joining box to the circle and sends it the Welcome message. Unless
// skipApproval is set, it first waits for a user's approval.
func (inviter *Inviter) admitAndWelcome(ctx context.Context, v *joinRequest, skipApproval bool, s p2papi.Stream) error {
	if skipApproval {
		w, err := inviter.admit(ctx, v)
		if err != nil {
			return err
		}
		return inviter.sendWelcome(s, w)
	}
	return inviter.awaitDecision(ctx, v, s)
}

// awaitDecision makes a joining box wait until a user approves or rejects it, and sends the Welcome
// message after an approval. If the box disconnects, its request is dropped; the box retries by
// itself.
func (inviter *Inviter) awaitDecision(ctx context.Context, v *joinRequest, s p2papi.Stream) error {
	if err := wire.Write(s, inviterReply{IsAwaitingApproval: true}); err != nil {
		return err
	}
	s.SetDeadline(time.Time{})
	inviter.mu.Lock()
	if old := inviter.pendingJoinRequests[v.Box]; old != nil {
		v.WaitingSince = old.WaitingSince
	}
	inviter.pendingJoinRequests[v.Box] = v
	inviter.mu.Unlock()
	inviter.notifyChanged()
	defer inviter.notifyChanged()
	disconnected := make(chan struct{})
	go func() { // exits when the stream ends
		s.Read(make([]byte, 1))
		close(disconnected)
	}()
	select {
	case outcome := <-v.decisionCh:
		s.SetReadDeadline(time.Now()) // stop the goroutine: the stream allows one reader at a time
		<-disconnected
		if outcome.refusal != nil {
			return outcome.refusal
		}
		return inviter.sendWelcome(s, outcome.welcome)
	case <-disconnected:
	case <-ctx.Done():
	}
	inviter.mu.Lock()
	if inviter.pendingJoinRequests[v.Box] == v {
		delete(inviter.pendingJoinRequests, v.Box)
	}
	inviter.mu.Unlock()
	s.Reset()
	<-disconnected
	return fmt.Errorf("joining box %s disconnected", v.Box.Short())
}

// sendWelcome sends w to a newly admitted box. For each member that has no addresses in w, it adds
// the addresses that this box knows.
func (inviter *Inviter) sendWelcome(s p2papi.Stream, w Welcome) error {
	s.SetDeadline(time.Now().Add(5 * messageTimeout))
	addrs := maps.Clone(w.BoxAddrs)
	if addrs == nil {
		addrs = map[ident.BoxID][]netip.AddrPort{}
	}
	if state := inviter.cfg.Roster(); state != nil {
		for _, b := range state.ActiveBoxes() {
			if known := inviter.cfg.Host.AddrsOf(b.ID); len(addrs[b.ID]) == 0 && len(known) > 0 {
				addrs[b.ID] = known
			}
		}
	}
	w.BoxAddrs = addrs
	return writeWelcome(s, w)
}
