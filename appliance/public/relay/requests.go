package relay

import (
	"context"
	"errors"
	"io"
	"time"

	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/relayauth"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

const requestTimeout = 20 * time.Second

// request is a [relayapi.Request] that the relay is serving.
type request struct {
	relayapi.Request
	from   ident.BoxID // authenticated by the connection
	stream io.ReadWriter
	now    time.Time
}

// handleRequest serves one stream of [relayapi.Protocol]. Any peer can open such a stream.
func (r *Relay) handleRequest(ctx context.Context, from ident.BoxID, stream p2p.Stream) {
	circle, _ := r.tenants.CircleOf(from)
	release, ok := r.limits.requests.Acquire(circle, maxConcurrentRequests)
	if !ok {
		stream.Reset()
		return
	}
	defer release()
	stream.SetDeadline(time.Now().Add(requestTimeout))
	resp := relayapi.Response{Refusal: relayapi.ErrBadRequest}
	if q, err := relayapi.ReadMessage[relayapi.Request](stream); err == nil {
		if resp, err = r.serveRequest(ctx, request{q, from, stream, time.Now()}); err != nil {
			resp = relayapi.Response{Refusal: r.refusalFor(err)}
		}
	}
	relayapi.WriteMessage(stream, resp) // if this fails, the box repeats the request
}

func (r *Relay) refusalFor(err error) relayapi.Refusal {
	if refusal, ok := errors.AsType[relayapi.Refusal](err); ok {
		return refusal
	}
	if errors.Is(err, relayauth.ErrNotAllowed) {
		return relayapi.ErrNotMember
	}
	r.cfg.Logger.Error("cannot serve request", "err", err)
	return relayapi.ErrRelayFailure
}

func (r *Relay) serveRequest(ctx context.Context, q request) (resp relayapi.Response, err error) {
	if err := r.reloadIfChanged(); err != nil { // an invitation works as soon as it is printed
		return resp, err
	}
	switch q.Op {
	case relayapi.OpDescribe:
		return r.describe(q)
	case relayapi.OpRedeem:
		return r.redeem(q)
	case relayapi.OpJoin:
		return r.admitSecondary(q)
	case relayapi.OpStatus:
		return r.status(q)
	case relayapi.OpSetAddresses, relayapi.OpSetCAA, relayapi.OpAddChallenge, relayapi.OpRemoveChallenge:
		return resp, r.changeRecords(q)
	case relayapi.OpProbe:
		return r.probe(ctx, q)
	}
	return resp, relayapi.ErrBadRequest
}

func (r *Relay) describe(q request) (resp relayapi.Response, err error) {
	s := r.current.Load()
	inv, err := s.findInvitation(q.Secret, q.now)
	if err != nil {
		return resp, err
	}
	resp.Offer = relayapi.Offer{
		Zone: s.Zone, Relays: s.RelayList.Relays, Ports: r.visitorListeners.httpsPorts(),
		DailyByteLimit: r.invitedDailyByteLimit(), Expires: inv.Expires, UsesLeft: inv.UsesLeft,
	}
	return resp, nil
}

func (r *Relay) redeem(q request) (resp relayapi.Response, err error) {
	if _, err := r.current.Load().findInvitation(q.Secret, q.now); err != nil {
		return resp, err // only the holder of an invitation can make the relay verify a chain
	}
	q.Grant = relayapi.Grant{} // an unverified grant must not select whose allowance is used
	err = r.admit(q, func(s *state, members *roster.State) error {
		id := members.Circle()
		if err := s.redeem(q.Secret, id, members.Name(), q.now); err != nil {
			return err
		}
		resp.Grant = relayapi.Grant{Circle: id, Zone: s.Zone, Label: q.Label, Serial: s.Circles[id].Serial}.Sign(r.key)
		resp.RelayList = s.RelayList
		return s.grantLabel(q.Label, id, q.now)
	})
	if err == nil {
		r.cfg.Logger.Info("invitation redeemed", "circle", resp.Grant.Circle, "name", resp.Grant.Domain())
	}
	return resp, err
}

// admit asks the box for its roster chain and checks that the box is a member. It then calls
// record, which must add the circle to the state or fail.
func (r *Relay) admit(q request, record func(*state, *roster.State) error) error {
	chain, members, err := r.requestRosterChain(q)
	if err != nil {
		return err
	}
	if !members.IsActive(q.from) {
		return relayapi.ErrNotMember
	}
	var limitKey ident.CircleID // unknown circles share one allowance
	if r.tenants.Roster(members.Circle()) != nil {
		// The relay may know a newer chain, in which the box is stolen.
		if err := r.tenants.Authenticate(q.from, chain); err != nil {
			return err
		}
		limitKey = members.Circle()
	}
	if !r.limits.changes.allow(limitKey, q.now) {
		return relayapi.ErrBusy
	}
	if err := r.update(func(s *state) error { return record(s, members) }); err != nil {
		return err
	}
	return r.tenants.Authenticate(q.from, chain)
}

func (r *Relay) requestRosterChain(q request) (chain [][]byte, members *roster.State, err error) {
	release, ok := r.limits.chainReads.Acquire(q.Grant.Circle, maxConcurrentChainReads)
	if !ok {
		return nil, nil, relayapi.ErrBusy
	}
	defer release()
	if relayapi.WriteMessage(q.stream, relayapi.Response{SendChain: true}) != nil || wire.Read(q.stream, wire.MaxFrameSize, &chain) != nil {
		return nil, nil, relayapi.ErrBadRequest
	}
	if members, err = relayauth.VerifyRosterChain(chain); err != nil {
		return nil, nil, relayapi.ErrBadRequest
	}
	return chain, members, nil
}

// authenticate returns the circle of the requesting box. If the request has a grant, the box must
// belong to the grant's circle, and a grant or box that is new to the relay is admitted.
func (r *Relay) authenticate(q request) (ident.CircleID, error) {
	circle, isTenant := r.tenants.CircleOf(q.from)
	if isTenant && q.Grant.Circle == "" && q.Grant.Label == "" {
		return circle, nil
	}
	known, err := r.current.Load().checkGrant(q.Grant)
	if err != nil || known && circle == q.Grant.Circle {
		return circle, err
	}
	return q.Grant.Circle, r.admit(q, func(s *state, members *roster.State) error {
		if members.Circle() != q.Grant.Circle {
			return relayapi.ErrNotMember
		}
		return s.acceptGrant(q.Grant, members.Name(), q.now)
	})
}

func (r *Relay) status(q request) (resp relayapi.Response, err error) {
	circle, err := r.authenticate(q)
	if err != nil {
		return resp, err
	}
	s := r.current.Load()
	used, limit := r.tenants.DailyUsage(circle, q.now)
	return relayapi.Response{RelayList: s.RelayList, Status: relayapi.CircleStatus{
		Usage:        relayapi.Usage{BytesToday: used, DailyByteLimit: limit},
		RefusedNames: r.retryRefusedNames(circle, q.from, q.now),
	}}, nil
}
