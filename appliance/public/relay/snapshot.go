package relay

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"redhen/appliance/public/relay/dnszone"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/provision/wire"
)

// statePollInterval is how often a running relay looks for changes that [Admin] has made.
const statePollInterval = time.Second

// snapshot is an immutable copy of the state file, from which the running relay answers.
type snapshot struct {
	*state
	file       fs.FileInfo                           // identifies the version of the file
	dnsRecords map[string]map[string]dnszone.Records // by label and full name
}

// update changes the state file and puts the result into effect.
func (r *Relay) update(change func(*state) error) error {
	if err := updateState(r.cfg.StateDir, change); err != nil {
		return err
	}
	return r.reload()
}

// reload reads the state file and puts it into effect.
func (r *Relay) reload() error {
	r.reloadMu.Lock()
	defer r.reloadMu.Unlock()
	file, err := os.Stat(filepath.Join(r.cfg.StateDir, stateFile))
	if err != nil {
		return err
	}
	s, _, err := readState(r.cfg.StateDir)
	if err != nil {
		return err
	}
	r.tenants.SetAllowedCircles(r.dailyByteLimits(s))
	r.current.Store(&snapshot{s, file, s.buildDNSRecords()})
	return nil
}

// reloadIfChanged reloads the state if another process has replaced the file.
func (r *Relay) reloadIfChanged() error {
	known := r.current.Load().file
	file, err := os.Stat(filepath.Join(r.cfg.StateDir, stateFile))
	if err != nil || os.SameFile(file, known) && file.ModTime().Equal(known.ModTime()) && file.Size() == known.Size() {
		return err
	}
	return r.reload()
}

// watchState follows the operator's changes and deletes expired challenges until ctx is done.
func (r *Relay) watchState(ctx context.Context) {
	for failing := false; sleep.For(ctx, statePollInterval) == nil; {
		err := errors.Join(r.reloadIfChanged(), r.expireChallenges(time.Now()))
		if err != nil && !failing {
			r.cfg.Logger.Error("cannot use relay state file, continuing with the last known state", "err", err)
		}
		failing = err != nil
	}
}

// dailyByteLimits returns the circles that may use the relay, with their limits. 0 means no limit.
func (r *Relay) dailyByteLimits(s *state) map[ident.CircleID]int64 {
	limits := map[ident.CircleID]int64{}
	for id, circle := range s.Circles {
		if !circle.isRemoved() {
			limits[id] = r.invitedDailyByteLimit()
		}
	}
	for _, id := range r.cfg.AllowedCircles {
		limits[id] = r.cfg.DailyByteLimitPerCircle
	}
	return limits
}

func (r *Relay) invitedDailyByteLimit() int64 {
	return max(0, cmp.Or(r.cfg.InvitedDailyByteLimit, DefaultInvitedDailyByteLimit))
}

// loadRosterChains restores the circles' rosters, so that a stolen box cannot get in with an old
// chain after a restart. A damaged chain is skipped, because the next box that connects replaces
// it.
func (r *Relay) loadRosterChains() {
	for id := range r.dailyByteLimits(r.current.Load().state) {
		var chain [][]byte
		content, err := atomicfile.Read(filepath.Join(r.cfg.StateDir, rosterFile(id)), wire.MaxFrameSize)
		if err == nil {
			err = wire.Unmarshal(content, &chain)
		}
		if err == nil {
			err = r.tenants.AddRosterChain(chain)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			r.cfg.Logger.Warn("cannot load roster chain", "circle", id, "err", err)
		}
	}
}

func (r *Relay) saveRosterChain(id ident.CircleID, chain [][]byte) error {
	return replaceFile(r.cfg.StateDir, rosterFile(id), wire.MustMarshal(chain))
}
