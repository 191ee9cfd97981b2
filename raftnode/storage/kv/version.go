package kv

import bolt "go.etcd.io/bbolt"

// Version identifies one state of a [Store] within this process. Readers with equal versions see
// the same records. Unlike a Raft index, a version does not recur after [Store.Replace], or in
// another store.
type Version struct {
	file    *bolt.DB // is only compared; every opening of a file creates a new one
	applied uint64
}

// ViewWithVersion is like [Store.View], but also passes the version of the state to fn.
func (s *Store) ViewWithVersion(fn func(Reader, Version) error) error {
	return s.ViewWithIndex(func(r Reader, applied uint64) error {
		return fn(r, Version{s.db, applied}) // a view holds dbMu
	})
}

// Version returns the version that a view would have now. It is much cheaper than a view.
func (s *Store) Version() Version {
	s.dbMu.RLock()
	defer s.dbMu.RUnlock()
	applied, _ := s.AppliedPosition()
	return Version{s.db, applied}
}
