package fire

import "sync"

// writeLedger remembers what every write was answered.
type writeLedger struct {
	mu           sync.Mutex // guards what follows
	entries      map[string]ledgerEntry
	durablePaths []string // paths that must be there
}

type ledgerEntry struct {
	hash   fileHash
	copies int // houses, as the box said
}

func newWriteLedger() *writeLedger { return &writeLedger{entries: map[string]ledgerEntry{}} }

// recordAck notes that a write of a file was answered. A file is written once, or
// again with the same bytes: the best answer counts.
func (l *writeLedger) recordAck(path string, hash fileHash, copies int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.entries[path]
	if before.copies < 2 && copies >= 2 {
		l.durablePaths = append(l.durablePaths, path)
	}
	l.entries[path] = ledgerEntry{hash, max(copies, before.copies)}
}

// requireFile has a file be verified, whatever was answered.
func (l *writeLedger) requireFile(path string, hash fileHash) { l.recordAck(path, hash, 2) }

// durableFiles returns the files that must be there: those answered as kept in two houses or more.
func (l *writeLedger) durableFiles() map[string]fileHash {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := map[string]fileHash{}
	for _, p := range l.durablePaths {
		m[p] = l.entries[p].hash
	}
	return m
}

// allFiles returns every file that was written.
func (l *writeLedger) allFiles() map[string]fileHash {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := map[string]fileHash{}
	for p, e := range l.entries {
		m[p] = e.hash
	}
	return m
}

// pickDurableFile returns one of the files that must be there, false while there are none.
func (l *writeLedger) pickDurableFile(randN func(n int) int) (path string, hash fileHash, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.durablePaths) == 0 {
		return "", fileHash{}, false
	}
	path = l.durablePaths[randN(len(l.durablePaths))]
	return path, l.entries[path].hash, true
}

func (l *writeLedger) counts() (durable, singleCopy int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.durablePaths), len(l.entries) - len(l.durablePaths)
}
