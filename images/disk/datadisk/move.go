package datadisk

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"syscall"

	"redhen/images/layout"
	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
	"redhen/provision/statedir/clearkey"
)

const (
	moveFileName = "data-disk-move.json" // on the SD card

	// These directories lie next to the state directory. No release runs from either.
	partialStateDir = layout.DataDiskStateDir + ".part"  // on the new disk, until the move is committed
	retiredStateDir = layout.DataDiskStateDir + ".moved" // on the old disk, from then on

	// verifiedMarker lies next to a partialStateDir that is complete and may be the box's only
	// current data, so that nobody is invited to erase it.
	verifiedMarker = partialStateDir + ".verified"
)

var (
	errTargetInUse = errors.New("a box has stored its data on the new disk in the meantime")
	errBoxChanged  = errors.New("the box was reset or encrypted during the move")
)

// Move is a state file on the SD card that describes an unfinished move of the box's data to a new
// disk. Older releases ignore the file, and keep using the data where it is.
type Move struct {
	PartitionID string `json:"partition"`
	DiskName    string `json:"name"`
	// Box and IsEncrypted describe the box when the move began. The move fails if either changes,
	// because the new disk then holds another box's data or plaintext.
	Box         string `json:"box,omitempty"`
	IsEncrypted bool   `json:"encrypted,omitempty"`
	// IsReady is true once the running box has copied its chunks. The next boot completes the move.
	IsReady bool `json:"ready,omitempty"`
	// Dropouts counts the boots in which a disk was disconnected while the move was being completed.
	Dropouts int `json:"dropouts,omitempty"`
	// Failure says why the move was given up, and Detail is the system's error message.
	Failure RefusalCode `json:"failure,omitempty"`
	Detail  string      `json:"detail,omitempty"`
}

// ReadMove returns the unfinished move of the SD card that is mounted at card, if there is one. An
// unreadable file counts as none, because the [DiskAssignment] alone says where the data is.
func ReadMove(card string) (m Move, ok bool) {
	b, err := atomicfile.Read(filepath.Join(card, moveFileName), maxAssignmentFileSize)
	a, _, _ := ReadAssignment(card)
	if err != nil || json.Unmarshal(b, &m) != nil || m.PartitionID == "" || a.MoveComplete && a.PartitionID == m.PartitionID {
		return Move{}, false
	}
	return m, true
}

// Write stores the move on the SD card.
func (m Move) Write(card string) error {
	b, _ := json.Marshal(m) // cannot fail
	return atomicfile.Replace(filepath.Join(card, moveFileName), append(b, '\n'))
}

func removeMove(card string) error { return atomicfile.Remove(filepath.Join(card, moveFileName)) }

// Failed returns the move, marked as given up because of err. state is the box's state directory.
func (m Move) Failed(state string, err error) Move {
	m.Failure, m.Detail = CodeTargetFailing, err.Error()[:min(len(err.Error()), 500)]
	switch {
	case errors.Is(err, syscall.ENOSPC):
		m.Failure = CodeTooSmall
	case errors.Is(err, errBoxChanged), errors.Is(err, errTargetInUse):
		m.Failure = CodeChangedDuringMove
	case errors.Is(err, errKeyMissing):
		m.Failure = CodeLockedFolder
	case isWithin(state, err):
		m.Failure = CodeSourceUnreadable
	}
	return m
}

// ConvertAssignment replaces an assignment with which an older release has scheduled a move. It
// returns false and changes nothing for any other assignment.
func ConvertAssignment(card string, a DiskAssignment) (bool, error) {
	if a.MoveComplete || a.AdoptExisting || a.FailureReason != "" {
		return false, nil
	}
	m := Move{PartitionID: a.PartitionID, DiskName: a.DiskName, IsEncrypted: isEncrypted(filepath.Join(card, layout.DataDiskStateDir)), IsReady: true}
	if err := m.Write(card); err != nil {
		return false, err
	}
	return true, RemoveAssignment(card)
}

// Mounts names the mount points of the partitions that take part in a move.
type Mounts struct {
	Card   string
	Source string // equals Card if the data is on the SD card
	Target string
}

// Complete copies and verifies what the new disk still lacks, and makes that disk authoritative. The
// box must not be running. An encrypted box must have stored its clear key.
//
// An error may occur after the move was committed. The next boot then completes the move in
// [DiskAssignment.Resolve], and [ReadMove] no longer returns it.
func (m Move) Complete(at Mounts, meter *Meter) error {
	return m.complete(at, meter, func() error { return nil })
}

// complete calls proceed before each step, and stops if that returns an error.
func (m Move) complete(at Mounts, meter *Meter, proceed func() error) error {
	state, next := filepath.Join(at.Source, layout.DataDiskStateDir), DiskAssignment{PartitionID: m.PartitionID, DiskName: m.DiskName, MoveComplete: true}
	c, err := m.newCopier(state, at.Target, nil)
	if err != nil {
		return err
	}
	pointer := next
	c.meter, c.proceed, pointer.NeedsRename = meter, proceed, at.Source != at.Card
	steps := []func() error{
		func() error { return discardAttempt(at.Target) },
		c.run,
		func() error { return copyClearKey(state, c.to) },
		func() error { return atomicfile.Replace(filepath.Join(at.Target, verifiedMarker), nil) },
		func() error { return pointer.Write(at.Source) }, // on an SD card, this commits the move
	}
	if at.Source != at.Card {
		steps = append(steps, func() error { return atomicfile.Rename(state, filepath.Join(at.Source, retiredStateDir)) }) // commits
	}
	steps = append(steps, func() error { return activate(at.Target) })
	if at.Source != at.Card {
		steps = append(steps, func() error { return forward(at.Card, at.Source, next) })
	}
	for _, step := range append(steps, func() error { return removeMove(at.Card) }) {
		if err := proceed(); err != nil {
			return err
		}
		if err := step(); err != nil {
			if a, _, readErr := ReadAssignment(at.Card); readErr == nil && a.PartitionID != m.PartitionID && exists(state) { // not committed
				err = errors.Join(err, discardAttempt(at.Target))
			}
			return err
		}
	}
	return nil
}

// discardAttempt removes from the new disk what an uncommitted attempt to complete the move has
// left. The disk may be thrown away next, so it must not keep the clear key.
func discardAttempt(target string) error {
	err := clearkey.Erase(filepath.Join(target, partialStateDir))
	if marker := filepath.Join(target, verifiedMarker); exists(marker) {
		err = errors.Join(err, atomicfile.Remove(marker))
	}
	return err
}

// newCopier returns a copier from the state directory to the partition that is mounted at target.
// key is the disk key of a running box, and nil otherwise.
func (m Move) newCopier(state, target string, key *[32]byte) (*copier, error) {
	if exists(filepath.Join(target, layout.DataDiskStateDir)) || exists(filepath.Join(target, retiredStateDir)) {
		return nil, errTargetInUse // this SD card is a copy of one that has finished the move
	}
	if m.IsEncrypted != isEncrypted(state) {
		return nil, errBoxChanged
	}
	keys, err := unlockForCopy(state, key)
	return &copier{from: state, to: filepath.Join(target, partialStateDir), keys: keys}, err
}

// Resolve checks the disk that holds the box's data according to the assignment a, and that is
// mounted at dir. It completes a move that was interrupted after it had been committed. If the data
// has left that disk, Resolve updates the SD card and returns the assignment of the next disk.
func (a DiskAssignment) Resolve(card, dir string) (DiskAssignment, error) {
	next, _, _ := ReadAssignment(dir) // if this is unreadable, a retired disk still has no state directory
	next.NeedsRename = false
	switch {
	case !next.MoveComplete:
		return a, activate(dir)
	case isInCircle(filepath.Join(dir, layout.DataDiskStateDir)): // the move was not committed
		return a, RemoveAssignment(dir)
	}
	return next, forward(card, dir, next)
}

// activate turns the verified copy on a new disk into its state directory, unless it has one.
func activate(dir string) error {
	state, partial := filepath.Join(dir, layout.DataDiskStateDir), filepath.Join(dir, partialStateDir)
	if exists(state) || !exists(partial) {
		return nil
	}
	if err := atomicfile.Rename(partial, state); err != nil {
		return err
	}
	return atomicfile.Remove(filepath.Join(dir, verifiedMarker))
}

// forward erases the disk keys of this box and of other houses from a retired disk, and then points
// the SD card to the next disk.
func forward(card, retired string, next DiskAssignment) error {
	state := filepath.Join(retired, retiredStateDir)
	peerKeys := filepath.Join(state, statedir.PeerKeysFile)
	if err := errors.Join(clearkey.Erase(state), eraseFile(peerKeys), eraseFile(peerKeys+statedir.SuffixNew)); err != nil {
		log.Printf("lock the old disk: %v", err) // a failing old disk must not keep the box from starting
	}
	return next.Write(card)
}

func isEncrypted(state string) bool { return statedir.DataDir(state) != state }

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
