package pair

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/provision/wire"
)

const (
	maxTickets        = 256
	maxTicketFileSize = 256 << 10
	maxWrongProofs    = 5                   // wrong proofs until a ticket is burnt
	joinWindowGrace   = 10 * time.Minute    // the door stays open so long after a ticket's end, to say why
	ticketRetention   = 60 * 24 * time.Hour // ended tickets, to say why
)

// TicketState says what became of a ticket. Its numbers are stored and never change.
type TicketState uint8

const (
	TicketOpen    TicketState = 0 // may be used, unless it has expired
	TicketUsed    TicketState = 1
	TicketRevoked TicketState = 2
	TicketLocked  TicketState = 3
)

// IssuedTicket is a ticket that this box made. Its times are by the clock of this machine.
type IssuedTicket struct {
	ID            string
	IssuedAt      time.Time
	ExpiresAt     time.Time
	State         TicketState
	Box           ident.BoxID  // that used it; while Open, that the circle was asked to let in
	WrongProofs   int          // wrong proofs so far
	AutoApprove   bool         // nobody is asked
	GiftRecipient string       // whom the box is for, empty: no gift
	OutdatedBox   *OutdatedBox // that came with it lately, since this box started; nil: none. Not to be changed.
}

// ticketRecord is a ticket as the Desk keeps it: without the secret.
type ticketRecord struct {
	ID          string         `cbor:"1,keyasint"`
	ProofKey    [32]byte       `cbor:"2,keyasint"` // deriveProofKey
	Circle      ident.CircleID `cbor:"3,keyasint"`
	IssuedAt    int64          `cbor:"4,keyasint"` // times in milliseconds since 1970
	ExpiresAt   int64          `cbor:"5,keyasint"`
	EndedAt     int64          `cbor:"6,keyasint,omitempty"`
	State       TicketState    `cbor:"7,keyasint,omitempty"`
	Box         ident.BoxID    `cbor:"8,keyasint,omitempty"`
	WrongProofs int            `cbor:"9,keyasint,omitempty"`
	AutoApprove bool           `cbor:"10,keyasint,omitempty"`

	DisclosedAccounts []ident.AccountID `cbor:"11,keyasint,omitempty"` // whose sealed key its holder has seen

	GiftRecipient string `cbor:"12,keyasint,omitempty"`

	Reserved bool `cbor:"13,keyasint,omitempty"` // to Box; from level 2 on

	issuedThisRun bool // made since the start
}

// shiftedBy returns the ticket with dates that are so many milliseconds later.
func (s ticketRecord) shiftedBy(millis int64) ticketRecord {
	s.IssuedAt, s.ExpiresAt = s.IssuedAt+millis, s.ExpiresAt+millis
	if s.State != TicketOpen {
		s.EndedAt += millis
	}
	return s
}

// validUntil is when the ticket stopped, or will stop, being good.
func (s ticketRecord) validUntil() int64 {
	if s.State != TicketOpen {
		return s.EndedAt
	}
	return s.ExpiresAt
}

func (s ticketRecord) toIssuedTicket(o *OutdatedBox) IssuedTicket {
	return IssuedTicket{s.ID, time.UnixMilli(s.IssuedAt), time.UnixMilli(s.ExpiresAt), s.State, s.Box, s.WrongProofs, s.AutoApprove, s.GiftRecipient, o}
}

// ticketStore keeps tickets in memory and in one file. The Desk's lock guards it.
type ticketStore struct {
	path    string // "" = memory only
	tickets map[string]ticketRecord
}

// openTicketStore reads the tickets. Those that cannot be read are unknown from now on: people invite again.
func openTicketStore(dir string, log *slog.Logger) *ticketStore {
	b := &ticketStore{tickets: map[string]ticketRecord{}}
	if dir == "" {
		return b
	}
	b.path = filepath.Join(dir, statedir.TicketsFile)
	raw, err := atomicfile.ReadWithBackup(b.path, maxTicketFileSize)
	if errors.Is(err, fs.ErrNotExist) {
		return b
	}
	var all []ticketRecord
	if err == nil {
		err = wire.Unmarshal(raw, &all)
	}
	if err != nil {
		log.Warn("tickets unreadable, begun anew", "err", err)
		return b
	}
	for _, s := range all {
		b.tickets[s.ID] = s
	}
	return b
}

// put keeps s on disk, or changes nothing.
func (b *ticketStore) put(s ticketRecord, now time.Time) error {
	next := maps.Clone(b.tickets)
	next[s.ID] = s
	full := len(next) > maxTickets
	maps.DeleteFunc(next, func(_ string, s ticketRecord) bool {
		unusedGift := s.GiftRecipient != "" && s.State == TicketOpen // it may be in the post, and the clock wrong
		return now.Sub(time.UnixMilli(s.validUntil())) > ticketRetention && (full || !unusedGift)
	})
	if len(next) > maxTickets {
		return fmt.Errorf("keep ticket: more than %d", maxTickets)
	}
	return b.replaceAll(next)
}

// shiftTimestamps moves the dates of the fresh tickets, in memory also when the disk takes nothing.
func (b *ticketStore) shiftTimestamps(millis int64) error {
	changed := false
	for id, s := range b.tickets {
		if s.issuedThisRun {
			b.tickets[id], changed = s.shiftedBy(millis), true
		}
	}
	if !changed {
		return nil
	}
	return b.replaceAll(b.tickets)
}

// replaceAll replaces all tickets, on disk first.
func (b *ticketStore) replaceAll(next map[string]ticketRecord) error {
	if b.path != "" {
		if err := atomicfile.WriteWithBackup(b.path, wire.MustMarshal(sortedTickets(next))); err != nil {
			return fmt.Errorf("keep ticket: %w", err)
		}
	}
	b.tickets = next
	return nil
}

// sortedTickets returns the tickets, the oldest first.
func sortedTickets(m map[string]ticketRecord) []ticketRecord {
	return slices.SortedFunc(maps.Values(m), func(a, b ticketRecord) int {
		return cmp.Or(cmp.Compare(a.IssuedAt, b.IssuedAt), cmp.Compare(a.ID, b.ID))
	})
}

// findUsable returns a ticket that from may use in the circle.
func (b *ticketStore) findUsable(id string, from ident.BoxID, circle ident.CircleID, now time.Time) (ticketRecord, *RefusalError) {
	s, ok := b.tickets[id]
	switch {
	case !ok:
		return s, &RefusalError{CodeTicketUnknown}
	case s.Circle != circle:
		return s, &RefusalError{CodeWrongCircle}
	case s.State == TicketUsed && s.Box == from:
		return s, nil // it was let in and comes for the welcome
	case s.State == TicketUsed, s.Reserved && s.Box != from:
		return s, &RefusalError{CodeTicketUsed}
	case s.State == TicketRevoked:
		return s, &RefusalError{CodeTicketRevoked}
	case s.State == TicketLocked:
		return s, &RefusalError{CodeTicketLocked}
	case now.UnixMilli() >= s.ExpiresAt:
		return s, &RefusalError{CodeTicketExpired}
	}
	return s, nil
}

// joinWindowEnd returns until when strangers must be let in: to use a ticket, to fetch a
// welcome again, or to hear why not.
func (b *ticketStore) joinWindowEnd(now time.Time) time.Time {
	var until int64
	for _, s := range b.tickets {
		if s.EndedAt <= now.Add(GiftTicketTTL).UnixMilli() { // else a clock was wrong, and it would stay open for years
			until = max(until, s.validUntil())
		}
	}
	if until == 0 {
		return time.Time{}
	}
	return time.UnixMilli(until).Add(joinWindowGrace)
}
