package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/raftnode/catalog"
	"redhen/raftnode/directory"
	"redhen/raftnode/outbox"
)

// openJournals finds the journals on disk.
func (n *Node) openJournals() error {
	damaged, err := outbox.Load(n.journals, n.recovery.Outbox)
	for _, j := range damaged {
		d := DamagedJournal{Space: j.Space, File: j.File, Read: j.Read, Lost: j.Lost}
		n.damaged = append(n.damaged, d)
		n.untilTold(func(ctx context.Context) error { return n.tellNotSent(ctx, d) })
	}
	return err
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

// ErrJournalDamaged says that a journal was damaged: what only this box had of the
// space may be lost. The file stays, under another name, until somebody gives it up.
var ErrJournalDamaged = errors.New("the journal was damaged")

// DamagedJournal is a journal that was damaged, or a branch on its way home, and is kept aside until GiveUpDamaged.
type DamagedJournal struct {
	Space ident.ShardID
	File  string   // its name
	Read  int      // writes that could be read; they are offered like all others
	Lost  []string // see journal.Remains

	branch bool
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
		if err := n.recovery.KeepOwn(d.Space); err != nil {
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
	return n.journals.GiveUp(d.File)
}
