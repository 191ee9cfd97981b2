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
	"redhen/provision/wire"
)

const addrBookProtocol = "/redhen/book/1"

// gossipRecords sends the records that the other end lacks, and returns when to look again.
func (h *Host) gossipRecords(ctx context.Context, l *memberLink, c network.Conn) time.Duration {
	if l.gossipConn != c {
		l.gossipConn, l.sentRecordSeqs, l.lastGossip = c, nil, time.Time{}
	}
	records, next := h.addrBook.UnsentRecords(l.sentRecordSeqs)
	if len(records) == 0 {
		return linkCheckInterval
	}
	if wait := minRedialDelay - time.Since(l.lastGossip); wait > 0 {
		return wait
	}
	l.lastGossip = time.Now()
	if err := h.sendRecords(ctx, l.box, records); err != nil {
		return minRedialDelay // not a member there yet, or a bad path, which beats find out
	}
	l.sentRecordSeqs = next
	return linkCheckInterval
}

// sendRecords returns nil once the other end has taken the records.
func (h *Host) sendRecords(ctx context.Context, to ident.BoxID, records [][]byte) error {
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
		return fmt.Errorf("records not taken: %w", err)
	}
	return nil
}

// handleRecords takes records and passes news on.
func (h *Host) handleRecords(_ context.Context, from ident.BoxID, s Stream) {
	s.SetDeadline(time.Now().Add(dialTimeout))
	var records [][]byte
	if err := wire.Read(s, addrbook.MaxBookSize, &records); err != nil {
		s.Reset()
		return
	}
	anyNew := false
	for _, raw := range records[:min(len(records), 2*MaxMembers)] {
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
		trySignal(h.republishSignal)
		trySignal(h.rentedRelays.wake)
		h.wakeAllLinks()
		h.notifyChanged()
	}
}

// OwnAddrRecord returns what this box signed of itself last: its addresses, and the relays
// through which it is reached.
func (h *Host) OwnAddrRecord() []byte { return h.addrBook.OwnRecord() }

// AddAddrRecord takes the record of a member from any hand, as it is signed.
func (h *Host) AddAddrRecord(raw []byte) error {
	box, isNew, err := h.addrBook.Put(raw, h.accessPolicy.isMember)
	if err != nil {
		return err
	}
	if isNew {
		h.notifyNewRoute(box)
		trySignal(h.republishSignal)
		trySignal(h.rentedRelays.wake)
		h.notifyChanged()
	}
	return nil
}
