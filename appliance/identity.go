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
	if a.remains, err = recovery.RemainsIn(a.cfg.Dir, a.raftLog, a.chunks); err != nil {
		return err
	}
	if _, err := os.Lstat(filepath.Join(a.cfg.Dir, statedir.Members)); err == nil && a.remains != recovery.OfJoining {
		a.remains = recovery.OfCircle
	}
	a.keys = keyfile.Read(a.cfg.Dir)
	// mutant: make a new key beside old data
	if a.remains == recovery.OfNothing || a.remains == recovery.OfFounding {
		err = a.freshKey()
	} else {
		err = a.findKey()
	}
	if p := readPlate(a.cfg.Dir); err == nil && p.Box == a.id {
		a.plate.Store(&p)
		a.remains = recovery.OfCircle
	}
	return err
}

func (a *Appliance) freshKey() (err error) {
	if a.key, err = a.keys.Fresh(); err != nil {
		return err
	}
	a.id = a.key.BoxID()
	return a.keys.Keep(a.key)
}

func (a *Appliance) findKey() (err error) {
	a.key, err = a.keys.Find(recovery.Owners(a.cfg.Dir), a.knownBoxes(), addrbook.Boxes(a.cfg.Dir))
	if errors.Is(err, keyfile.ErrLost) {
		return a.withoutKey(err)
	}
	if err != nil {
		return err
	}
	a.id = a.key.BoxID()
	if a.keyMended = !a.keys.Whole(a.key); a.keyMended {
		a.log.Warn("box key was damaged, and is found again")
	}
	if err := a.keys.Keep(a.key); err != nil {
		a.log.Warn("box key is not kept twice", "err", err) // the next start finds it as this one did
	}
	return nil
}

// withoutKey has the box show what it holds under its old name. The key that it draws for that signs
// the sessions of this run; it is never stored, and no other box sees it.
func (a *Appliance) withoutKey(lost error) (err error) {
	for owner := range recovery.Owners(a.cfg.Dir) {
		a.log.Error("box only shows its files", "err", lost)
		a.id, a.keyless = owner, true
		a.key, err = ident.NewKey(nil)
		return err
	}
	return lost
}

// lastMembers are the members of last time, in case the directory here is damaged.
func (a *Appliance) lastMembers() []p2p.Member {
	if members, _ := circle.Remembered(a.cfg.Dir); len(members) > 0 { // a damaged list is none
		return members
	}
	return a.plate.Load().members()
}

func (a *Appliance) knownBoxes() (boxes []ident.BoxID) {
	for _, m := range a.lastMembers() {
		boxes = append(boxes, m.Box)
	}
	return boxes
}

// tellKeyMended has the diary say so, if it was. It tries until that stands there, or ctx ends.
func (a *Appliance) tellKeyMended(ctx context.Context) error {
	key := fmt.Sprintf("%s %d", a.id, time.Now().UnixMilli())
	for a.keyMended {
		if about := a.About(); about.Claimed && a.watch.Say(ctx, status.KeyMended(key, about.Name, about.House)) == nil {
			break
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(sayEvery):
		}
	}
	return nil
}
