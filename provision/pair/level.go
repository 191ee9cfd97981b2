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
const wantsRelease = 1 // flag: it would install the inviter's release now

const (
	maxRenewals = 3              // tries in a row to get the release; then the giver is told
	holdFor     = time.Hour      // a gift that is too old waits so long, and tries again
	toldFor     = 24 * time.Hour // a box that was too old is spoken of
)

// errAgain ends a talk so that the joiner begins a new one.
var errAgain = errors.New("the joiner is to ask again")

// Reads returns the level of formats that the joiner reads.
func (a Application) Reads() uint64 {
	if len(a.Extra) == 0 {
		return 1
	}
	return max(uint64(a.Extra[0]), 1)
}

func (a Application) wantsRelease() bool { return len(a.Extra) > 1 && a.Extra[1]&wantsRelease != 0 }

// program is what the joiner says of its own.
func (j *Joiner) program() []byte {
	said := []byte{byte(min(j.Reads, math.MaxUint8)), 0}
	if j.Renew != nil && j.renewals < maxRenewals {
		said[1] |= wantsRelease
	}
	return said
}

// renew takes the inviter's release, and waits for the restart that follows. It always returns
// an error: this program does not join.
func (j *Joiner) renew(ctx context.Context, s p2p.Stream, c challenge) error {
	if j.Renew == nil {
		return &Refusal{Garbage}
	}
	j.renewals++
	j.Progress(Progress{Stage: Renewing, CircleName: c.Name, Inviter: c.Box})
	s.SetDeadline(time.Time{})
	if err := j.Renew(ctx, s); err != nil {
		j.Logger.Warn("release of the inviter", "err", err)
		return fmt.Errorf("release of the inviter: %w", err)
	}
	s.Close()
	<-ctx.Done()
	return ctx.Err()
}

// Outdated is a box that came with a ticket and does not read what the circle keeps.
type Outdated struct {
	Box, House string // as it calls them
	Gift       bool
	At         time.Time // when it came last
}

// tooOld deals with a joiner that does not read the circle's level; its ticket stays as it is.
// Whoever brings a box is told. Whoever was given one can do nothing about it: a gift gets the
// release of this box, or else waits as for a yes, and its giver is told.
func (d *Desk) tooOld(ctx context.Context, v *visit, s p2p.Stream) error {
	a := v.Application
	if a.Gift && a.wantsRelease() && d.cfg.Release != nil {
		if err := wire.Write(s, reply{Release: true}); err != nil {
			return err
		}
		return d.cfg.Release(s)
	}
	d.log.Info("box is too old", "box", v.Box.Short(), "level", a.Reads())
	d.noteOutdated(v, &Outdated{Box: a.BoxName, House: a.HouseName, Gift: a.Gift, At: time.Now()})
	if !a.Gift {
		return &Refusal{TooOld}
	}
	if err := wire.Write(s, reply{Waiting: true}); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	s.SetDeadline(time.Now().Add(holdFor))
	s.Read(make([]byte, 1)) // until it goes away, or the time is up
	return errAgain
}

// noteOutdated remembers that a visitor was too old; nil: it was not. That takes the place of
// what was known of its ticket, and of its house, which may have got another ticket meanwhile.
func (d *Desk) noteOutdated(v *visit, o *Outdated) {
	defer d.change()
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.outdated, func(ticket string, was *Outdated) bool {
		return ticket == v.Ticket || was.House == v.Application.HouseName
	})
	if o != nil {
		d.outdated[v.Ticket] = o
	}
}

// outdatedOf is the box that is still spoken of with a ticket, or nil. Callers hold d.mu.
func (d *Desk) outdatedOf(s stored) *Outdated {
	if o := d.outdated[s.ID]; o != nil && s.State == Open && time.Since(o.At) < toldFor {
		return o
	}
	return nil
}
