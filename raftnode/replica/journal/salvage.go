package journal

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/vfs"
)

// Remains is what the copies of a journal have together.
type Remains struct {
	// Writes can be read, and are not known to be resolved; in the order of Append. One that was
	// resolved in a part that cannot be read comes back: its ID makes that harmless.
	Writes []catalog.Write
	// Lost has a name for each write that is known to be lost, empty where it named nothing. There may be more.
	Lost []string
}

// Salvage returns what is left of a damaged journal; its files stay as they are.
func Salvage(fsys vfs.FS, paths Paths) (Remains, error) {
	ss, err := scanAll(fsys, paths)
	if err == nil && !ss.there() {
		err = fs.ErrNotExist
	}
	if err != nil {
		return Remains{}, fmt.Errorf("salvage journal: %w", err)
	}
	left, _ := ss.remains() // that it is damaged is known
	return left, nil
}

// remains reads the copies together, and says ErrDamaged besides when all of them lack something that was synced.
// Of two generations nobody knows the later: what waits in either waits.
func (ss scans) remains() (left Remains, damage error) {
	merged := ss.merged()
	if len(merged) == 0 && ss.there() {
		return left, errors.Join(fmt.Errorf("%w: nothing in it can be read", ErrDamaged), ss[0].unread)
	}
	all, met := newJournal(), map[catalog.WriteID]bool{}
	var receipts []receipt
	for _, s := range merged {
		ws, err := s.replay(met)
		damage, receipts = cmp.Or(damage, err), append(receipts, s.receipts...)
		for _, w := range ws {
			all.add(w)
		}
	}
	for _, r := range receipts {
		if !met[r.ID] {
			met[r.ID], left.Lost = true, append(left.Lost, r.Name)
		}
	}
	left.Writes = all.Pending()
	return left, damage
}

// replay returns the writes that wait by one generation, and notes all that it has met. What lies behind a torn end
// is left out; what lies behind damage is not.
func (s *scan) replay(met map[catalog.WriteID]bool) (ws []catalog.Write, damage error) {
	numbers := slices.Sorted(maps.Keys(s.batches))
	switch n := s.unbroken(); {
	case s.unread != nil:
		damage = fmt.Errorf("%w: %w", ErrDamaged, s.unread)
	case n < s.synced:
		damage = fmt.Errorf("%w: batch %d was synced and cannot be read", ErrDamaged, n)
	case s.cut:
		damage = fmt.Errorf("%w: its end is cut off", ErrDamaged)
	default:
		numbers = numbers[:n]
	}
	j := newJournal()
	for _, n := range numbers {
		err := eachRecord(s.batches[n], func(r record) error {
			id, err := j.replay(r)
			met[id], damage = true, cmp.Or(damage, err)
			return nil // one that this version does not know hides no other
		})
		damage = cmp.Or(damage, err)
	}
	return j.Pending(), damage
}
