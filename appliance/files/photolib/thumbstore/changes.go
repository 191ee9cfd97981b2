package thumbstore

import "slices"

// maxRecentKeys is the number of changes that a Store remembers for [Store.ChangedSince].
const maxRecentKeys = 2048

// ChangedSince returns the keys whose entries were stored or deleted since [Store.ChangeCount] returned
// count. It returns false if the store does not remember them all.
func (s *Store) ChangedSince(count uint64) (keys []Key, ok bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	n := s.changeCount - count
	if n > uint64(len(s.recentKeys)) {
		return nil, false
	}
	return slices.Clone(s.recentKeys[len(s.recentKeys)-int(n):]), true
}

// recordChange counts a change to the entry of key. The caller must hold mu.
func (s *Store) recordChange(key Key) {
	if len(s.recentKeys) == maxRecentKeys {
		s.recentKeys = slices.Delete(s.recentKeys, 0, maxRecentKeys/4)
	}
	s.recentKeys = append(s.recentKeys, key)
	s.changeCount++
}
