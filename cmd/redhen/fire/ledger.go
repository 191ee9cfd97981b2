package fire

import "sync"

// writeLedger records the response to every write.
type writeLedger struct {
	mu           sync.Mutex // guards the fields below
	entries      map[string]ledgerEntry
	durablePaths []string // files that must survive the fire
}

type ledgerEntry struct {
	hash      fileHash
	copyCount int // number of houses, as reported by the box
}

func newWriteLedger() *writeLedger { return &writeLedger{entries: map[string]ledgerEntry{}} }

// recordAck records that the write of a file was acknowledged with the given number of copies. A
// file is written once, or again with the same content. The highest number of copies counts.
func (l *writeLedger) recordAck(path string, hash fileHash, copies int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.entries[path]
	if before.copyCount < 2 && copies >= 2 {
		l.durablePaths = append(l.durablePaths, path)
	}
	l.entries[path] = ledgerEntry{hash, max(copies, before.copyCount)}
}

// requireFile marks a file as one that must exist, regardless of the responses to its writes.
func (l *writeLedger) requireFile(path string, hash fileHash) { l.recordAck(path, hash, 2) }

// durableFiles returns the files that must exist. These are the files that were acknowledged as
// durable in at least two houses.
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

// pickDurableFile returns one of the files that must exist, chosen with randN. It returns false if
// there are none yet.
func (l *writeLedger) pickDurableFile(randN func(n int) int) (path string, hash fileHash, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.durablePaths) == 0 {
		return "", fileHash{}, false
	}
	path = l.durablePaths[randN(len(l.durablePaths))]
	return path, l.entries[path].hash, true
}

// countFilesByDurability returns how many files are durable in at least two houses, and how many in only one.
func (l *writeLedger) countFilesByDurability() (durable, singleCopy int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.durablePaths), len(l.entries) - len(l.durablePaths)
}
