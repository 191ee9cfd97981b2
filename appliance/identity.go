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

// openIdentity finds out which box this is, and whether it was in a circle. It is a new one only
// when nothing on its disk says otherwise.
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

func (a *Appliance) initNewBoxKey() (err error) {
	if a.key, err = a.keyFiles.LoadOrGenerate(); err != nil {
		return err
	}
	a.id = a.key.BoxID()
	return a.keyFiles.Store(a.key)
}

func (a *Appliance) loadExistingKey() (err error) {
	a.key, err = a.keyFiles.Recover(recovery.ReplicaOwners(a.cfg.Dir), a.knownBoxes(), addrbook.ReadBoxIDs(a.cfg.Dir))
	if errors.Is(err, keyfile.ErrKeyLost) {
		return a.enterKeylessMode(err)
	}
	if err != nil {
		return err
	}
	a.id = a.key.BoxID()
	if a.keyRepaired = !a.keyFiles.IsPrimaryIntact(a.key); a.keyRepaired {
		a.log.Warn("box key was damaged, and is found again")
	}
	if err := a.keyFiles.Store(a.key); err != nil {
		a.log.Warn("box key is not kept twice", "err", err) // the next start finds it as this one did
	}
	return nil
}

// enterKeylessMode has the box show what it holds under its old name. The key that it draws for that signs
// the sessions of this run; it is never stored, and no other box sees it.
func (a *Appliance) enterKeylessMode(lostErr error) (err error) {
	for owner := range recovery.ReplicaOwners(a.cfg.Dir) {
		a.log.Error("box only shows its files", "err", lostErr)
		a.id, a.keyless = owner, true
		a.key, err = ident.NewKey(nil)
		return err
	}
	return lostErr
}

// lastKnownMembers are the members of last time, in case the directory here is damaged.
func (a *Appliance) lastKnownMembers() []p2p.Member {
	if members, _ := circle.LoadSavedMembers(a.cfg.Dir); len(members) > 0 { // a damaged list is none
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

// reportKeyRepair has the diary say so, if it was. It tries until that stands there, or ctx ends.
func (a *Appliance) reportKeyRepair(ctx context.Context) error {
	key := fmt.Sprintf("%s %d", a.id, time.Now().UnixMilli())
	for a.keyRepaired {
		if info := a.BoxInfo(); info.Claimed && a.statusMonitor.LogEvent(ctx, status.KeyRepairEvent(key, info.Name, info.House)) == nil {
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
