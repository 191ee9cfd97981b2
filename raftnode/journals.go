package raftnode

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/statedir"
	"redhen/raftnode/catalog"
	"redhen/raftnode/journal"
)

func (n *Node) journalDir() string { return filepath.Join(n.cfg.Dir, statedir.Journals) }

// openJournals finds the journals on disk.
func (n *Node) openJournals() error {
	names, err := n.cfg.FS.ReadDir(n.journalDir())
	if err != nil {
		return fmt.Errorf("open journals: %w", err)
	}
	for _, name := range names {
		base, isDB := strings.CutSuffix(name, statedir.DotDB)
		id, err := ident.ParseShardID(base)
		if !isDB || err != nil {
			continue // not one of ours
		}
		s := n.Space(id)
		err = s.openJournal()
		if errors.Is(err, journal.ErrDamaged) { // the box must run all the same
			n.log.Error("journal damaged", "space", id, "err", err)
			aside := fmt.Sprintf("%s%s%d", base, damagedMark, n.now().UnixMilli())
			if err = n.cfg.FS.Rename(filepath.Join(n.journalDir(), name), filepath.Join(n.journalDir(), aside)); err == nil {
				names = append(names, aside)
				continue
			}
		}
		if err != nil {
			return fmt.Errorf("journal of space %s: %w", id, err)
		}
		for _, w := range s.journal.Pending() {
			w.Floor = 0 // it was true where the write was accepted: perhaps on a branch
			s.pending = append(s.pending, newPending(w, true))
		}
	}
	n.readDamaged(names)
	return nil
}

// ErrJournalDamaged says that a journal was damaged: what only this box had of the
// space may be lost. The file stays, under another name, until somebody gives it up.
var ErrJournalDamaged = errors.New("the journal was damaged")

// damagedMark stands between the space and the time in the name of a damaged journal that is kept aside.
const damagedMark = statedir.DotDB + statedir.DotDamaged

// DamagedJournal is a journal that was damaged, or a branch on its way home, and is kept aside until GiveUpDamaged.
type DamagedJournal struct {
	Space ident.ShardID
	File  string // its name
	Read  int    // writes that could be read; they are offered like all others

	branch bool
}

// readDamaged finds the damaged journals among the files, and takes up what can be read of them: while one is
// there, it is the record of these writes, as the log is of those in openTails.
func (n *Node) readDamaged(names []string) {
	for _, name := range names {
		base, _, isDamaged := strings.Cut(name, damagedMark)
		id, err := ident.ParseShardID(base)
		if !isDamaged || err != nil {
			continue
		}
		ws, err := journal.Salvage(n.cfg.FS, filepath.Join(n.journalDir(), name))
		if err != nil { // the box must run all the same
			n.log.Error("damaged journal", "space", id, "err", err)
		}
		s := n.Space(id)
		known := s.waiting()
		for _, w := range ws {
			known[w.ID] = true
		}
		for _, w := range ws {
			if slices.ContainsFunc(s.pending, func(p *pending) bool { return p.write.ID == w.ID }) {
				continue
			}
			// What it builds on is decided, waits here, or is lost: nothing is to wait for that.
			w.After = slices.DeleteFunc(w.After, func(on catalog.WriteID) bool { return !known[on] })
			w.Floor = 0
			p := newPending(w, false)
			p.lagging = true
			s.pending = append(s.pending, p)
		}
		n.damaged = append(n.damaged, DamagedJournal{Space: id, File: name, Read: len(ws)})
	}
}

// Damaged returns the damaged journals that are kept aside here. While there is one, no garbage is removed.
func (n *Node) Damaged() []DamagedJournal {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.damaged)
}

// GiveUpDamaged removes the damaged journals that are kept aside. What could be read of them is in whole
// journals before, or settled; the rest is lost with them.
func (n *Node) GiveUpDamaged() error {
	for _, d := range n.Damaged() {
		if err := n.keepOwn(d.Space); err != nil {
			return fmt.Errorf("give up damaged journal: %w", err)
		}
		if err := n.removeDamaged(d); err != nil {
			return fmt.Errorf("give up damaged journal: %w", err)
		}
		n.mu.Lock()
		n.damaged = slices.DeleteFunc(n.damaged, func(other DamagedJournal) bool { return other == d })
		n.mu.Unlock()
	}
	return nil
}

func (n *Node) removeDamaged(d DamagedJournal) error {
	if d.branch {
		return onefile.Remove(filepath.Join(n.cfg.Dir, statedir.Shards, d.File))
	}
	err := n.cfg.FS.Remove(filepath.Join(n.journalDir(), d.File))
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = n.cfg.FS.SyncDir(n.journalDir())
	}
	return err
}
