package quota

import (
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/storage/chunk"
)

// Forget has the ledger know of nobody's bytes.
func (l *Ledger) Forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.named, l.loose, l.looseOf = map[ident.AccountID]held{}, map[chunk.Hash]piece{}, map[ident.AccountID]int64{}
	l.exact, l.keptTo = false, 0
}

// Guess takes the sizes of people's spaces for what they have here, until all is counted.
func (l *Ledger) Guess(sizes map[ident.AccountID]int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.exact {
		return
	}
	for who, size := range sizes {
		l.named[who] = held{chunks: size}
	}
}

// Walk tells the chunks of a person's spaces, and returns the bytes of their small files, which lie in the states.
type Walk func(tell func(chunk.Hash)) (inline int64, err error)

// Count looks what a person has here. A chunk counts once, however many of their files and spaces have it.
func (l *Ledger) Count(who ident.AccountID, walk Walk) error {
	var sum int64
	here := map[[8]byte]bool{} // two that begin alike count as one: no harm
	inline, err := walk(func(h chunk.Hash) {
		if here[[8]byte(h[:8])] {
			return
		}
		if size := l.chunks.SizeOf(h); size > 0 {
			here[[8]byte(h[:8])], sum = true, sum+size
		}
	})
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.named[who] = held{sum, inline}
	for h := range l.loose {
		if here[[8]byte(h[:8])] {
			l.drop(h)
		}
	}
	return nil
}

// Prune forgets the loose chunks that were removed.
func (l *Ledger) Prune() {
	l.mu.Lock()
	hs := slices.Collect(maps.Keys(l.loose))
	l.mu.Unlock()
	hs = slices.DeleteFunc(hs, func(h chunk.Hash) bool { return l.chunks.SizeOf(h) > 0 })
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range hs {
		l.drop(h)
	}
}

// Close ends a round in which these people, and the store itself, were counted; all others have nothing here.
// A figure that is not exceeded holds from now on. Small files and garbage do not exceed it: no bound keeps them out.
func (l *Ledger) Close(t Terms, people []ident.AccountID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.named, func(who ident.AccountID, _ held) bool { return !slices.Contains(people, who) })
	l.exact = true
	if chunks, _ := l.ofOthers(t); min(chunks, l.notTheKeepers(t)) <= t.Given {
		l.keptTo = t.Given
	}
}
