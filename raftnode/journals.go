package raftnode

import (
	"context"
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
	"redhen/raftnode/directory"
	"redhen/raftnode/journal"
)

func (n *Node) journalDir() string { return filepath.Join(n.cfg.Dir, statedir.Journals) }

// journalPaths puts each copy into another folder: one that every release removes when the box begins anew.
func (n *Node) journalPaths(id ident.ShardID) journal.Paths {
	return journal.Paths{
		filepath.Join(n.journalDir(), id.String()+statedir.DotDB),
		filepath.Join(n.cfg.Dir, statedir.Chunks, id.String()+statedir.DotJournal),
		n.folder.Path(id.String() + statedir.DotJournal),
	}
}

// asidePaths returns where the copies of a damaged journal are kept.
func (n *Node) asidePaths(name string) journal.Paths {
	first := filepath.Join(n.journalDir(), name)
	return journal.Paths{first, first + statedir.DotThird, first + statedir.DotOther}
}

// journalNames lists the folder of journals; all copies of one that is kept aside count as its first.
func (n *Node) journalNames() ([]string, error) {
	names, err := n.cfg.FS.ReadDir(n.journalDir())
	for i, name := range names {
		names[i] = strings.TrimSuffix(strings.TrimSuffix(name, statedir.DotOther), statedir.DotThird)
	}
	return slices.Compact(names), err
}

// openJournals finds the journals on disk.
func (n *Node) openJournals() error {
	ids, err := n.journalsThere()
	if err != nil {
		return fmt.Errorf("open journals: %w", err)
	}
	for _, id := range ids {
		if err := n.Space(id).takeUpJournal(); err != nil {
			return fmt.Errorf("journal of space %s: %w", id, err)
		}
	}
	names, err := n.journalNames()
	if err != nil {
		return fmt.Errorf("open journals: %w", err)
	}
	n.readDamaged(names)
	return nil
}

// journalsThere returns the spaces of whose journals there is a copy.
func (n *Node) journalsThere() (ids []ident.ShardID, _ error) {
	for _, like := range n.journalPaths(0) {
		dir, suffix := filepath.Dir(like), filepath.Ext(like)
		names, err := n.cfg.FS.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, name := range names {
			base, ours := strings.CutSuffix(name, suffix)
			// mutant: a missing journal was never there
			if id, err := ident.ParseShardID(base); ours && err == nil {
				ids = append(ids, id)
			}
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

// takeUpJournal has the writes of earlier runs wait again.
func (s *Space) takeUpJournal() error {
	err := s.openJournal()
	if errors.Is(err, journal.ErrDamaged) { // the box must run all the same
		s.n.log.Error("journal damaged", "space", s.id, "err", err)
		return s.n.putJournalAside(s.id)
	}
	if err != nil {
		return err
	}
	for _, w := range s.journal.Pending() {
		w.Floor = 0 // it was true where the write was accepted: perhaps on a branch
		s.pending = append(s.pending, newPending(w, true))
	}
	return nil
}

// tellNotSent has the diary name to the owner what a damaged journal has lost: its keeper is told the number alone.
// The diary needs the friends, who may be away for many starts: each says it under the same ID.
func (n *Node) tellNotSent(ctx context.Context, d DamagedJournal) error {
	row := directory.Named{Fate: directory.NotSent, Names: slices.Compact(slices.Sorted(slices.Values(d.Lost)))}
	if row.Names = slices.DeleteFunc(row.Names, func(name string) bool { return name == "" }); len(row.Names) == 0 {
		return nil
	}
	var err error
	if row.Whose, err = n.whose(ctx, d.Space); err == nil && row.Whose != "" {
		_, err = n.Command(ctx, directory.Command{ID: catalog.Digest{}.And(fmt.Append(nil, n.cfg.Box, d.File)), Diary: row.Entry()})
	}
	return err
}

// putJournalAside gives a damaged journal a name that none has, whatever the clock shows.
func (n *Node) putJournalAside(id ident.ShardID) error {
	taken, err := n.journalNames()
	if err != nil {
		return err
	}
	var name string
	for at := n.now().UnixMilli(); name == "" || slices.Contains(taken, name); at++ {
		name = fmt.Sprintf("%s%s%d", id, damagedMark, at)
	}
	for i, from := range n.journalPaths(id) {
		if err := n.cfg.FS.Rename(from, n.asidePaths(name)[i]); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := errors.Join(n.cfg.FS.SyncDir(n.journalDir()), n.cfg.FS.SyncDir(filepath.Dir(from))); err != nil {
			return err
		}
	}
	return nil
}

// recopied reports whether a copy of the journal was damaged, and was made again from another.
func (s *Space) recopied() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.journal != nil && s.journal.Mended()
}

// ErrJournalDamaged says that a journal was damaged: what only this box had of the
// space may be lost. The file stays, under another name, until somebody gives it up.
var ErrJournalDamaged = errors.New("the journal was damaged")

// damagedMark stands between the space and the time in the name of a damaged journal that is kept aside.
const damagedMark = statedir.DotDB + statedir.DotDamaged

// DamagedJournal is a journal that was damaged, or a branch on its way home, and is kept aside until GiveUpDamaged.
type DamagedJournal struct {
	Space ident.ShardID
	File  string   // its name
	Read  int      // writes that could be read; they are offered like all others
	Lost  []string // see journal.Remains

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
		left, err := journal.Salvage(n.cfg.FS, n.asidePaths(name))
		if err != nil { // the box must run all the same
			n.log.Error("damaged journal", "space", id, "err", err)
		}
		s, ws := n.Space(id), left.Writes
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
			p.lagging, p.promised = true, w.Promised || w.Level == 0 // as from a whole journal
			s.pending = append(s.pending, p)
		}
		d := DamagedJournal{Space: id, File: name, Read: len(ws), Lost: left.Lost}
		n.damaged = append(n.damaged, d)
		n.untilTold(func(ctx context.Context) error { return n.tellNotSent(ctx, d) })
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
		n.damaged = slices.DeleteFunc(n.damaged, func(other DamagedJournal) bool { return other.File == d.File })
		n.mu.Unlock()
	}
	return nil
}

func (n *Node) removeDamaged(d DamagedJournal) error {
	if d.branch {
		return onefile.Remove(n.folder.Path(d.File))
	}
	return n.asidePaths(d.File).Remove(n.cfg.FS)
}
