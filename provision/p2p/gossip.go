package p2p

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/network"

	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/sleep"
	"redhen/provision/wire"
)

const addrBookProtocol = "/redhen/book/1"

// gossipAddrRecords sends the member of link l the signed address records of all boxes, except those
// that it has already received over the connection c. It returns the delay until the next check.
func (h *Host) gossipAddrRecords(ctx context.Context, l *memberLink, c network.Conn) time.Duration {
	if h.cfg.IsLocked {
		// The box may have signed its last record while it shut down, without relays and public
		// addresses. That record must not replace the one with which the members will find it.
		return linkCheckInterval
	}
	if l.gossipConn != c {
		l.gossipConn, l.sentRecordSeqs, l.lastGossipAt = c, nil, time.Time{}
	}
	var only []ident.BoxID
	if h.isBackupHost() {
		only = []ident.BoxID{h.self, l.box}
	}
	records, next := h.addrBook.UnsentRecords(l.sentRecordSeqs, only...)
	if len(records) == 0 {
		return linkCheckInterval
	}
	if wait := minRedialDelay - time.Since(l.lastGossipAt); wait > 0 {
		return wait
	}
	l.lastGossipAt = time.Now()
	if err := h.sendAddrRecords(ctx, l.box, records); err != nil {
		return minRedialDelay // retry: the peer may not know us yet, and heartbeats detect a broken connection
	}
	l.sentRecordSeqs = next
	return linkCheckInterval
}

// sendAddrRecords sends address records to a box. It returns nil once that box has accepted them.
func (h *Host) sendAddrRecords(ctx context.Context, to ident.BoxID, records [][]byte) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	s, err := h.Open(ctx, to, addrBookProtocol)
	if err != nil {
		return err
	}
	defer s.Reset()
	s.SetDeadline(time.Now().Add(dialTimeout))
	if err := wire.Write(s, records); err != nil {
		return err
	}
	if err := s.CloseWrite(); err != nil {
		return err
	}
	if _, err := s.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		return fmt.Errorf("address records not accepted: %w", err)
	}
	return nil
}

// handleAddrRecords stores the signed address records that a member sends. If any of them are new, it
// triggers their forwarding to the other members.
func (h *Host) handleAddrRecords(_ context.Context, from ident.BoxID, s Stream) {
	s.SetDeadline(time.Now().Add(dialTimeout))
	var records [][]byte
	if err := wire.Read(s, addrbook.MaxBookBytes, &records); err != nil {
		s.Reset()
		return
	}
	anyNew := false
	for _, raw := range records[:min(len(records), 2*p2papi.MaxMembers)] {
		box, isNew, err := h.addrBook.Put(raw, h.accessPolicy.isMember)
		if err != nil {
			h.log.Warn("address record refused", "box", from.Short(), "err", err)
			s.Reset()
			return
		}
		if isNew {
			anyNew = true
			h.notifyNewRoute(box)
		}
	}
	if anyNew {
		sleep.Wake(h.republishAddrsSignal)
		sleep.Wake(h.rentedRelayState.wake)
		h.wakeAllLinks()
		h.notifyChanged()
	}
}

// OwnAddrRecord returns the latest signed address record of this box. The record lists its
// addresses and the relays through which it is reachable.
func (h *Host) OwnAddrRecord() []byte { return h.addrBook.OwnRecord() }

// AddAddrRecord stores the address record of a member. The record is signed, so it may come from
// any source.
func (h *Host) AddAddrRecord(raw []byte) error {
	box, isNew, err := h.addrBook.Put(raw, h.accessPolicy.isMember)
	if err != nil {
		return err
	}
	if isNew {
		h.notifyNewRoute(box)
		sleep.Wake(h.republishAddrsSignal)
		sleep.Wake(h.rentedRelayState.wake)
		h.notifyChanged()
	}
	return nil
}
