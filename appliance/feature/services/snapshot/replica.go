package snapshot

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"redhen/appliance/feature/services/objects"
	"redhen/provision/atomicfile"
)

// Replica keeps a [Dir] equal to the newest snapshot on a standby, and saves its changes on the box
// that runs the program. It is safe for concurrent use. A directory must have only one Replica.
type Replica struct {
	store Store
	dir   Dir

	mu        mutex
	state     state
	allowance allowance
	saver     *saver
}

// mutex is held during uploads. Waiting for a [sync.Mutex] would stop the clock of a simulation.
type mutex chan struct{}

func (m mutex) Lock()   { m <- struct{}{} }
func (m mutex) Unlock() { <-m }

// state says what a directory holds. The state file has it in binary, followed by its CRC-32.
type state struct {
	IsValid bool   // false while the directory is restored
	ID      uint64 // the snapshot that the directory equalled last
	// Run is zero if the directory still equals that snapshot. Otherwise it is random, and marks the
	// snapshots that were saved from the directory since.
	Run uint64
}

// continues reports whether the directory holds head, possibly with later changes.
func (s state) continues(head object) bool {
	return s.IsValid && (s.ID == head.ID && (s.ID != 0 || head.seq == 0) || s.Run != 0 && s.Run == head.Run)
}

func newID() uint64 { return max(rand.Uint64(), 1) }

// Open returns the replica in dir, which need not exist. store must not be fenced.
func Open(store Store, dir Dir) *Replica {
	r := &Replica{store: store, dir: dir, mu: make(mutex, 1), saver: &saver{}}
	b, _ := os.ReadFile(dir.statePath()) // without a state, the directory is restored
	_, dirErr := os.Stat(dir.Path)
	if _, err := binary.Decode(b, binary.BigEndian, &r.state); err != nil || dirErr != nil || !slices.Equal(b, r.state.encode()) {
		r.state = state{}
	}
	return r
}

// Close frees the spool of a snapshot that could not be stored. The changes stay in the directory.
func (r *Replica) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.resetSaver()
}

func (d Dir) statePath() string { return filepath.Clean(d.Path) + ".state" }

func (s state) encode() []byte {
	b, _ := binary.Append(nil, binary.BigEndian, s) // fails only for types without a fixed size
	return binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
}

// setState overwrites the file in place, which also works when the program has filled the disk.
func (r *Replica) setState(s state) error {
	r.state = state{} // after an error, the file may hold either state
	if err := os.MkdirAll(r.dir.Path, 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(r.dir.statePath(), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(s.encode())
	if err = cmp.Or(err, f.Truncate(int64(len(s.encode()))), f.Sync(), f.Close(), atomicfile.SyncDir(filepath.Dir(f.Name()))); err == nil {
		r.state = s
	}
	return err
}

// CatchUp makes the directory equal to the newest snapshot. If the program last ran here and no
// other box has saved since, it keeps the unsaved changes instead; otherwise it sets them aside. It
// reads one listing if nothing is new, and changes nothing if an object is unreadable. The program
// must not be running.
func (r *Replica) CatchUp(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	head, err := newestObject(ctx, r.store, deltaPrefix, latest)
	if err != nil || r.state.continues(head) {
		return err
	}
	return r.restore(ctx, head.seq, false)
}

// restore applies the missing deltas if it can, and otherwise starts from an empty directory.
func (r *Replica) restore(ctx context.Context, seq uint64, isGoingBack bool) error {
	verify := func(chain []object) error {
		return readChain(ctx, r.store, chain, func(*record) error { return nil })
	}
	if chain := r.missingDeltas(ctx, seq); chain != nil {
		err := verify(chain)
		if err == nil {
			err = r.applyChain(ctx, chain)
		}
		if !errors.Is(err, ErrDamaged) {
			return err
		}
	}
	chain, err := findChain(ctx, r.store, seq, verify)
	if err == nil && r.state.Run != 0 {
		err = r.setAside(ctx)
	}
	if err != nil && !(isGoingBack && errors.Is(err, objects.ErrFull)) { // going back is a way out of a flood of data
		return err
	}
	return r.applyChain(ctx, chain)
}

// missingDeltas returns the deltas that lead from the directory to a snapshot, or nil.
func (r *Replica) missingDeltas(ctx context.Context, seq uint64) (chain []object) {
	if !r.state.IsValid || r.state.Run != 0 {
		return nil
	}
	for o, err := range listAncestors(ctx, r.store, seq) {
		if err != nil {
			break
		}
		if chain = append(chain, o); o.Previous == r.state.ID && o.Previous != 0 {
			slices.Reverse(chain)
			return chain
		}
	}
	return nil
}

// applyChain marks the directory as invalid until the result is durable. It continues for a few
// seconds after ctx has ended, because an interruption costs a whole restore.
func (r *Replica) applyChain(ctx context.Context, chain []object) error {
	applyCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(3*time.Second, cancel) })()
	r.resetSaver()
	err := r.setState(state{})
	if err == nil && (len(chain) == 0 || chain[0].Previous == 0) {
		err = cmp.Or(removeContent(r.dir.Path), removeContent(r.dir.stagingPath()))
	}
	if err != nil {
		return err
	}
	w := restorer{Dir: r.dir, tree: tree{root: r.dir.Path}}
	defer w.tree.close()
	if err := readChain(applyCtx, r.store, chain, w.apply); err != nil {
		return err
	}
	if len(chain) == 0 {
		return r.markClean(0)
	}
	return r.markClean(chain[len(chain)-1].ID)
}

func (r *Replica) markClean(id uint64) error {
	if err := r.dir.Sync(); err != nil {
		return err
	}
	return r.setState(state{IsValid: true, ID: id})
}

// IsDirty reports whether the directory may hold changes that are not saved.
func (r *Replica) IsDirty() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.Run != 0
}

// MarkDirty must be called after [Replica.CatchUp], and before the program or the caller changes
// the directory. It reads no file's content.
func (r *Replica) MarkDirty() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.markDirty()
}

func (r *Replica) markDirty() (err error) {
	if !r.state.IsValid {
		return ErrConflict
	} else if r.state.Run != 0 {
		return nil
	}
	if r.saver.index == nil {
		if r.saver.cleanListing, err = r.dir.list(context.Background()); err != nil {
			return err
		}
	}
	time.Sleep(clockTick)
	return r.setState(state{IsValid: true, ID: r.state.ID, Run: newID()})
}

// GoBack restores an earlier snapshot, and saves the result as the newest one, so the history loses
// nothing. It also works if the newest snapshot is damaged. The program must not be running, and
// its unsaved changes are set aside if they fit. After an error, call it again or [Replica.CatchUp].
func (r *Replica) GoBack(ctx context.Context, store Store, seq uint64, label Label) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	head, err := newestObject(ctx, r.store, deltaPrefix, latest)
	if _, findErr := findSnapshot(ctx, r.store, seq); err != nil || findErr != nil {
		return cmp.Or(err, findErr)
	}
	if err := r.restore(ctx, seq, true); err != nil {
		return err
	}
	r.saver.indexFailures = maxIndexFailures // going back must not depend on the newest snapshot
	if err = r.loadIndex(ctx, head); err == nil {
		err = r.saveChanges(ctx, store, nil, label, &Result{})
	}
	if err != nil {
		r.resetSaver()
	}
	return err
}
