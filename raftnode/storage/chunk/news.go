package chunk

import "sync"

// maxNews is of how many chunks it is remembered that they are news.
const maxNews = 1024

// news is the chunks that were lately made at this box.
type news struct {
	mu  sync.Mutex
	set map[Hash]bool
}

func (n *news) add(h Hash) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.set == nil || len(n.set) >= maxNews {
		n.set = map[Hash]bool{}
	}
	n.set[h] = true
}

// TakeNews reports, once, that a Put brought a chunk lately which was not here before: other boxes
// are not likely to have it. It is a guess, and may forget.
func (s *Store) TakeNews(h Hash) bool {
	s.news.mu.Lock()
	defer s.news.mu.Unlock()
	is := s.news.set[h]
	delete(s.news.set, h)
	return is
}
