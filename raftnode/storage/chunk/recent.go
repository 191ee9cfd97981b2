package chunk

import "sync"

// maxRecentChunks is of how many chunks it is remembered that they are news.
const maxRecentChunks = 1024

// recentChunkSet is the chunks that were lately made at this box.
type recentChunkSet struct {
	mu     sync.Mutex
	hashes map[Hash]bool
}

func (n *recentChunkSet) add(h Hash) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.hashes == nil || len(n.hashes) >= maxRecentChunks {
		n.hashes = map[Hash]bool{}
	}
	n.hashes[h] = true
}

// TakeRecentlyAdded reports, once, that a Put brought a chunk lately which was not here before: other boxes
// are not likely to have it. It is a guess, and may forget.
func (s *Store) TakeRecentlyAdded(h Hash) bool {
	s.recentlyAdded.mu.Lock()
	defer s.recentlyAdded.mu.Unlock()
	recent := s.recentlyAdded.hashes[h]
	delete(s.recentlyAdded.hashes, h)
	return recent
}
