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

// SalvageResult is what the copies of a journal have together.
type SalvageResult struct {
	// Writes can be read, and are not known to be resolved; in the order of Append. One that was
	// resolved in a part that cannot be read comes back: its ID makes that harmless.
	Writes []catalog.Write
	// LostNames has a name for each write that is known to be lost, empty where it named nothing. There may be more.
	LostNames []string
}

// Salvage returns what is left of a damaged journal; its files stay as they are.
func Salvage(fsys vfs.FS, paths Paths) (SalvageResult, error) {
	ss, err := scanAllCopies(fsys, paths)
	if err == nil && !ss.anyExists() {
		err = fs.ErrNotExist
	}
	if err != nil {
		return SalvageResult{}, fmt.Errorf("salvage journal: %w", err)
	}
	result, _ := ss.recoverWrites() // that it is damaged is known
	return result, nil
}

// recoverWrites reads the copies together, and says ErrDamaged besides when all of them lack something that was synced.
// Of two generations nobody knows the later: what waits in either waits.
func (ss fileScans) recoverWrites() (result SalvageResult, damageErr error) {
	merged := ss.mergeByGeneration()
	if len(merged) == 0 && ss.anyExists() {
		return result, errors.Join(fmt.Errorf("%w: nothing in it can be read", ErrDamaged), ss[0].readErr)
	}
	all, seen := newJournal(), map[catalog.WriteID]bool{}
	var receipts []receipt
	for _, s := range merged {
		ws, err := s.pendingWrites(seen)
		damageErr, receipts = cmp.Or(damageErr, err), append(receipts, s.receipts...)
		for _, w := range ws {
			all.add(w)
		}
	}
	for _, r := range receipts {
		if !seen[r.ID] {
			seen[r.ID], result.LostNames = true, append(result.LostNames, r.Name)
		}
	}
	result.Writes = all.Pending()
	return result, damageErr
}

// pendingWrites returns the writes that wait by one generation, and notes all that it has met. What lies behind a torn end
// is left out; what lies behind damage is not.
func (s *fileScan) pendingWrites(seen map[catalog.WriteID]bool) (ws []catalog.Write, damageErr error) {
	numbers := slices.Sorted(maps.Keys(s.batches))
	switch n := s.contiguousBatches(); {
	case s.readErr != nil:
		damageErr = fmt.Errorf("%w: %w", ErrDamaged, s.readErr)
	case n < s.syncedBatches:
		damageErr = fmt.Errorf("%w: batch %d was synced and cannot be read", ErrDamaged, n)
	case s.truncated:
		damageErr = fmt.Errorf("%w: its end is cut off", ErrDamaged)
	default:
		numbers = numbers[:n]
	}
	j := newJournal()
	for _, n := range numbers {
		err := forEachRecord(s.batches[n], func(r record) error {
			id, err := j.replayRecord(r)
			seen[id], damageErr = true, cmp.Or(damageErr, err)
			return nil // one that this version does not know hides no other
		})
		damageErr = cmp.Or(damageErr, err)
	}
	return j.Pending(), damageErr
}
