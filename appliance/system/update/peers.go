package update

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"time"

	"redhen/images/update/bundle"
	"redhen/images/update/releaseindex"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/statedir"
	"redhen/provision/wire"
)

// Protocol is the stream protocol by which the boxes of a circle pass a release to each other. Its
// format must never change, because it updates boxes that are too old for every other protocol.
const Protocol = "/redhen/update/1"

// DefaultCanaryPeriod is how long a release must run well on the first box before other boxes
// install it automatically.
const DefaultCanaryPeriod = 24 * time.Hour

// Limits for one request to a peer.
const (
	maxMessageSize         = 4 << 10 // in bytes
	releaseQueryTimeout    = 15 * time.Second
	releaseTransferTimeout = 6 * time.Hour // enough for a whole release over the slowest home uplink
)

// releaseRequest asks a peer which release it offers.
type releaseRequest struct {
	WantsUpdateFile bool `cbor:"1,keyasint,omitempty"` // asks the peer to send the update file after describing its release
}

// AutoUpdateConfig specifies the peers from which a box gets releases, and the keeper's update policy.
type AutoUpdateConfig struct {
	// OnlinePeers returns the boxes that are currently connected.
	OnlinePeers func() []ident.BoxID
	// OpenStream opens a stream of [Protocol] to a box.
	OpenStream func(ctx context.Context, box ident.BoxID) (p2papi.Stream, error)
	// RequiresManualApproval reports that the keeper approves each update manually.
	RequiresManualApproval func() bool
	// IsUpdateRequired reports that the running release is too old for the circle. The box then
	// polls its peers more often, and installs a new release without waiting for it to run well
	// elsewhere for CanaryPeriod. If the field is nil, an update is never required.
	IsUpdateRequired func() bool
	// HasUnsavedData reports that a restart could lose changes that only this box has. The box then
	// installs a release unasked only if IsUpdateRequired. The field may be nil.
	HasUnsavedData func() bool
	// HasKeeper reports whether somebody could turn off the daily check. Only then does the box
	// contact the server of the release index. If the field is nil, the box has a keeper.
	HasKeeper    func() bool
	CanaryPeriod time.Duration // 0 means DefaultCanaryPeriod
	PollInterval time.Duration // 0 means 10 minutes
	Now          func() time.Time
}

// preReleaseCanaryDelay is how far in the future the canary period of a pre-release begins, so that
// it has not ended on a peer whose clock is wrong.
const preReleaseCanaryDelay = 100 * 365 * 24 * time.Hour

// HandleStream is the stream handler for [Protocol]. It answers a peer's request for a release.
func (u *Updater) HandleStream(_ context.Context, _ ident.BoxID, s p2papi.Stream) {
	if err := u.ServeRelease(s); err != nil {
		u.cfg.Logger.Debug("cannot serve release to a peer", "err", err)
		s.Reset()
	}
}

// ServeRelease answers one request for a release on a stream of any protocol.
func (u *Updater) ServeRelease(s p2papi.Stream) error {
	var a releaseRequest
	if err := s.SetDeadline(time.Now().Add(releaseQueryTimeout)); err != nil {
		return err
	}
	if err := wire.Read(s, maxMessageSize, &a); err != nil {
		return err
	}
	o, ok := u.CurrentReleaseOffer()
	if err := wire.Write(s, o); err != nil || !ok || !a.WantsUpdateFile {
		return err
	}
	f, err := u.store.openUpdateFile()
	if err != nil {
		return err
	}
	defer f.Close()
	if err := s.SetDeadline(time.Now().Add(releaseTransferTimeout)); err != nil {
		return err
	}
	_, err = io.Copy(s, f)
	return err
}

// CurrentReleaseOffer describes the release that this box offers to its peers for download, which
// is the running release. It returns the zero value and false if that release is still on trial
// after an update, or if its update file is not stored.
func (u *Updater) CurrentReleaseOffer() (ReleaseOffer, bool) {
	u.storeMu.Lock() // locked because the first call writes HealthySince to the stored offer
	defer u.storeMu.Unlock()
	o, ok := u.store.loadOffer(u.cfg.RunningRelease)
	if trial, err := u.cfg.InstallTarget.OnTrial(); !ok || err != nil || trial {
		return ReleaseOffer{}, false
	}
	if releaseindex.IsPreRelease(o.ReleaseName) {
		// A pre-release never completes its canary period. Peers of any release therefore install it
		// only if they are too old for the circle.
		o.HealthySince = time.Now().Add(preReleaseCanaryDelay).UnixMilli()
		return o, true
	}
	if o.HealthySince == 0 { // no other box has run the release yet, so its healthy period starts on this box
		o.HealthySince = time.Now().UnixMilli()
		if err := u.store.writeJSON(statedir.LastUpdateInfoFile, o); err != nil {
			return ReleaseOffer{}, false
		}
	}
	return o, true
}

// RecordReleaseFailure records that the release with the given number, which was tried at the given time,
// did not become healthy on this box. It returns the backoff period during which the release is not
// fetched from peers again. Recording the same attempt twice has no effect.
func (u *Updater) RecordReleaseFailure(number uint64, tried time.Time) (backoff time.Duration, err error) {
	u.storeMu.Lock()
	defer u.storeMu.Unlock()
	f := u.store.loadState().FailuresByRelease[number]
	if f.FailedAttemptCount > 0 && f.LastAttemptAt.Equal(tried) {
		return f.backoff(), nil // already recorded; callers repeat the call, so avoid wearing the SD card
	}
	f = releaseFailure{tried, f.FailedAttemptCount + 1}
	return f.backoff(), u.store.updateState(func(n *autoUpdateState) {
		if n.FailuresByRelease == nil {
			n.FailuresByRelease = map[uint64]releaseFailure{}
		}
		maps.DeleteFunc(n.FailuresByRelease, func(other uint64, _ releaseFailure) bool { return other <= u.cfg.RunningRelease.ReleaseNumber }) // releases no newer than the running one can never be installed
		n.FailuresByRelease[number] = f
	})
}

// PostponeAutoUpdates suspends automatic updates from peers until the given time.
func (u *Updater) PostponeAutoUpdates(until time.Time) error {
	u.storeMu.Lock()
	defer u.storeMu.Unlock()
	return u.store.updateState(func(n *autoUpdateState) { n.PostponedUntil = until })
}

// PostponedUntil returns the time until which automatic updates from peers are suspended. A zero or
// past time means that they are not suspended.
func (u *Updater) PostponedUntil() time.Time { return u.store.loadState().PostponedUntil }

// RunAutoUpdate installs newer releases from peers until ctx is done. It installs a release once
// the release has run well for f.CanaryPeriod on the first box that installed it, unless the keeper
// approves each update manually or has postponed updates. It also follows the release index.
func (u *Updater) RunAutoUpdate(ctx context.Context, f AutoUpdateConfig) error {
	f.CanaryPeriod = cmp.Or(f.CanaryPeriod, DefaultCanaryPeriod)
	f.PollInterval = cmp.Or(f.PollInterval, 10*time.Minute)
	if f.Now == nil {
		f.Now = time.Now
	}
	for {
		u.removeAbandonedUpload()
		box, o, otherBoard := u.findBestOffer(ctx, f)
		ok := box != ""
		if ok {
			if err := u.installFromPeer(ctx, f, box, o); err != nil {
				u.cfg.Logger.Warn("cannot install update from a peer", "box", box.Short(), "release", o.ReleaseName, "err", err)
			}
		}
		if !u.isRestartPending.Load() {
			u.followIndex(ctx, f, otherBoard)
		}
		if !f.waitForNextPoll(ctx, ok) {
			return nil
		}
	}
}

// urgentPollInterval is how often a box asks its peers for a new release while its own release is
// too old for the circle.
const urgentPollInterval = 3 * time.Second

// waitForNextPoll waits until the peers should next be polled for a release, and returns false if
// ctx is done. While the running release is too old for the circle, it waits only for
// urgentPollInterval. If fetched is true, the last poll attempted a download, and the method always
// waits the full PollInterval, so that a download that keeps failing does not saturate the uplink.
func (c AutoUpdateConfig) waitForNextPoll(ctx context.Context, fetched bool) bool {
	next := time.After(c.PollInterval)
	for {
		select {
		case <-ctx.Done():
			return false
		case <-next:
			return true
		case <-time.After(urgentPollInterval):
			if !fetched && c.updateRequired() {
				return true
			}
		}
	}
}

func (c AutoUpdateConfig) updateRequired() bool {
	return c.IsUpdateRequired != nil && c.IsUpdateRequired()
}

// mustAwaitSave reports whether an automatic update must wait until the box has saved its changes.
func (c AutoUpdateConfig) mustAwaitSave() bool {
	return c.HasUnsavedData != nil && c.HasUnsavedData() && !c.updateRequired()
}

// mayInstallUnasked reports whether the box may now install a release that the keeper has not chosen.
func (u *Updater) mayInstallUnasked(f AutoUpdateConfig) bool {
	if f.mustAwaitSave() {
		return false
	}
	trial, err := u.cfg.InstallTarget.OnTrial()
	return err == nil && !trial && !f.RequiresManualApproval() && !f.Now().Before(u.PostponedUntil())
}

// findBestOffer returns the newest release on offer that may be installed now, and the box that
// offers it, which is empty if there is none. It returns the same for other boards as otherBoard.
func (u *Updater) findBestOffer(ctx context.Context, f AutoUpdateConfig) (from ident.BoxID, best, otherBoard ReleaseOffer) {
	if !u.mayInstallUnasked(f) {
		return from, best, otherBoard
	}
	n, now, boxes := u.store.loadState(), f.Now(), f.OnlinePeers()
	for _, i := range rand.Perm(len(boxes)) { // random order, because one peer's file may be corrupt
		o, err := requestRelease(ctx, f, boxes[i], releaseRequest{}, nil)
		isUnproven := now.Sub(time.UnixMilli(o.HealthySince)) < f.CanaryPeriod && !f.updateRequired()
		switch {
		case err != nil || isUnproven || o.ReleaseNumber <= u.cfg.RunningRelease.ReleaseNumber || n.isInBackoff(o.ReleaseNumber, now):
		case u.untrustedOffers[boxes[i]] == o.ReleaseNumber: // it must not hide the releases of other peers
		case o.Board == u.cfg.RunningRelease.Board && o.ReleaseNumber > best.ReleaseNumber:
			from, best = boxes[i], o
		case o.Board != u.cfg.RunningRelease.Board && o.ReleaseNumber > otherBoard.ReleaseNumber:
			otherBoard = o
		}
	}
	return from, best, otherBoard
}

// installFromPeer downloads a release from a peer and installs it.
func (u *Updater) installFromPeer(ctx context.Context, f AutoUpdateConfig, box ident.BoxID, want ReleaseOffer) error {
	_, err := requestRelease(ctx, f, box, releaseRequest{WantsUpdateFile: true}, func(o ReleaseOffer, r io.Reader) error {
		if o.ReleaseNumber != want.ReleaseNumber {
			return fmt.Errorf("the peer now has release %d instead of %d", o.ReleaseNumber, want.ReleaseNumber)
		}
		opts := installOptions{announced: o, mustAwaitSave: f.mustAwaitSave}
		_, err := u.install(ctx, io.LimitReader(r, min(o.UpdateFileSize, MaxUpdateFileSize)), opts)
		return err
	})
	if errors.Is(err, bundle.ErrBadSignature) {
		u.untrustedOffers[box] = want.ReleaseNumber
	}
	return err
}

// errNoReleaseOffered means that a peer has no release that this box would install.
var errNoReleaseOffered = errors.New("the peer offers no release")

// InstallFromStream immediately installs the release that [Updater.ServeRelease] offers at the
// other end of a stream. It is meant for a box that is not in a circle yet. As always, trust
// depends only on the signature, not on the sender.
func (u *Updater) InstallFromStream(ctx context.Context, s p2papi.Stream) error {
	source := AutoUpdateConfig{OpenStream: func(context.Context, ident.BoxID) (p2papi.Stream, error) { return s, nil }}
	_, err := requestRelease(ctx, source, "", releaseRequest{WantsUpdateFile: true}, func(o ReleaseOffer, r io.Reader) error {
		if o.ReleaseNumber == 0 || u.store.loadState().isInBackoff(o.ReleaseNumber, time.Now()) {
			return errNoReleaseOffered
		}
		_, err := u.install(ctx, io.LimitReader(r, min(o.UpdateFileSize, MaxUpdateFileSize)), installOptions{announced: o})
		return err
	})
	return err
}

// requestRelease sends a request to one box and returns its offer. If readFile is not nil, it is
// called to read the update file that follows the offer.
func requestRelease(ctx context.Context, f AutoUpdateConfig, box ident.BoxID, a releaseRequest, readFile func(ReleaseOffer, io.Reader) error) (o ReleaseOffer, err error) {
	timeout := releaseQueryTimeout
	if readFile != nil {
		timeout = releaseTransferTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s, err := f.OpenStream(ctx, box)
	if err != nil {
		return o, err
	}
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	defer s.Close()
	if err = wire.Write(s, a); err == nil {
		err = wire.Read(s, maxMessageSize, &o)
	}
	if err != nil || readFile == nil {
		return o, err
	}
	if err = readFile(o, s); err != nil {
		s.Reset()
	}
	return o, err
}
