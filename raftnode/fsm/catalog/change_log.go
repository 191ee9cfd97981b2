package catalog

import (
	"iter"
	"slices"
	"sync"

	"redhen/raftnode/storage/kv"
)

const (
	// maxLoggedSteps is the number of steps that a ChangeLog keeps. A write adds one step for its
	// directory and one for each ancestor.
	maxLoggedSteps = 16384
	// maxChangedNames is the number of changed names above which listing a directory is cheaper than
	// looking up each name.
	maxChangedNames = 2000
)

// ChangeLog remembers in memory which names the latest writes have changed, so that a view that is
// derived from a large directory can be updated without listing the directory again.
//
// Each step says that a directory went from one digest to another by a change to certain names. That
// stays true whether the write is committed, provisional or lost later, so the log needs no
// notification of a snapshot, a restore or a merge. It just finds no steps to the new digest. For the
// same reason, all spaces of a box can share one log.
//
// The zero value is an empty log, and a nil log records nothing. It is safe for concurrent use.
type ChangeLog struct {
	mu    sync.RWMutex // guards steps
	steps []dirStep    // oldest first
}

// dirStep is the effect of one write on one directory.
type dirStep struct {
	dir           NodeID
	before, after Digest
	names         []string
	growth        sizeChange // of all files below the directory
}

// sizeChange is a difference in bytes. It is unknown if a directory, which may hold anything, was
// added or removed.
type sizeChange struct {
	bytes     int64
	isUnknown bool
}

func (c *sizeChange) add(other sizeChange) {
	c.bytes += other.bytes
	c.isUnknown = c.isUnknown || other.isUnknown
}

// Apply is like [Apply], and records which names the write changes.
func (l *ChangeLog) Apply(tx kv.Writer, index uint64, w Write, holders func() bool) (Outcome, error) {
	if l == nil {
		return Apply(tx, index, w, holders)
	}
	recorder := &stepRecorder{Writer: tx}
	out, err := Apply(recorder, index, w, holders)
	if err == nil {
		l.add(recorder.finish())
	}
	return out, err
}

func (l *ChangeLog) add(steps []dirStep) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.steps)+len(steps) > maxLoggedSteps {
		l.steps = slices.Delete(l.steps, 0, len(l.steps)/4)
	}
	l.steps = append(l.steps, steps...)
}

// ChangedNames returns the names whose entries may differ between two states of a directory, which
// are given by their digests. That includes each subdirectory in which anything has changed. It
// returns false if the log does not connect the states, or if the caller had better list the
// directory.
//
// The result also covers all other states that followed from. A caller may therefore have read some
// entries after it read that digest, even from a write that was rejected in the end. For that reason,
// there can be names although from and to are equal.
func (l *ChangeLog) ChangedNames(dir NodeID, from, to Digest) (names map[string]bool, ok bool) {
	if l == nil || from == (Digest{}) {
		return nil, false
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	base, ok := l.commonAncestor(dir, from, to)
	if !ok {
		return nil, false
	}
	names = map[string]bool{}
	reached := map[Digest]bool{base: true}
	for i := range l.steps {
		step := &l.steps[i]
		if step.dir != dir || !reached[step.before] {
			continue
		}
		reached[step.after] = true
		for _, name := range step.names {
			names[name] = true
		}
	}
	return names, len(names) <= maxChangedNames
}

// SizeChange returns by how many bytes the files below a directory have grown between two of its
// states. It returns false if the log does not connect the states, or if a directory was added, moved
// or removed between them.
func (l *ChangeLog) SizeChange(dir NodeID, from, to Digest) (bytes int64, ok bool) {
	if l == nil || from == (Digest{}) {
		return 0, false
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	base, ok := l.commonAncestor(dir, from, to)
	if !ok {
		return 0, false
	}
	undone, done := l.growthSince(dir, base, from), l.growthSince(dir, base, to)
	return done.bytes - undone.bytes, !done.isUnknown && !undone.isUnknown
}

// growthSince adds up the steps that led a directory from the state base to the state d.
func (l *ChangeLog) growthSince(dir NodeID, base, d Digest) (sum sizeChange) {
	for step := range l.stepsTo(dir, d) {
		if step.after == base {
			break
		}
		sum.add(step.growth)
	}
	return sum
}

// commonAncestor returns the latest state of a directory from which both from and to descend.
func (l *ChangeLog) commonAncestor(dir NodeID, from, to Digest) (Digest, bool) {
	if from == to {
		return from, true
	}
	beforeTo := map[Digest]bool{to: true}
	for step := range l.stepsTo(dir, to) {
		beforeTo[step.before] = true
		if beforeTo[from] {
			break
		}
	}
	if beforeTo[from] {
		return from, true
	}
	for step := range l.stepsTo(dir, from) {
		if beforeTo[step.before] {
			return step.before, true
		}
	}
	return Digest{}, false
}

// stepsTo iterates over the steps that led a directory to the state d, latest first.
func (l *ChangeLog) stepsTo(dir NodeID, d Digest) iter.Seq[*dirStep] {
	return func(yield func(*dirStep) bool) {
		for i, more := len(l.steps)-1, true; more && i >= 0; i-- {
			if step := &l.steps[i]; step.after == d && step.dir == dir {
				d = step.before
				more = yield(step)
			}
		}
	}
}

// stepRecorder observes the rows that one write changes.
type stepRecorder struct {
	kv.Writer
	steps []dirStep
}

// Put implements [kv.Writer].
func (r *stepRecorder) Put(key, value []byte) {
	switch key[0] {
	case tableNames:
		r.recordEntry(key, value)
	case tableDigests:
		step := r.stepOf(NodeID(key[1:]))
		if step.before == (Digest{}) {
			step.before = View{r.Writer}.dirDigest(step.dir)
		}
		step.after = Digest(value)
	}
	r.Writer.Put(key, value)
}

// Delete implements [kv.Writer].
func (r *stepRecorder) Delete(key []byte) {
	if key[0] == tableNames {
		r.recordEntry(key, nil)
	}
	r.Writer.Delete(key)
}

// recordEntry records that a row of tableNames is about to be replaced by row, or deleted if row is nil.
func (r *stepRecorder) recordEntry(key, row []byte) {
	var before, after Entry
	if old := r.Get(key); old != nil {
		before = decodeEntry(key, old, &Entry{})
	}
	if row != nil {
		after = decodeEntry(key, row, &before)
	}
	step := r.stepOf(NodeID(key[1:]))
	step.addName(before.Name)
	step.addName(after.Name)
	switch {
	case !before.IsDir && !after.IsDir:
		step.growth.bytes += after.Size - before.Size
	case before.Node != after.Node:
		step.growth.isUnknown = true
	}
}

func (s *dirStep) addName(name string) {
	if name != "" && !slices.Contains(s.names, name) { // the root's own row has the empty name
		s.names = append(s.names, name)
	}
}

// stepOf returns the step of a directory. The pointer is valid until the next call.
func (r *stepRecorder) stepOf(dir NodeID) *dirStep {
	for i := range r.steps {
		if r.steps[i].dir == dir {
			return &r.steps[i]
		}
	}
	r.steps = append(r.steps, dirStep{dir: dir})
	return &r.steps[len(r.steps)-1]
}

// finish returns the steps of the directories that have a new digest. The only other directories
// whose names change are those that are being purged, which no listing shows again.
func (r *stepRecorder) finish() []dirStep {
	hasNoDigest := func(s dirStep) bool { return s.after == Digest{} }
	r.steps = slices.DeleteFunc(r.steps, hasNoDigest)
	parents := map[NodeID]NodeID{}
	for i := range len(r.steps) {
		dir := r.steps[i].dir
		if at, ok := (View{r.Writer}).locationOf(dir); ok && dir != RootNodeID && at.RemovedAt == 0 {
			parents[dir] = at.Dir
			r.stepOf(at.Dir).addName(at.Name) // a listing of the parent shows the new digest
		}
	}
	for _, own := range slices.Clone(r.steps) {
		if own.growth == (sizeChange{}) {
			continue
		}
		for dir, ok := parents[own.dir]; ok; dir, ok = parents[dir] {
			r.stepOf(dir).growth.add(own.growth)
		}
	}
	return slices.DeleteFunc(r.steps, hasNoDigest)
}
