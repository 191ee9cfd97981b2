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
	maxTickets               = 256
	maxTicketFileSize        = 256 << 10
	maxWrongProofs           = 5                   // an invitation is locked after this many wrong proofs of its secret
	pairingWindowGracePeriod = 10 * time.Minute    // boxes can connect this long after an invitation ends, to learn why it fails
	ticketRetention          = 60 * 24 * time.Hour // used, revoked or expired invitations are kept this long to explain refusals
)

// TicketState is the state of an issued invitation (ticket). The values are stored on disk and must
// never change.
type TicketState uint8

const (
	TicketOpen    TicketState = 0 // usable, unless the ticket has expired
	TicketUsed    TicketState = 1
	TicketRevoked TicketState = 2
	TicketLocked  TicketState = 3
)

// IssuedTicket describes an invitation (ticket) that this box issued. Its times refer to this
// machine's clock.
type IssuedTicket struct {
	ID              string
	IssuedAt        time.Time
	ExpiresAt       time.Time
	State           TicketState
	JoinerBox       ident.BoxID // the box that used the ticket or, while TicketOpen, is being admitted with it
	WrongProofCount int
	AutoApprove     bool         // a box with this ticket is admitted without a user's approval
	GiftRecipient   string       // who a gift box is for; empty for an ordinary invitation
	OutdatedBox     *OutdatedBox // a box that recently was too old to join with it, or nil; not persisted; read-only
}

// ticketRecord is an invitation (ticket) as the Inviter stores it, without the secret.
type ticketRecord struct {
	ID              string         `cbor:"1,keyasint"`
	ProofKey        [32]byte       `cbor:"2,keyasint"` // from deriveProofKey
	CircleID        ident.CircleID `cbor:"3,keyasint"`
	IssuedAt        int64          `cbor:"4,keyasint"` // IssuedAt, ExpiresAt and EndedAt are in Unix milliseconds
	ExpiresAt       int64          `cbor:"5,keyasint"`
	EndedAt         int64          `cbor:"6,keyasint,omitempty"`
	State           TicketState    `cbor:"7,keyasint,omitempty"`
	JoinerBox       ident.BoxID    `cbor:"8,keyasint,omitempty"`
	WrongProofCount int            `cbor:"9,keyasint,omitempty"`
	AutoApprove     bool           `cbor:"10,keyasint,omitempty"`

	KeyDisclosedAccounts []ident.AccountID `cbor:"11,keyasint,omitempty"` // accounts whose encrypted private key was sent to a box with this ticket

	GiftRecipient string `cbor:"12,keyasint,omitempty"`

	IsReservedForJoiner bool `cbor:"13,keyasint,omitempty"` // only JoinerBox may use the ticket; needs data format version 2

	wasIssuedByThisProcess bool        // issued since this process started
	rejectedBox            ident.BoxID // the box whose rejection revoked the ticket; not stored
}

// shiftedBy returns a copy of the ticket whose timestamps are later by the given number of
// milliseconds.
func (r ticketRecord) shiftedBy(millis int64) ticketRecord {
	r.IssuedAt, r.ExpiresAt = r.IssuedAt+millis, r.ExpiresAt+millis
	if r.State != TicketOpen {
		r.EndedAt += millis
	}
	return r
}

// validUntil returns the time, in Unix milliseconds, at which the ticket became or will become
// invalid.
func (r ticketRecord) validUntil() int64 {
	if r.State != TicketOpen {
		return r.EndedAt
	}
	return r.ExpiresAt
}

func (r ticketRecord) toIssuedTicket(o *OutdatedBox) IssuedTicket {
	return IssuedTicket{r.ID, time.UnixMilli(r.IssuedAt), time.UnixMilli(r.ExpiresAt), r.State, r.JoinerBox, r.WrongProofCount, r.AutoApprove, r.GiftRecipient, o}
}

// ticketStore holds the issued invitations (tickets) in memory and in one file. Inviter.mu guards
// it.
type ticketStore struct {
	path    string // "" keeps the tickets in memory only
	tickets map[string]ticketRecord
}

// openTicketStore loads the tickets from dir. If the file is unreadable, the store starts empty,
// and users have to issue new tickets.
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
		log.Warn("cannot read tickets, starting with none", "err", err)
		return b
	}
	for _, s := range all {
		b.tickets[s.ID] = s
	}
	return b
}

// put stores s durably and prunes old tickets. If it fails, nothing is changed.
func (t *ticketStore) put(s ticketRecord, now time.Time) error {
	next := maps.Clone(t.tickets)
	next[s.ID] = s
	full := len(next) > maxTickets
	maps.DeleteFunc(next, func(_ string, s ticketRecord) bool {
		unusedGift := s.GiftRecipient != "" && s.State == TicketOpen // keep it: the gift box may be in the mail, and our clock may be wrong
		return now.Sub(time.UnixMilli(s.validUntil())) > ticketRetention && (full || !unusedGift)
	})
	if len(next) > maxTickets {
		return fmt.Errorf("store ticket: more than %d", maxTickets)
	}
	return t.replaceAll(next)
}

// shiftTimestamps shifts the timestamps of the invitations (tickets) that this process issued by
// millis milliseconds, to compensate for a jump of the wall clock. The change takes effect in
// memory even if the write to disk fails.
func (t *ticketStore) shiftTimestamps(millis int64) error {
	changed := false
	for id, s := range t.tickets {
		if s.wasIssuedByThisProcess {
			t.tickets[id], changed = s.shiftedBy(millis), true
		}
	}
	if !changed {
		return nil
	}
	return t.replaceAll(t.tickets)
}

// replaceAll replaces all tickets, first on disk and then in memory.
func (t *ticketStore) replaceAll(next map[string]ticketRecord) error {
	if t.path != "" {
		if err := atomicfile.WriteWithBackup(t.path, wire.MustMarshal(sortedTickets(next))); err != nil {
			return fmt.Errorf("store ticket: %w", err)
		}
	}
	t.tickets = next
	return nil
}

// sortedTickets returns the tickets, oldest first.
func sortedTickets(m map[string]ticketRecord) []ticketRecord {
	return slices.SortedFunc(maps.Values(m), func(a, b ticketRecord) int {
		return cmp.Or(cmp.Compare(a.IssuedAt, b.IssuedAt), cmp.Compare(a.ID, b.ID))
	})
}

// findUsable returns the invitation (ticket) with the given ID. It also returns a refusal unless
// from, the box that presents the ticket, may use it to join circle.
func (t *ticketStore) findUsable(id string, from ident.BoxID, circle ident.CircleID, now time.Time) (ticketRecord, *RefusalError) {
	s, ok := t.tickets[id]
	switch {
	case !ok:
		return s, &RefusalError{CodeTicketUnknown}
	case s.CircleID != circle:
		return s, &RefusalError{CodeWrongCircle}
	case s.State == TicketUsed && s.JoinerBox == from:
		return s, nil // the box was admitted and is fetching the Welcome message again
	case s.State == TicketUsed, s.IsReservedForJoiner && s.JoinerBox != from:
		return s, &RefusalError{CodeTicketUsed}
	case s.State == TicketRevoked && s.rejectedBox == from:
		return s, &RefusalError{CodeRejectedByUser}
	case s.State == TicketRevoked:
		return s, &RefusalError{CodeTicketRevoked}
	case s.State == TicketLocked:
		return s, &RefusalError{CodeTicketLocked}
	case now.UnixMilli() >= s.ExpiresAt:
		return s, &RefusalError{CodeTicketExpired}
	}
	return s, nil
}

// pairingWindowEnd returns the time until which boxes that are not members must be able to connect.
// They connect to use an invitation, to fetch their Welcome message again, or to learn why they are
// refused.
func (t *ticketStore) pairingWindowEnd(now time.Time) time.Time {
	var until int64
	for _, s := range t.tickets {
		if s.EndedAt <= now.Add(GiftTicketTTL).UnixMilli() { // a far-future time from a wrong clock would let unknown peers connect for years
			until = max(until, s.validUntil())
		}
	}
	if until == 0 {
		return time.Time{}
	}
	return time.UnixMilli(until).Add(pairingWindowGracePeriod)
}
