package pair

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"time"

	"redhen/provision/p2p/p2papi"
	"redhen/provision/wire"
)

// flagAcceptsRelease is set in the flags byte of JoinApplication.SoftwareInfo if the joining box is
// ready to install the inviting box's software release.
//
// A joining box describes its software in JoinApplication.SoftwareInfo. The first byte is the
// format level (the version of the stored data formats) that it can read, and the second byte holds
// flags. Later versions may append more. Software of level 1 leaves SoftwareInfo empty when it
// joins, and accepts but ignores the field when it invites.
const flagAcceptsRelease = 1

const (
	maxReleaseInstallAttempts = 3              // software update attempts in a row before the inviting user is notified
	outdatedGiftRetryDelay    = time.Hour      // how long a gift box with too old software waits before it tries again
	outdatedBoxReportTTL      = 24 * time.Hour // how long Tickets keeps reporting a box that was too old to join
)

// errRetryJoin aborts the stream so that the joiner starts a new attempt.
var errRetryJoin = errors.New("the joining box must retry")

// FormatLevel returns the version of the stored data formats that the joining box can read.
func (a JoinApplication) FormatLevel() uint64 {
	if len(a.SoftwareInfo) == 0 {
		return 1
	}
	return max(uint64(a.SoftwareInfo[0]), 1)
}

func (a JoinApplication) acceptsRelease() bool {
	return len(a.SoftwareInfo) > 1 && a.SoftwareInfo[1]&flagAcceptsRelease != 0
}

// encodeSoftwareInfo returns the value of JoinApplication.SoftwareInfo that describes this box's software.
func (j *Joiner) encodeSoftwareInfo() []byte {
	extra := []byte{byte(min(j.FormatLevel, math.MaxUint8)), 0}
	if j.InstallRelease != nil && j.releaseInstallAttempts < maxReleaseInstallAttempts {
		extra[1] |= flagAcceptsRelease
	}
	return extra
}

// receiveRelease installs the software release that the inviting box sends on s, and waits for the
// restart that follows. It always returns an error, because the box joins only after it has
// restarted with the new release.
func (j *Joiner) receiveRelease(ctx context.Context, s p2papi.Stream, c challengeMessage) error {
	if j.InstallRelease == nil {
		return &RefusalError{CodeMalformed}
	}
	j.releaseInstallAttempts++
	j.OnProgress(JoinProgress{JoinStage: StageUpdatingSoftware, CircleName: c.CircleName, InviterBoxName: c.InviterBoxName})
	s.SetDeadline(time.Time{})
	if err := j.InstallRelease(ctx, s); err != nil {
		j.Logger.Warn("cannot install the inviter's release", "err", err)
		return fmt.Errorf("install the inviter's release: %w", err)
	}
	s.Close()
	<-ctx.Done()
	return ctx.Err()
}

// OutdatedBox describes a box that tried to join with an invitation, but whose software is too old
// to read the circle's data formats.
type OutdatedBox struct {
	BoxName, HouseName string // the names in the box's application
	IsGift             bool
	LastJoinAttemptAt  time.Time // time of the box's last attempt
}

// handleOutdatedJoiner handles a joining box whose software is too old to read the circle's data
// formats. The box's invitation stays valid.
//
// A user who is setting up their own box receives a refusal. A gift box was prepared for a friend
// who cannot fix the problem, so it receives this box's software release instead. If that is not
// possible, the gift box waits as it would for approval, and the user who gave it is notified.
func (inviter *Inviter) handleOutdatedJoiner(ctx context.Context, v *joinRequest, s p2papi.Stream) error {
	a := v.Application
	if a.IsGift && a.acceptsRelease() && inviter.cfg.SendRelease != nil {
		if err := wire.Write(s, inviterReply{ReleaseFollows: true}); err != nil {
			return err
		}
		return inviter.cfg.SendRelease(s)
	}
	inviter.log.Info("release of the joining box is too old", "box", v.Box.Short(), "level", a.FormatLevel())
	inviter.recordOutdatedBox(v, &OutdatedBox{BoxName: a.BoxName, HouseName: a.HouseName, IsGift: a.IsGift, LastJoinAttemptAt: time.Now()})
	if !a.IsGift {
		return &RefusalError{CodeSoftwareTooOld}
	}
	if err := wire.Write(s, inviterReply{IsAwaitingApproval: true}); err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	s.SetDeadline(time.Now().Add(outdatedGiftRetryDelay))
	s.Read(make([]byte, 1)) // wait until the joiner disconnects or the deadline passes
	return errRetryJoin
}

// recordOutdatedBox records in o that the box of v is too old to join, or clears that record if o
// is nil. It replaces any earlier record for the same invitation. It also replaces any record for
// the same house, which may have received another invitation in the meantime.
func (inviter *Inviter) recordOutdatedBox(v *joinRequest, o *OutdatedBox) {
	defer inviter.notifyChanged()
	inviter.mu.Lock()
	defer inviter.mu.Unlock()
	maps.DeleteFunc(inviter.outdatedBoxes, func(ticket string, previous *OutdatedBox) bool {
		return ticket == v.TicketID || previous.HouseName == v.Application.HouseName
	})
	if o != nil {
		inviter.outdatedBoxes[v.TicketID] = o
	}
}

// outdatedBoxFor returns the box that tried to join with the invitation s but whose software was
// too old. It returns nil if there is none, if the attempt is older than outdatedBoxReportTTL, or if s
// is not in the state TicketOpen. The caller must hold inviter.mu.
func (inviter *Inviter) outdatedBoxFor(s ticketRecord) *OutdatedBox {
	if o := inviter.outdatedBoxes[s.ID]; o != nil && s.State == TicketOpen && time.Since(o.LastJoinAttemptAt) < outdatedBoxReportTTL {
		return o
	}
	return nil
}
