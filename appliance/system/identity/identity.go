// Package identity determines at startup which box a state directory belongs to. It finds or repairs
// the box key, and keeps a signed record of the box's names for the time when the circle state cannot
// be read.
package identity

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"

	"redhen/appliance/circle"
	"redhen/provision/ident"
	"redhen/provision/ident/keyfile"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/statedir"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/raftlog"
)

// Identity holds this box's ID and key, and the state in which [Open] found its disk.
type Identity struct {
	ID                 ident.BoxID // derived from Key, unless the box is keyless
	Key                ident.Key
	KeyFiles           keyfile.FilePair   // the key files as found at startup
	DiskStateAtStartup recovery.DiskState // what data of a circle was on the disk at startup
	WasKeyRepaired     bool               // the primary key file was corrupt and has been restored
	IsKeyless          bool               // the key is lost, so the box only serves its files for reading

	dir        string
	dataDir    string
	recordFile *RecordFile
	log        *slog.Logger
}

// Open determines which box the state directory dir belongs to, and whether that box has been in a
// circle. The box counts as new only if nothing on its disk indicates otherwise. If dir holds a
// signed [Record] of this box's names and circle members, Open loads it into record.
func Open(dir string, raftLog *raftlog.Log, chunks *chunk.Store, record *RecordFile, log *slog.Logger) (_ *Identity, err error) {
	box := &Identity{dir: dir, dataDir: statedir.DataDir(dir), recordFile: record, log: log}
	if box.DiskStateAtStartup, err = recovery.InspectStateDir(box.dataDir, raftLog, chunks); err != nil {
		return nil, err
	}
	if _, err := os.Lstat(filepath.Join(box.dir, statedir.FallbackMembersFile)); err == nil && box.DiskStateAtStartup != recovery.DiskPartialJoin {
		box.DiskStateAtStartup = recovery.DiskHasCircle
	}
	if box.dataDir != box.dir { // only a member of a circle encrypts its data
		box.DiskStateAtStartup = recovery.DiskHasCircle
	}
	box.KeyFiles = keyfile.Read(box.dataDir)
	// mutant: generate a new box key although circle data exists
	if box.DiskStateAtStartup == recovery.DiskEmpty || box.DiskStateAtStartup == recovery.DiskPartialBootstrap {
		err = box.initNewBoxKey()
	} else {
		err = box.loadExistingKey()
	}
	if p := ReadRecord(box.dir); err == nil && p.Box == box.ID {
		record.Set(p)
		box.DiskStateAtStartup = recovery.DiskHasCircle
	}
	return box, err
}

// initNewBoxKey loads or generates the key of a box that has no circle data, and saves the key.
func (box *Identity) initNewBoxKey() (err error) {
	if box.Key, err = box.KeyFiles.LoadOrGenerate(); err != nil {
		return err
	}
	box.ID = box.Key.BoxID()
	return box.KeyFiles.Store(box.Key)
}

// loadExistingKey selects the key that matches the circle data on the disk, and repairs the key
// files. If the key is lost, the box enters keyless mode.
func (box *Identity) loadExistingKey() (err error) {
	box.Key, err = box.KeyFiles.Recover(recovery.StateFileOwnerBoxes(box.dataDir), box.LastKnownMemberIDs(), addrbook.ReadBoxIDs(box.dir))
	if errors.Is(err, keyfile.ErrKeyLost) {
		return box.enterKeylessMode(err)
	}
	if err != nil {
		return err
	}
	box.ID = box.Key.BoxID()
	if box.WasKeyRepaired = !box.KeyFiles.IsPrimaryIntact(box.Key); box.WasKeyRepaired {
		box.log.Warn("box key was corrupt and has been recovered")
	}
	if err := box.KeyFiles.Store(box.Key); err != nil {
		box.log.Warn("cannot store both copies of the box key", "err", err) // not fatal: the next start recovers the key from the same files
	}
	return nil
}

// enterKeylessMode lets a box that has lost its key serve the files that it holds, under its old
// ID. The box generates a temporary key to sign the sessions of this run. That key is never stored,
// and no other box sees it.
func (box *Identity) enterKeylessMode(lostErr error) (err error) {
	for owner := range recovery.StateFileOwnerBoxes(box.dataDir) {
		box.log.Error("box key is lost, serving files read-only", "err", lostErr)
		box.ID, box.IsKeyless = owner, true
		box.Key, err = ident.NewKey(nil)
		return err
	}
	return lostErr
}

// lastKnownMembers returns the members of the circle as they were last saved, for use when this
// box's circle state is corrupt.
func (box *Identity) lastKnownMembers() []p2papi.Member {
	if members, _ := circle.LoadSavedMembers(box.dir); len(members) > 0 { // a corrupt list counts as empty
		return members
	}
	return box.recordFile.Get().Members()
}

// LastKnownMemberIDs returns the IDs of the circle's members as they were last saved.
func (box *Identity) LastKnownMemberIDs() (boxes []ident.BoxID) {
	for _, m := range box.lastKnownMembers() {
		boxes = append(boxes, m.Box)
	}
	return boxes
}
