package p2p

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	msmux "github.com/multiformats/go-multistream"

	"redhen/provision/ident"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/sleep"
	"redhen/provision/wire"
)

const (
	heartbeatProtocol   = "/redhen/beat/1"
	maxMissedHeartbeats = 3 // missed heartbeats after which a connection is dead
	maxHeartbeatSize    = 64
	// minHeartbeatRounds is the number of round trips for which a heartbeat waits at least. QUIC doubles
	// its wait before each retransmission (RFC 9002, section 6.2.1), so that is enough for three of them.
	minHeartbeatRounds = 10
)

// heartbeatRequest is a liveness probe on a connection. The peer answers with a [heartbeatReply].
type heartbeatRequest struct {
	Seq uint64 `cbor:"1,keyasint"`
}

type heartbeatReply struct {
	Seq          uint64 `cbor:"1,keyasint"`
	ObservedAddr []byte `cbor:"2,keyasint,omitempty"` // encoded netip.AddrPort from which the request's QUIC packets came
}

// connHeartbeatState holds the heartbeat state of one connection to a member of the circle or to a relay
// server.
type connHeartbeatState struct {
	startedAt          time.Time
	lastDataReceivedAt time.Time      // when data last arrived (see [Host.RecordActivity]); guarded by Host.mu
	heartbeatSentAt    time.Time      // send time of the pending heartbeat, or zero; guarded by Host.mu
	lastRTT            time.Duration  // most recent round-trip time; guarded by Host.mu
	smoothedRTT        time.Duration  // moving average; 0 if not measured; guarded by Host.mu
	ownAddrSeenByPeer  netip.AddrPort // our address as the peer first observed it; guarded by Host.mu
}

// watchConnections subscribes to connection events and starts heartbeats on all current and future
// connections to members.
func (h *Host) watchConnections(ctx context.Context, wg *sync.WaitGroup) {
	start := func(c network.Conn) {
		if ctx.Err() == nil {
			h.startHeartbeats(ctx, wg, c)
		}
	}
	h.libp2pHost.Network().Notify(&network.NotifyBundle{
		ConnectedF: func(_ network.Network, c network.Conn) {
			if !isDirectConn(c) {
				// Hole punching on this relayed connection first dials the peer's addresses in the
				// peerstore. They may be stale, so remove them.
				h.libp2pHost.Peerstore().ClearAddrs(c.RemotePeer())
			}
			h.closeSupersededConns(c)
			start(c)
			h.onConnected(toBoxID(c.RemotePeer()))
			if !c.Stat().Limited { // connections through public relays carry no heartbeats
				h.recordUnansweredConn(toBoxID(c.RemotePeer()))
			} else {
				h.RecordRelayedContact(toBoxID(c.RemotePeer()), "")
			}
			h.notifyChanged()
		},
		DisconnectedF: func(_ network.Network, c network.Conn) {
			h.forgetRelayObservedAddr(c)
			h.wakeLink(toBoxID(c.RemotePeer()))
			if h.accessPolicy.isRentedRelay(toBoxID(c.RemotePeer())) {
				sleep.Wake(h.rentedRelayState.wake)
			}
			h.notifyChanged()
		},
	})
	for _, c := range h.libp2pHost.Network().Conns() {
		start(c)
	}
}

// closeSupersededConns closes the older connections to a member that has just dialled this box with
// newConn. The member must have lost them, or it would not have dialled. They have to be closed
// because no new hole punch is attempted while they remain open.
func (h *Host) closeSupersededConns(newConn network.Conn) {
	if newConn.Stat().Direction != network.DirInbound || !h.accessPolicy.isLinkPeer(toBoxID(newConn.RemotePeer())) {
		return
	}
	for _, c := range h.libp2pHost.Network().ConnsToPeer(newConn.RemotePeer()) {
		if h.isBackupHost() && !c.Stat().Limited {
			continue // it may belong to another machine with the same key, and heartbeats tell if it is dead
		}
		if c != newConn && (isDirectConn(c) || !isDirectConn(newConn)) && time.Since(c.Stat().Opened) > connSettleTime {
			go c.Close() // Close triggers another libp2p callback, which this one must not wait for
		}
	}
}

// closeOverdueConns closes the connections whose heartbeat reply is overdue. It is called when
// another connection has just died or has reported a new public address for this box. Either
// suggests that the uplink of this box has changed, which breaks all connections, so there is no
// point in waiting for each one to miss three heartbeats.
func (h *Host) closeOverdueConns() {
	h.ForceHeartbeats()
	h.mu.Lock()
	defer h.mu.Unlock()
	for c, st := range h.connStates {
		if !st.heartbeatSentAt.IsZero() && time.Since(st.heartbeatSentAt) > h.cfg.HeartbeatInterval {
			go c.Close()
		}
	}
}

// setHeartbeatSentAt records when the unanswered heartbeat was sent. The zero time means that no
// heartbeat is pending.
func (h *Host) setHeartbeatSentAt(st *connHeartbeatState, sentAt time.Time) {
	h.mu.Lock()
	st.heartbeatSentAt = sentAt
	h.mu.Unlock()
}

// needsHeartbeats reports whether connections to box carry heartbeats. That is the case for members
// of the circle, and for the relay servers (rented relays) through which members reach this box.
func (h *Host) needsHeartbeats(box ident.BoxID) bool {
	return h.accessPolicy.isLinkPeer(box) || h.accessPolicy.isRentedRelay(box)
}

// startHeartbeats starts sending heartbeats on the connection, unless they are already running.
func (h *Host) startHeartbeats(ctx context.Context, wg *sync.WaitGroup, c network.Conn) {
	box := toBoxID(c.RemotePeer())
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.connStates[c] != nil || h.closed || c.IsClosed() || c.Stat().Limited || !h.needsHeartbeats(box) {
		return
	}
	st := &connHeartbeatState{startedAt: time.Now()}
	h.connStates[c] = st
	wg.Go(func() {
		defer h.removeConnState(c, st)
		h.runHeartbeatLoop(ctx, c, st)
	})
}

func (h *Host) removeConnState(c network.Conn, st *connHeartbeatState) {
	h.mu.Lock()
	delete(h.connStates, c)
	if st.ownAddrSeenByPeer.IsValid() {
		h.forgetObservedAddr(st.ownAddrSeenByPeer)
	}
	h.mu.Unlock()
	sleep.Wake(h.republishAddrsSignal)
}

// runHeartbeatLoop sends heartbeats until the connection ends. It closes the connection if the peer
// stops answering or the public address of this box changes.
func (h *Host) runHeartbeatLoop(ctx context.Context, c network.Conn, st *connHeartbeatState) {
	box := toBoxID(c.RemotePeer())
	for ctx.Err() == nil && !c.IsClosed() && h.needsHeartbeats(box) {
		err := h.runHeartbeatStream(ctx, c, st)
		switch {
		case ctx.Err() != nil || c.IsClosed():
			return
		case errors.Is(err, errOwnAddrChanged):
			h.log.Info("own address changed, reconnecting", "box", box.Short())
			c.Close()
			h.closeOverdueConns()
			return
		case isTimeout(err):
			h.log.Info("connection is dead", "box", box.Short(), "addr", c.RemoteMultiaddr().String())
			c.Close()
			h.closeOverdueConns()
			return
		}
		// The peer refused or ended the heartbeat stream. It may not know yet that this box is a
		// member, so keep the connection and retry.
		_ = sleep.For(ctx, h.cfg.HeartbeatInterval)
	}
}

var errOwnAddrChanged = errors.New("own address changed")

// runHeartbeatStream opens a stream on this specific connection and sends heartbeats on it until an
// error occurs.
func (h *Host) runHeartbeatStream(ctx context.Context, c network.Conn, st *connHeartbeatState) error {
	timeout := maxMissedHeartbeats * h.cfg.HeartbeatInterval
	openCtx, cancel := context.WithTimeout(ctx, timeout)
	s, err := c.NewStream(openCtx)
	cancel()
	if err != nil {
		return err
	}
	defer s.Reset()
	s.SetDeadline(time.Now().Add(timeout))
	if err := msmux.SelectProtoOrFail(protocol.ID(heartbeatProtocol), s); err != nil {
		return err
	}
	if err := s.SetProtocol(heartbeatProtocol); err != nil {
		return err
	}
	for seq := uint64(1); ; seq++ {
		sent := time.Now()
		s.SetDeadline(sent.Add(extendForLongPath(timeout, s)))
		h.setHeartbeatSentAt(st, sent)
		if err := wire.Write(s, heartbeatRequest{seq}); err != nil {
			return err
		}
		var e heartbeatReply
		if err := wire.Read(s, maxHeartbeatSize, &e); err != nil {
			return err
		}
		h.setHeartbeatSentAt(st, time.Time{})
		h.clearUnansweredConns(toBoxID(c.RemotePeer()))
		if h.accessPolicy.isUnlockIdentity(toBoxID(c.RemotePeer())) {
			e.ObservedAddr = nil // a thief must not choose the addresses that this box publishes
		}
		if err := h.recordHeartbeatReply(st, time.Since(sent), e.ObservedAddr); err != nil {
			return err
		}
		if !h.waitForNextHeartbeat(ctx, st) {
			return ctx.Err()
		}
	}
}

// extendForLongPath returns how long to wait for the reply to a heartbeat on s. That is longer than
// timeout on a path such as a satellite line, but at most three times as long.
func extendForLongPath(timeout time.Duration, s Stream) time.Duration {
	conn := QUICConn(s)
	if conn == nil {
		return timeout
	}
	return min(max(timeout, minHeartbeatRounds*conn.ConnectionStats().MinRTT), 3*timeout)
}

// recordHeartbeatReply records the round-trip time from a heartbeat reply, and raw, the encoded
// address at which the peer sees this box. It returns [errOwnAddrChanged] if that address differs
// from the one first reported on the connection. The caller must then reconnect, because peers
// would otherwise direct their hole punches at the old address.
func (h *Host) recordHeartbeatReply(st *connHeartbeatState, rtt time.Duration, raw []byte) error {
	var observed netip.AddrPort
	if len(raw) > 0 && observed.UnmarshalBinary(raw) != nil {
		return errors.New("bad echo")
	}
	h.mu.Lock()
	first := st.smoothedRTT == 0
	st.lastRTT = rtt
	if first {
		st.smoothedRTT = rtt
	} else {
		st.smoothedRTT = (7*st.smoothedRTT + rtt) / 8 // RFC 6298
	}
	moved := st.ownAddrSeenByPeer.IsValid() && observed.IsValid() && observed != st.ownAddrSeenByPeer
	isNewAddr := !st.ownAddrSeenByPeer.IsValid() && observed.IsValid() && netaddr.IsPublic(observed.Addr())
	if isNewAddr {
		st.ownAddrSeenByPeer = observed
		h.observedAddrCounts[observed]++
	}
	h.mu.Unlock()
	if isNewAddr {
		sleep.Wake(h.republishAddrsSignal)
	}
	if first {
		h.notifyChanged()
	}
	if moved {
		return errOwnAddrChanged
	}
	return nil
}

// handleHeartbeats answers heartbeats. Each reply contains the address from which the sender's QUIC
// packets arrive.
func (h *Host) handleHeartbeats(_ context.Context, _ ident.BoxID, s Stream) {
	for {
		var b heartbeatRequest
		if err := wire.Read(s, maxHeartbeatSize, &b); err != nil {
			s.Reset()
			return
		}
		e := heartbeatReply{Seq: b.Seq}
		if from := remoteQUICAddr(s); from.IsValid() {
			e.ObservedAddr, _ = from.MarshalBinary() // never fails
		}
		s.SetWriteDeadline(time.Now().Add(maxMissedHeartbeats * h.cfg.HeartbeatInterval))
		if err := wire.Write(s, e); err != nil {
			s.Reset()
			return
		}
	}
}

// remoteQUICAddr returns the address from which the peer's QUIC packets currently arrive, which
// changes when the connection migrates to a new path. It returns the zero value if the stream does
// not use QUIC.
func remoteQUICAddr(s Stream) netip.AddrPort {
	q := QUICConn(s)
	if q == nil {
		return netip.AddrPort{}
	}
	udp, ok := q.RemoteAddr().(*net.UDPAddr)
	if !ok {
		return netip.AddrPort{}
	}
	a := udp.AddrPort()
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}

func isTimeout(err error) bool {
	e, ok := errors.AsType[net.Error](err)
	return ok && e.Timeout() || errors.Is(err, context.DeadlineExceeded)
}
