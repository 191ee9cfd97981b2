package partner

import (
	"context"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/pair"
	"redhen/provision/pair/ticket"
)

const (
	// TicketTTL is how long a ticket is valid, unless it is for a gift.
	TicketTTL = 24 * time.Hour
	// readTTL is how long the approval of a restore ticket lets its holder read.
	readTTL = 14 * 24 * time.Hour
	// endedRetention is how long an ended pairing is kept, so that both sides learn the outcome.
	endedRetention = time.Hour
	// maxPartners limits the stored backups, and separately the pairings.
	maxPartners = 12
)

// Stage says how far a pairing is. The values are stored, sent and printed.
type Stage string

// The stages of a pairing.
const (
	StageConnecting Stage = "connecting" // the two boxes have not met yet
	StageComparing  Stage = "comparing"  // this side has to compare the words and approve
	StageApproved   Stage = "approved"   // this side waits for the other
	StageDone       Stage = "done"
	StageExpired    Stage = "expired"
	StageCancelled  Stage = "cancelled"
	StageUsed       Stage = "used" // another box has used the ticket
)

// Pairing is one side's view of a ticket. The inviter has issued it, and the joiner has scanned it.
type Pairing struct {
	ID          string                  `json:"id"` // that of the ticket
	Stage       Stage                   `json:"stage"`
	IsInviter   bool                    `json:"inviter,omitempty"`
	IsRestore   bool                    `json:"restore,omitempty"`
	IsReadOnly  bool                    `json:"read_only,omitempty"` // a restore that revokes nothing
	IsGift      bool                    `json:"gift,omitempty"`
	PartnerName string                  `json:"name,omitempty"`
	Words       []pair.VerificationWord `json:"words,omitempty"`
	QuotaBytes  int64                   `json:"quota,omitempty"`      // the room at the inviter's
	WantsRoom   bool                    `json:"wants_room,omitempty"` // the inviter asks for room too
	ReturnBytes int64                   `json:"return,omitempty"`     // the room at the joiner's
	Expires     time.Time               `json:"expires"`
	Diagnosis   p2p.Diagnosis           `json:"-"` // why the boxes do not meet
}

// Err returns the reason why the pairing has failed, or nil.
func (p Pairing) Err() error {
	return map[Stage]error{StageExpired: ErrExpired, StageCancelled: ErrCancelled, StageUsed: ErrUsed}[p.Stage]
}

func (p Pairing) isOpen() bool { return p.Stage != StageDone && p.Err() == nil }

// pairing is a Pairing as it is stored.
type pairing struct {
	Pairing
	IsPreapproved bool        `json:"preapproved,omitempty"`
	StoredID      string      `json:"stored,omitempty"`  // the backup that the pairing creates or restores
	Guest         ident.BoxID `json:"guest,omitempty"`   // at the inviter, see guestKey
	Sender        ident.BoxID `json:"sender,omitempty"`  // at the inviter, the joiner's sending key
	Ticket        string      `json:"ticket,omitempty"`  // at the joiner
	Address       string      `json:"address,omitempty"` // at the joiner, typed for the inviter
	Target        *Remote     `json:"target,omitempty"`  // where this side may send or read
	IsUnsaved     bool        `json:"unsaved,omitempty"` // the circle has yet to learn the outcome
}

func (p *pairing) end(stage Stage) {
	if p.Stage, p.Expires = stage, time.Now(); stage == StageDone && p.IsRestore && (p.IsReadOnly || !p.IsInviter) {
		p.Expires = p.Expires.Add(readTTL)
	}
}

// meet records the first contact between the boxes.
func (p *pairing) meet(inviter, sender ident.BoxID) {
	if p.Stage, p.Words = StageComparing, pair.VerificationWords(p.ID, inviter, sender); p.IsPreapproved {
		p.Stage = StageApproved
	}
}

// isReader reports whether the pairing lets p.Sender read a backup at this box.
func (p pairing) isReader() bool {
	return p.IsInviter && p.IsReadOnly && p.Stage == StageDone && time.Now().Before(p.Expires)
}

func (st *state) pairing(id string) *pairing {
	if i := slices.IndexFunc(st.Pairings, func(p pairing) bool { return p.ID == id }); i >= 0 {
		return &st.Pairings[i]
	}
	return nil
}

// expire ends and forgets the pairings whose time is up.
func (st *state) expire() {
	for i, p := range st.Pairings {
		if p.isOpen() && time.Now().After(p.Expires) {
			st.Pairings[i].end(StageExpired)
		}
	}
	st.Pairings = slices.DeleteFunc(st.Pairings, func(p pairing) bool { return !p.IsUnsaved && time.Since(p.Expires) > endedRetention })
}

// addPairing adds p. If the list is full, p replaces a pairing that has failed or that nobody has scanned.
func (st *state) addPairing(p pairing) error {
	i := slices.IndexFunc(st.Pairings, func(p pairing) bool { return p.Err() != nil || p.Guest != "" && p.Sender == "" && !p.IsGift })
	if isFull := len(st.Pairings) >= maxPartners; isFull && i < 0 {
		return ErrTooMany
	} else if isFull {
		st.Pairings = slices.Delete(st.Pairings, i, i+1)
	}
	st.Pairings = append(st.Pairings, p)
	return nil
}

// Pairings returns the open pairings and those that have ended lately, the oldest first.
func (s *Service) Pairings() (list []Pairing) {
	for _, p := range s.snapshot().Pairings {
		if p.IsUnsaved && !p.IsRestore {
			p.Stage = StageApproved // a page that sees StageDone expects the target
		} else if p.isOpen() {
			p.Diagnosis = s.diagnose(p)
		}
		list = append(list, p.Pairing)
	}
	return list
}

// Pairing returns the pairing with the given ID.
func (s *Service) Pairing(id string) (Pairing, bool) {
	for _, p := range s.Pairings() {
		if p.ID == id {
			return p, true
		}
	}
	return Pairing{}, false
}

func (s *Service) diagnose(p pairing) (d p2p.Diagnosis) {
	s.hostMu.Lock()
	defer s.hostMu.Unlock()
	h, other := s.storingHost, p.Guest
	if t, err := ticket.ParseAny(p.Ticket); err == nil {
		h, other = s.sendingHosts[guestKey(t).BoxID()], t.InviterID
	}
	if h != nil {
		d = h.Diagnose(other)
	}
	return d
}

// Approve gives this side's consent. The caller must have checked the keeper's password. returnBytes
// is the room that a joiner gives to an inviter who has asked for some.
func (s *Service) Approve(id string, returnBytes int64) error {
	p, _ := s.Pairing(id)
	room := returnBytes
	if p.IsInviter || !p.WantsRoom {
		returnBytes, room = 0, p.QuotaBytes // another pairing may have taken the offered room
	}
	givesRoom := p.IsInviter && !p.IsRestore && room > 0 || !p.IsInviter && p.WantsRoom && (room != 0 || p.QuotaBytes == 0)
	if givesRoom && p.Stage == StageComparing {
		if err := s.checkRoom(room, 0); err != nil {
			return err
		}
	}
	return s.update(func(st *state) error {
		switch p := st.pairing(id); {
		case p == nil || p.Stage == StageConnecting:
			return ErrNotWaiting
		case p.Stage == StageComparing:
			p.Stage, p.ReturnBytes = StageApproved, returnBytes
			return nil
		default:
			return p.Err()
		}
	})
}

// Cancel ends an open pairing, or the right to read that a finished one has granted.
func (s *Service) Cancel(id string) error {
	return s.update(func(st *state) error {
		p := st.pairing(id)
		if p == nil || p.Stage == StageDone && !p.isReader() {
			return ErrNotWaiting
		}
		p.end(StageCancelled)
		return nil
	})
}

// saveTarget hands the outcome of a finished pairing to the circle.
func (s *Service) saveTarget(ctx context.Context, p pairing) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	if p.Target == nil {
		err = s.cfg.MarkTargetLost(ctx, p.StoredID)
	} else { // a box that gives up a restore and creates a new circle must not send that to the old backup
		err = s.cfg.SaveTarget(ctx, p.PartnerName, *p.Target, !p.IsRestore || !p.IsPreapproved)
	}
	if err != nil {
		return err
	}
	return s.update(func(st *state) error {
		st.pairing(p.ID).IsUnsaved = false // an unsaved pairing is never removed
		return nil
	})
}
