package appliance

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/ident/keyfile"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/statedir"
	"redhen/raftnode/replica/recovery"
)

// openIdentity determines which box this is and whether it has been in a circle. The box counts as
// new only if nothing on its disk indicates otherwise.
func (a *Appliance) openIdentity() (err error) {
	if a.dataFoundAtStart, err = recovery.InspectStateDir(a.cfg.Dir, a.raftLog, a.chunks); err != nil {
		return err
	}
	if _, err := os.Lstat(filepath.Join(a.cfg.Dir, statedir.MembersFile)); err == nil && a.dataFoundAtStart != recovery.DiskPartialJoin {
		a.dataFoundAtStart = recovery.DiskHasCircle
	}
	a.keyFiles = keyfile.Read(a.cfg.Dir)
	// mutant: make a new key beside old data
	if a.dataFoundAtStart == recovery.DiskEmpty || a.dataFoundAtStart == recovery.DiskPartialBootstrap {
		err = a.initNewBoxKey()
	} else {
		err = a.loadExistingKey()
	}
	if p := readIdentityRecord(a.cfg.Dir); err == nil && p.Box == a.id {
		a.identity.Store(&p)
		a.dataFoundAtStart = recovery.DiskHasCircle
	}
	return err
}

// initNewBoxKey loads or generates the key of a box that has no circle data, and saves the key.
func (a *Appliance) initNewBoxKey() (err error) {
	if a.key, err = a.keyFiles.LoadOrGenerate(); err != nil {
		return err
	}
	a.id = a.key.BoxID()
	return a.keyFiles.Store(a.key)
}

// loadExistingKey selects the key that matches the circle data on the disk, and repairs the key
// files. If the key is lost, the box enters keyless mode.
func (a *Appliance) loadExistingKey() (err error) {
	a.key, err = a.keyFiles.Recover(recovery.StateFileOwnerBoxes(a.cfg.Dir), a.knownBoxes(), addrbook.ReadBoxIDs(a.cfg.Dir))
	if errors.Is(err, keyfile.ErrKeyLost) {
		return a.enterKeylessMode(err)
	}
	if err != nil {
		return err
	}
	a.id = a.key.BoxID()
	if a.wasKeyRepaired = !a.keyFiles.IsPrimaryIntact(a.key); a.wasKeyRepaired {
		a.log.Warn("box key was damaged, and is found again")
	}
	if err := a.keyFiles.Store(a.key); err != nil {
		a.log.Warn("box key is not kept twice", "err", err) // the next start will find the key in the same way
	}
	return nil
}

// enterKeylessMode lets a box that has lost its key serve the files that it holds, under its old
// ID. The box generates a temporary key to sign the sessions of this run. That key is never stored,
// and no other box sees it.
func (a *Appliance) enterKeylessMode(lostErr error) (err error) {
	for owner := range recovery.StateFileOwnerBoxes(a.cfg.Dir) {
		a.log.Error("box only shows its files", "err", lostErr)
		a.id, a.isKeyless = owner, true
		a.key, err = ident.NewKey(nil)
		return err
	}
	return lostErr
}

// lastKnownMembers returns the members of the circle as they were last saved, for use when this
// box's circle state is corrupt.
func (a *Appliance) lastKnownMembers() []p2p.Member {
	if members, _ := circle.LoadSavedMembers(a.cfg.Dir); len(members) > 0 { // a corrupt list counts as empty
		return members
	}
	return a.identity.Load().members()
}

func (a *Appliance) knownBoxes() (boxes []ident.BoxID) {
	for _, m := range a.lastKnownMembers() {
		boxes = append(boxes, m.Box)
	}
	return boxes
}

// reportKeyRepair records in the event log that the box key was repaired at startup, if it was. It
// retries until the event is recorded or ctx is done.
func (a *Appliance) reportKeyRepair(ctx context.Context) error {
	key := fmt.Sprintf("%s %d", a.id, time.Now().UnixMilli())
	for a.wasKeyRepaired {
		if info := a.BoxInfo(); info.IsClaimed && a.statusMonitor.LogEvent(ctx, status.KeyRepairEvent(key, info.Name, info.House)) == nil {
			break
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(eventLogRetryDelay):
		}
	}
	return nil
}
