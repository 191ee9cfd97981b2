package outbox

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/replica/journal"
)

// Damaged is a journal that was damaged, and is kept aside until it is given up.
type Damaged struct {
	Space ident.ShardID
	File  string   // its name
	Read  int      // writes that could be read; they wait like all others
	Lost  []string // see journal.Remains
}

// Load has the writes of earlier runs wait again, each in the outbox of its space.
func Load(c Config, outboxOf func(ident.ShardID) *Outbox) (damaged []Damaged, _ error) {
	err := c.FS.MkdirAll(c.journalDir())
	ids, err2 := c.journalsThere()
	if err := errors.Join(err, err2); err != nil {
		return nil, fmt.Errorf("open journals: %w", err)
	}
	for _, id := range ids {
		if err := outboxOf(id).load(); err != nil {
			return nil, fmt.Errorf("journal of space %s: %w", id, err)
		}
	}
	names, err := c.journalNames()
	if err != nil {
		return nil, fmt.Errorf("open journals: %w", err)
	}
	for _, name := range names {
		base, _, isDamaged := strings.Cut(name, damagedMark)
		if id, err := ident.ParseShardID(base); isDamaged && err == nil {
			damaged = append(damaged, outboxOf(id).salvage(name))
		}
	}
	return damaged, nil
}

func (o *Outbox) load() error {
	o.keeping.Lock()
	defer o.keeping.Unlock()
	err := o.open()
	if errors.Is(err, journal.ErrDamaged) { // the box must run all the same
		o.cfg.Logger.Error("journal damaged", "space", o.space.ID, "err", err)
		return o.cfg.putJournalAside(o.space.ID)
	}
	return err
}

// salvage takes up what can be read of a damaged journal: while that is there, it is the record of these writes.
func (o *Outbox) salvage(name string) Damaged {
	left, err := journal.Salvage(o.cfg.FS, o.cfg.asidePaths(name))
	if err != nil { // the box must run all the same
		o.cfg.Logger.Error("damaged journal", "space", o.space.ID, "err", err)
	}
	ws, known := left.Writes, o.IDs()
	for _, w := range ws {
		known[w.ID] = true
	}
	for i, w := range ws { // what it builds on is decided, waits here, or is lost: nothing is to wait for that
		ws[i].After, ws[i].Floor = slices.DeleteFunc(w.After, func(on catalog.WriteID) bool { return !known[on] }), 0
	}
	for _, p := range o.Adopt(ws, true) {
		if p.Level == 0 { // as from a whole journal
			p.Promise()
		}
	}
	return Damaged{o.space.ID, name, len(ws), left.Lost}
}

// GiveUp removes a damaged journal, by its Damaged.File.
func (c Config) GiveUp(name string) error { return c.asidePaths(name).Remove(c.FS) }

// Paths returns where the journal of a space lies, each copy in another folder: one that every release removes when the box begins anew.
func (c Config) Paths(id ident.ShardID) journal.Paths {
	return journal.Paths{
		filepath.Join(c.journalDir(), id.String()+statedir.DotDB),
		filepath.Join(c.Dir, statedir.Chunks, id.String()+statedir.DotJournal),
		filepath.Join(c.Dir, statedir.Shards, id.String()+statedir.DotJournal),
	}
}

func (c Config) journalDir() string { return filepath.Join(c.Dir, statedir.Journals) }

// asidePaths returns where the copies of a damaged journal are kept.
func (c Config) asidePaths(name string) journal.Paths {
	first := filepath.Join(c.journalDir(), name)
	return journal.Paths{first, first + statedir.DotThird, first + statedir.DotOther}
}

// damagedMark stands between the space and the time in the name of a damaged journal that is kept aside.
const damagedMark = statedir.DotDB + statedir.DotDamaged

// journalNames lists the folder of journals; all copies of one that is kept aside count as its first.
func (c Config) journalNames() ([]string, error) {
	names, err := c.FS.ReadDir(c.journalDir())
	for i, name := range names {
		names[i] = strings.TrimSuffix(strings.TrimSuffix(name, statedir.DotOther), statedir.DotThird)
	}
	return slices.Compact(names), err
}

// journalsThere returns the spaces of whose journals there is a copy.
func (c Config) journalsThere() (ids []ident.ShardID, _ error) {
	for _, like := range c.Paths(0) {
		dir, suffix := filepath.Dir(like), filepath.Ext(like)
		names, err := c.FS.ReadDir(dir)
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

// putJournalAside gives a damaged journal a name that none has, whatever the clock shows.
func (c Config) putJournalAside(id ident.ShardID) error {
	taken, err := c.journalNames()
	if err != nil {
		return err
	}
	var name string
	for at := c.Now().UnixMilli(); name == "" || slices.Contains(taken, name); at++ {
		name = fmt.Sprintf("%s%s%d", id, damagedMark, at)
	}
	for i, from := range c.Paths(id) {
		if err := c.FS.Rename(from, c.asidePaths(name)[i]); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := errors.Join(c.FS.SyncDir(c.journalDir()), c.FS.SyncDir(filepath.Dir(from))); err != nil {
			return err
		}
	}
	return nil
}
