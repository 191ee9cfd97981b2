package pair

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"time"

	"redhen/provision/p2p"
	"redhen/provision/wire"
)

// What a joiner says of its program stands in Application.Extra, which inviters of level 1 take
// and do not look at: a byte with the level of formats that it reads, a byte of flags, and
// whatever later programs add. One of level 1 says nothing.
const flagAcceptsRelease = 1 // flag: it would install the inviter's release now

const (
	maxUpdateAttempts      = 3              // tries in a row to get the release; then the giver is told
	outdatedGiftRetryDelay = time.Hour      // a gift that is too old waits so long, and tries again
	outdatedReportTTL      = 24 * time.Hour // a box that was too old is spoken of
)

// errRetryJoin ends a talk so that the joiner begins a new one.
var errRetryJoin = errors.New("the joiner is to ask again")

// FormatLevel returns the level of formats that the joiner reads.
func (a Application) FormatLevel() uint64 {
	if len(a.Extra) == 0 {
		return 1
	}
	return max(uint64(a.Extra[0]), 1)
}

func (a Application) acceptsRelease() bool {
	return len(a.Extra) > 1 && a.Extra[1]&flagAcceptsRelease != 0
}

// encodeCapabilities is what the joiner says of its own.
func (j *Joiner) encodeCapabilities() []byte {
	extra := []byte{byte(min(j.FormatLevel, math.MaxUint8)), 0}
	if j.InstallRelease != nil && j.updateAttempts < maxUpdateAttempts {
		extra[1] |= flagAcceptsRelease
	}
	return extra
}

// receiveRelease takes the inviter's release, and waits for the restart that follows. It always returns
// an error: this program does not join.
func (j *Joiner) receiveRelease(ctx context.Context, s p2p.Stream, c challengeMessage) error {
	if j.InstallRelease == nil {
		return &RefusalError{CodeMalformed}
	}
	j.updateAttempts++
	j.OnProgress(JoinProgress{Stage: StageUpdating, CircleName: c.CircleName, InviterName: c.InviterName})
	s.SetDeadline(time.Time{})
	if err := j.InstallRelease(ctx, s); err != nil {
		j.Logger.Warn("release of the inviter", "err", err)
		return fmt.Errorf("release of the inviter: %w", err)
	}
	s.Close()
	<-ctx.Done()
	return ctx.Err()
}

// OutdatedBox is a box that came with a ticket and does not read what the circle keeps.
type OutdatedBox struct {
	BoxName, HouseName string // as it calls them
	Gift               bool
	LastAttempt        time.Time // when it came last
}

// handleOutdatedJoiner deals with a joiner that does not read the circle's level; its ticket stays as it is.
// Whoever brings a box is told. Whoever was given one can do nothing about it: a gift gets the
// release of this box, or else waits as for a yes, and its giver is told.
func (d *Inviter) handleOutdatedJoiner(ctx context.Context, v *joinRequest, s p2p.Stream) error {
	a := v.Application
	if a.Gift && a.acceptsRelease() && d.cfg.SendRelease != nil {
		if err := wire.Write(s, inviterReply{ReleaseFollows: true}); err != nil {
			return err
		}
		return d.cfg.SendRelease(s)
	}
	d.log.Info("box is too old", "box", v.Box.Short(), "level", a.FormatLevel())
	d.recordOutdatedBox(v, &OutdatedBox{BoxName: a.BoxName, HouseName: a.HouseName, Gift: a.Gift, LastAttempt: time.Now()})
	if !a.Gift {
		return &RefusalError{CodeBoxTooOld}
	}
	if err := wire.Write(s, inviterReply{Waiting: true}); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	s.SetDeadline(time.Now().Add(outdatedGiftRetryDelay))
	s.Read(make([]byte, 1)) // until it goes away, or the time is up
	return errRetryJoin
}

// recordOutdatedBox remembers that a visitor was too old; nil: it was not. That takes the place of
// what was known of its ticket, and of its house, which may have got another ticket meanwhile.
func (d *Inviter) recordOutdatedBox(v *joinRequest, o *OutdatedBox) {
	defer d.notifyChanged()
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.outdatedBoxes, func(ticket string, previous *OutdatedBox) bool {
		return ticket == v.TicketID || previous.HouseName == v.Application.HouseName
	})
	if o != nil {
		d.outdatedBoxes[v.TicketID] = o
	}
}

// outdatedBoxFor is the box that is still spoken of with a ticket, or nil. Callers hold d.mu.
func (d *Inviter) outdatedBoxFor(s ticketRecord) *OutdatedBox {
	if o := d.outdatedBoxes[s.ID]; o != nil && s.State == TicketOpen && time.Since(o.LastAttempt) < outdatedReportTTL {
		return o
	}
	return nil
}
