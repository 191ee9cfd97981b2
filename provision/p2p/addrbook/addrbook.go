// Package addrbook stores the addresses at which the boxes of a circle can be reached. Each box
// signs its own address record, the newest record of a box wins, and every box forwards all records
// to the others.
package addrbook

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/provision/wire"
)

const (
	recordSigningPurpose = "redhen address record"
	maxRecordSize        = 2 << 10 // bytes, including the signature
	maxAddrsPerRecord    = 16      // per record
	maxBoxes             = 128     // the members of a circle, plus as many departed boxes

	// MaxMemberRelays is the maximum number of circle members that a box may list as its relays in
	// its address record. MaxRentedRelays is the same limit for relay servers that belong to no
	// circle.
	MaxMemberRelays = 8
	MaxRentedRelays = 2

	// MaxBookBytes is the maximum size in bytes of the address book file, and of the records that
	// one box sends to another.
	MaxBookBytes = maxBoxes*maxRecordSize + 1024
)

var errBadRecord = errors.New("bad address record")

// addrRecord describes how a box can be reached. The box signs the record, and the record with the
// highest Seq wins.
type addrRecord struct {
	Box               ident.BoxID          `cbor:"1,keyasint"`
	Seq               int64                `cbor:"2,keyasint"`           // Unix milliseconds; strictly increasing
	Addrs             [][]byte             `cbor:"3,keyasint,omitempty"` // encoded netip.AddrPort values, for both TCP and QUIC
	MemberRelays      []ident.BoxID        `cbor:"4,keyasint,omitempty"` // members that relay to the box
	PairingUntil      int64                `cbor:"5,keyasint,omitempty"` // Unix milliseconds until which the box accepts unknown peers for pairing
	ReachableAddrMask uint16               `cbor:"6,keyasint,omitempty"` // bit i is set if Addrs[i] was reached from the internet
	InboundObstacle   Obstacle             `cbor:"7,keyasint,omitempty"` // may be a newer value that this version does not know
	RentedRelays      []encodedRentedRelay `cbor:"8,keyasint,omitempty"` // relays outside the circle that relay to the box
}

type signedRecord struct {
	EncodedRecord []byte `cbor:"1,keyasint"`
	Sig           []byte `cbor:"2,keyasint"`
}

// verifiedRecord holds a verified record, its decoded addresses and its signed encoding.
type verifiedRecord struct {
	addrRecord
	addrs        []netip.AddrPort
	rentedRelays []RentedRelay
	raw          []byte
}

// decodeRecord decodes and verifies a signed record of at most maxRecordSize bytes.
func decodeRecord(raw []byte) (verifiedRecord, error) {
	var s signedRecord
	e := verifiedRecord{raw: raw}
	if len(raw) > maxRecordSize {
		return e, fmt.Errorf("%w: %d bytes", errBadRecord, len(raw))
	}
	if err := wire.Unmarshal(raw, &s); err != nil {
		return e, fmt.Errorf("%w: %w", errBadRecord, err)
	}
	if err := wire.Unmarshal(s.EncodedRecord, &e.addrRecord); err != nil {
		return e, fmt.Errorf("%w: %w", errBadRecord, err)
	}
	if len(e.Addrs) > maxAddrsPerRecord || len(e.MemberRelays) > MaxMemberRelays || len(e.RentedRelays) > MaxRentedRelays || e.Seq < 0 {
		return e, fmt.Errorf("%w: over the limits", errBadRecord)
	}
	if !ident.Verify(e.Box.PublicKey(), recordSigningPurpose, s.EncodedRecord, s.Sig) {
		return e, fmt.Errorf("%w: wrong signature", errBadRecord)
	}
	for _, b := range e.Addrs {
		var a netip.AddrPort
		if err := a.UnmarshalBinary(b); err != nil || !a.IsValid() || a.Port() == 0 || a.Addr().Zone() != "" {
			return e, fmt.Errorf("%w: bad address", errBadRecord)
		}
		e.addrs = append(e.addrs, a)
	}
	for _, r := range e.MemberRelays {
		if _, err := ident.ParseBoxID(string(r)); err != nil {
			return e, fmt.Errorf("%w: bad relay", errBadRecord)
		}
	}
	for _, r := range e.RentedRelays {
		relay, err := r.decode()
		if err != nil {
			return e, fmt.Errorf("%w: bad relay", errBadRecord)
		}
		e.rentedRelays = append(e.rentedRelays, relay)
	}
	return e, nil
}

// Book stores the newest address record of every known box, including this one, in memory and in
// one file.
type Book struct {
	key  ident.Key
	self ident.BoxID
	path string // empty if the book is not persisted
	log  *slog.Logger

	saveMu sync.Mutex // held during a save, so that a second Save waits until the records are on disk

	mu                   sync.Mutex
	recordsByBox         map[ident.BoxID]verifiedRecord
	maxOwnSeqHeldByPeers int64 // highest Seq among our earlier records that peers sent back; a new record must exceed it
	dirty                bool
	needsUrgentSave      bool // a peer's addresses changed, and we need them to find it after a power cut
}

// Open loads the address book in dir for the box whose private key is key. If the file is corrupt,
// Open starts with an empty book: the first member that connects sends all records again, and their
// loss must not stop a box from starting.
func Open(dir string, key ident.Key, log *slog.Logger) (*Book, error) {
	b := &Book{key: key, self: key.BoxID(), log: log, recordsByBox: map[ident.BoxID]verifiedRecord{}}
	if dir == "" {
		return b, nil
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("open address book: %w", err)
	}
	b.path = filepath.Join(dir, statedir.PeerAddressesFile)
	raw, err := atomicfile.ReadWithBackup(b.path, MaxBookBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return b, nil
	}
	if err == nil {
		err = b.load(raw)
	}
	if err != nil {
		log.Warn("cannot read address book, starting with an empty one", "err", err)
	}
	return b, nil
}

// ReadBoxIDs returns the boxes that have a record in the address book in dir, including the box
// that owns the book. It returns nil if the book cannot be read.
func ReadBoxIDs(dir string) []ident.BoxID {
	b := &Book{recordsByBox: map[ident.BoxID]verifiedRecord{}}
	if raw, err := atomicfile.Read(filepath.Join(dir, statedir.PeerAddressesFile), MaxBookBytes); err != nil || b.load(raw) != nil {
		return nil
	}
	return slices.Sorted(maps.Keys(b.recordsByBox))
}

func (b *Book) load(raw []byte) error {
	var records [][]byte
	if err := wire.Unmarshal(raw, &records); err != nil {
		return err
	}
	for _, r := range records {
		if e, err := decodeRecord(r); err == nil {
			b.recordsByBox[e.Box] = e
		}
	}
	return nil
}

// Put verifies a signed record and stores it if want accepts its box and the record is newer than
// the stored one. It returns the box and whether the record was stored.
func (b *Book) Put(raw []byte, want func(ident.BoxID) bool) (ident.BoxID, bool, error) {
	e, err := decodeRecord(raw)
	if err != nil {
		return "", false, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if e.Box == b.self && !slices.Equal(raw, b.recordsByBox[b.self].raw) {
		b.maxOwnSeqHeldByPeers = max(b.maxOwnSeqHeldByPeers, e.Seq)
	}
	if e.Box == b.self || !want(e.Box) || b.recordsByBox[e.Box].Seq >= e.Seq {
		return e.Box, false, nil
	}
	b.needsUrgentSave = b.needsUrgentSave || !slices.Equal(b.recordsByBox[e.Box].addrs, e.addrs)
	b.recordsByBox[e.Box] = e
	b.dirty = true
	return e.Box, true, nil
}

// UpdateOwnRecord signs a new address record for this box if the record's contents have changed or
// peers hold a record of this box with a higher sequence number. It reports whether it signed a
// record. addrs are the addresses of this box, relays are the members that relay to it,
// pairingUntil is the time until which it accepts unknown peers for pairing, and reach says how it
// can be reached from the internet.
func (b *Book) UpdateOwnRecord(addrs []netip.AddrPort, relays []ident.BoxID, pairingUntil time.Time, reach InboundReachability) bool {
	rec := addrRecord{Box: b.self, MemberRelays: relays[:min(len(relays), MaxMemberRelays)], InboundObstacle: reach.Obstacle}
	addrs = addrs[:min(len(addrs), maxAddrsPerRecord)]
	for _, r := range reach.RentedRelays {
		raw, _ := r.Addr.MarshalBinary() // never fails
		rec.RentedRelays = append(rec.RentedRelays, encodedRentedRelay{r.Box, raw})
	}
	for i, a := range addrs {
		raw, _ := a.MarshalBinary() // never fails
		rec.Addrs = append(rec.Addrs, raw)
		if slices.Contains(reach.ReachableAddrs, a) {
			rec.ReachableAddrMask |= 1 << i
		}
	}
	if time.Now().Before(pairingUntil) {
		rec.PairingUntil = pairingUntil.UnixMilli()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	old, ok := b.recordsByBox[b.self]
	if ok && old.Seq > b.maxOwnSeqHeldByPeers && slices.Equal(old.addrs, addrs) && slices.Equal(old.MemberRelays, rec.MemberRelays) && old.PairingUntil == rec.PairingUntil &&
		old.ReachableAddrMask == rec.ReachableAddrMask && old.InboundObstacle == rec.InboundObstacle && slices.Equal(old.rentedRelays, reach.RentedRelays) {
		return false
	}
	rec.Seq = max(time.Now().UnixMilli(), old.Seq+1, b.maxOwnSeqHeldByPeers+1)
	body := wire.MustMarshal(rec)
	raw := wire.MustMarshal(signedRecord{body, b.key.Sign(recordSigningPurpose, body)})
	b.recordsByBox[b.self] = verifiedRecord{addrRecord: rec, addrs: slices.Clone(addrs), rentedRelays: reach.RentedRelays, raw: raw}
	b.dirty = true
	return true
}

// Addrs returns the addresses in the latest record of box.
func (b *Book) Addrs(box ident.BoxID) []netip.AddrPort {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.recordsByBox[box].addrs)
}

// MemberRelays returns the circle members that relay to box, according to its latest address
// record.
func (b *Book) MemberRelays(box ident.BoxID) []ident.BoxID {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.recordsByBox[box].MemberRelays)
}

// OwnRecord returns the signed record of this box, or nil if there is none yet.
func (b *Book) OwnRecord() []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.recordsByBox[b.self].raw
}

// RentedRelays returns the relay servers outside the circle that relay to box, according to its
// latest address record.
func (b *Book) RentedRelays(box ident.BoxID) []RentedRelay {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.recordsByBox[box].rentedRelays)
}

// AllRentedRelays returns the relay servers that all other boxes list in their address records,
// without duplicates and in a deterministic order.
func (b *Book) AllRentedRelays() (out []RentedRelay) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, box := range slices.Sorted(maps.Keys(b.recordsByBox)) {
		for _, r := range b.recordsByBox[box].rentedRelays {
			if box != b.self && !slices.Contains(out, r) {
				out = append(out, r)
			}
		}
	}
	return out
}

// TimeLowerBound returns a lower bound for the current time. The sequence numbers of address
// records are timestamps, and the bound is the latest time that the records of both this box and at
// least one other box have reached. One box's record is not enough: sequence numbers never
// decrease, so they stay in the future once that box's clock has been ahead.
func (b *Book) TimeLowerBound() (last time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for box, e := range b.recordsByBox {
		if at := time.UnixMilli(min(e.Seq, b.recordsByBox[b.self].Seq)); box != b.self && at.After(last) {
			last = at
		}
	}
	return last
}

// HasReachablePeer reports whether any other box was reachable from the internet according to its
// latest record.
func (b *Book) HasReachablePeer() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for box, e := range b.recordsByBox {
		if box != b.self && e.InboundObstacle == ObstacleNone {
			return true
		}
	}
	return false
}

// Reachability returns the reachability information in the latest record of box.
func (b *Book) Reachability(box ident.BoxID) InboundReachability {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.recordsByBox[box]
	r := InboundReachability{Obstacle: e.InboundObstacle}
	for i, a := range e.addrs {
		if e.ReachableAddrMask&(1<<i) != 0 {
			r.ReachableAddrs = append(r.ReachableAddrs, a)
		}
	}
	return r
}

// PairingWindowEnd returns the time until which box accepts unknown peers for pairing, as measured
// by that box's own clock. It returns the zero time if the address record of box says that it
// accepts none.
func (b *Book) PairingWindowEnd(box ident.BoxID) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	if until := b.recordsByBox[box].PairingUntil; until != 0 {
		return time.UnixMilli(until)
	}
	return time.Time{}
}

// UnsentRecords returns the address records that a peer has not yet received, ordered by box ID.
// sent maps each box to the sequence number of its newest record that the peer has received. The
// second result is the map to use in place of sent once the records have been delivered.
// If only names any boxes, the records of all others are left out.
func (b *Book) UnsentRecords(sent map[ident.BoxID]int64, only ...ident.BoxID) ([][]byte, map[ident.BoxID]int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	next := maps.Clone(sent)
	if next == nil {
		next = map[ident.BoxID]int64{}
	}
	var out [][]byte
	for _, box := range slices.Sorted(maps.Keys(b.recordsByBox)) {
		if e := b.recordsByBox[box]; e.Seq > sent[box] && (only == nil || slices.Contains(only, box)) {
			out = append(out, e.raw)
			next[box] = e.Seq
		}
	}
	return out, next
}

// Retain removes the address record of every box for which want returns false. The record of this
// box is always kept.
func (b *Book) Retain(want func(ident.BoxID) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for box := range b.recordsByBox {
		if box != b.self && !want(box) {
			delete(b.recordsByBox, box)
			b.dirty = true
		}
	}
}

// TimeUntilSave returns how much longer the address book may stay unsaved, given the time of the
// last save. Zero means that it should be saved now. If another box's addresses have changed, the
// next save is due one second after the last one. Other changes may wait a minute.
func (b *Book) TimeUntilSave(lastSaved time.Time) time.Duration {
	const normalSaveDelay, urgentSaveDelay = time.Minute, time.Second
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case !b.dirty:
		return normalSaveDelay
	case b.needsUrgentSave:
		return max(0, urgentSaveDelay-time.Since(lastSaved))
	}
	return max(0, normalSaveDelay-time.Since(lastSaved))
}

// Save writes the book to disk if it has changed.
func (b *Book) Save() error {
	b.saveMu.Lock()
	defer b.saveMu.Unlock()
	b.mu.Lock()
	dirty := b.dirty && b.path != ""
	b.dirty, b.needsUrgentSave = false, false
	b.mu.Unlock()
	if !dirty {
		return nil
	}
	records, _ := b.UnsentRecords(nil)
	if err := atomicfile.WriteWithBackup(b.path, wire.MustMarshal(records)); err != nil {
		b.mu.Lock()
		b.dirty = true // retry in a minute
		b.mu.Unlock()
		return fmt.Errorf("save address book: %w", err)
	}
	return nil
}
