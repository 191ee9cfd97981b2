package monitor

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"redhen/appliance/health/rules"
	"redhen/provision/atomicfile"
)

// The replication history is saved to disk every historySaveInterval. If a replica was added to it
// or removed from it, it is saved sooner, historyChangeSaveDelay after the previous save.
const (
	historySaveInterval    = time.Hour
	historyChangeSaveDelay = time.Minute
)

// updateHistory updates the replication history with the facts f, saves the history if that is due,
// and returns it. queried says whether f holds fresh statuses of the other boxes. If they came from
// the cache, the history is not updated.
func (m *Monitor) updateHistory(f rules.Facts, queried bool) rules.History {
	m.historyMu.Lock()
	defer m.historyMu.Unlock()
	if queried {
		m.replicationHistory = m.replicationHistory.Advance(f)
	}
	if ago := f.Now.Sub(m.historySavedAt).Abs(); ago >= historySaveInterval || ago >= historyChangeSaveDelay && m.replicationHistory.HasDifferentReplicas(m.savedHistory) {
		m.saveHistory(f.Now)
	}
	return m.replicationHistory
}

// saveHistory writes the history to its file. The caller must hold historyMu.
func (m *Monitor) saveHistory(now time.Time) {
	if m.historySavedAt = now; m.cfg.HistoryFile == "" {
		return
	}
	if err := atomicfile.WriteWithBackup(m.cfg.HistoryFile, m.replicationHistory.Encode()); err != nil {
		m.cfg.Logger.Warn("cannot save replication history", "err", fmt.Errorf("replication history file: %w", err))
		return
	}
	m.savedHistory = m.replicationHistory
}

const maxHistoryFileBytes = 8 << 20 // enough for about 100,000 replicas

// loadHistory loads a history that was saved to path. It returns an empty history if the file does
// not exist.
func loadHistory(path string) (h rules.History, err error) {
	b, err := atomicfile.ReadWithBackup(path, maxHistoryFileBytes)
	if err == nil {
		h, err = rules.DecodeHistory(b)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return h, fmt.Errorf("replication history file: %w", err)
	}
	return h, nil
}
