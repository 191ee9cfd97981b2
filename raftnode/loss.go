package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/raftnode/catalog"
	"redhen/raftnode/directory"
	"redhen/raftnode/kv"
	"redhen/raftnode/member"
)

// A state of which only a part could be read is repaired, and gets all that the log has. It is not what the
// entries led to: where no other box has a state it becomes the state all the same, and a note names what is
// lost. Else it stands in (standin.go).

// restoreInPart goes on with a file that was salvaged.
func (r *replica) restoreInPart(path string) error {
	state, err := kv.Open(path)
	if err != nil {
		return err
	}
	p := &partial{rep: r}
	p.from.Index, p.from.Term = state.Applied()
	to := slices.MaxFunc([]logEnd{p.from, r.logEnd(), {Index: 1, Term: 1}}, logEnd.compare)
	if err := state.Amend(to.Index, to.Term, p.repair); err != nil {
		return errors.Join(err, state.Close())
	}
	if !p.alone {
		return r.standInWith(state, p.from.Index > 0)
	}
	r.n.log.Error("state restored in part", "shard", r.shard, "lost", len(p.lost))
	return inOrder([]func() error{
		state.Close,
		func() error { return r.noteLoss(p.lost) },
		func() error { return onefile.Rename(path, r.path) },
		func() error { return onefile.Remove(r.secondPath()) },
	})
}

// partial is a state that is being repaired.
type partial struct {
	rep   *replica
	from  logEnd // where it was read
	lost  []string
	alone bool // no other box has a state of the shard
}

func (p *partial) repair(tx kv.Writer) error {
	r := p.rep
	m, err := member.Read(tx)
	if err != nil {
		return err
	}
	if r.shard != ident.CircleShard {
		m.Era = cmp.Or(m.Era, r.n.placedEra(r.shard))
		p.lost = catalog.Repair(tx, catalog.WriteID{Box: r.n.cfg.Box, Inc: newIncarnation(m.Era)}, max(r.n.now().UnixMilli(), 0))
	} else if p.lost, err = r.n.machine.Repair(tx, max(p.from.Index, 1), r.n.cfg.Box, nil); err != nil {
		return err
	}
	first, _ := r.log.FirstIndex() // entriesFrom tells of a log that does not answer
	if err := r.entriesFrom(max(first, p.from.Index+1), func(e *pb.Entry) error { return p.apply(tx, &m, e) }); err != nil {
		return err
	}
	if r.shard != ident.CircleShard {
		p.alone = r.n.holdsAlone(r.shard, m) || r.pooled != nil && m.Boxes[r.id] != "" && r.logReaches(p.from.Index)
	} else if err := p.finishCircle(tx, &m); err != nil {
		return err
	}
	if p.alone && (!m.Has(r.id) || m.Boxes[r.id] == "" || !r.logReaches(p.from.Index)) {
		m = member.Only(r.id, r.n.cfg.Box, m.Era)
	}
	return m.Write(tx)
}

// apply does what an entry can still do: what it builds on may be lost.
func (p *partial) apply(tx kv.Writer, m *member.Set, e *pb.Entry) error {
	if cc, _ := member.ChangeOf(e); cc != nil {
		if next, err := m.After(cc, e.GetIndex()); err == nil {
			*m = next
		}
		return nil
	}
	for _, w := range p.rep.n.ownWrite(e) {
		if w.Level == catalog.Level && w.Op.If == (catalog.Condition{}) {
			w.Promised = true // it stays in sight without its directory
		}
		if _, err := catalog.Apply(tx, e.GetIndex(), w, nil); err != nil {
			return err
		}
	}
	body, err := decodeEntry(e.GetData())
	if err != nil || body.Kind != entryCommand {
		return nil
	}
	c, err := directory.DecodeCommand(body.Body)
	if err == nil {
		_, err = p.rep.n.machine.Apply(tx, e.GetIndex(), c)
	}
	return err
}

// finishCircle refuses records whose roster is not the last that this box knew, and has those of a box without friends name all that it holds.
func (p *partial) finishCircle(tx kv.Writer, m *member.Set) error {
	n, v := p.rep.n, p.rep.n.machine.View(tx)
	boxes, known := v.Roster(), n.others()
	others := slices.DeleteFunc(boxes.Members(), func(b roster.Box) bool { return b.ID == n.cfg.Box })
	unheard := slices.ContainsFunc(known, func(id ident.BoxID) bool { _, ok := boxes.Box(id); return !ok })
	if unheard || slices.ContainsFunc(others, func(b roster.Box) bool { return !slices.Contains(known, b.ID) }) {
		return directory.ErrNoRoster
	}
	if p.alone = len(others) == 0; !p.alone {
		return nil
	}
	placed, _ := v.Placement(ident.CircleShard)
	m.Era = cmp.Or(m.Era, placed.Era)
	states, err := n.stateFiles()
	held := map[ident.ShardID]ident.ReplicaID{ident.CircleShard: p.rep.id}
	for _, f := range states {
		held[f.shard] = f.id
	}
	lost, err2 := n.machine.Repair(tx, max(p.from.Index, 1), n.cfg.Box, held)
	p.lost = append(p.lost, lost...)
	return errors.Join(err, err2)
}

func (n *Node) noFriends() bool { return len(n.others()) == 0 }

// holdsAlone reports whether it is known that no other box of the circle holds a space, by its placement or by a membership.
func (n *Node) holdsAlone(shard ident.ShardID, m member.Set) (alone bool) {
	if rep := n.replica(ident.CircleShard); rep == nil || rep.standIn != nil {
		return false
	}
	boxes := slices.AppendSeq(n.holders(shard), maps.Values(m.Boxes))
	err := n.Directory(func(v directory.View) error {
		p, _ := v.Placement(shard)
		alone = numberOf(p, n.cfg.Box) != 0 && !slices.ContainsFunc(boxes, func(b ident.BoxID) bool { return b != n.cfg.Box && v.Roster().Active(b) })
		return nil
	})
	return alone && err == nil
}

// The note that a state was restored in part has a line with the time, then one for each
// thing that is lost. It counts among Damaged, so that no garbage goes that a lost record may have named.
const (
	maxLossNote = 64 << 20 // bytes
	maxLossRows = 20       // of the diary
)

func (n *Node) lossPath(shard ident.ShardID) string {
	return filepath.Join(n.cfg.Dir, statedir.Shards, shard.String()+statedir.DotLoss)
}

func (r *replica) noteLoss(lost []string) error {
	_, before := r.n.readLoss(r.shard)
	lost = slices.Compact(slices.Sorted(slices.Values(append(lost, before...))))
	return onefile.Replace(r.n.lossPath(r.shard), fmt.Appendf(nil, "%d\n%s", r.n.now().UnixMilli(), strings.Join(lost, "\n")))
}

// readLoss returns what the note says. One that cannot be read names nothing, and holds all the same.
func (n *Node) readLoss(shard ident.ShardID) (when string, lost []string) {
	b, _ := onefile.Read(n.lossPath(shard), maxLossNote)
	when, rest, _ := strings.Cut(string(b), "\n")
	return when, strings.FieldsFunc(rest, func(r rune) bool { return r == '\n' })
}

// heedLoss counts the note of a replica that begins to run among Damaged, and has the diary tell of it, once.
func (n *Node) heedLoss(rep *replica) {
	if !fileThere(n.lossPath(rep.shard)) {
		return
	}
	when, lost := n.readLoss(rep.shard)
	d := DamagedJournal{Space: rep.shard, File: filepath.Base(n.lossPath(rep.shard)), Lost: lost, branch: true}
	n.mu.Lock()
	n.damaged = append(slices.DeleteFunc(n.damaged, func(old DamagedJournal) bool { return old.File == d.File }), d)
	n.mu.Unlock()
	n.untilTold(func(ctx context.Context) error { return n.tellLoss(ctx, rep.shard, when, lost) })
}

// untilTold has the diary told something once the Node runs, in as many tries as that takes.
func (n *Node) untilTold(tell func(context.Context) error) {
	n.spawn(func(ctx context.Context) {
		select {
		case <-n.started:
		case <-ctx.Done():
		}
		for ctx.Err() == nil && tell(ctx) != nil {
			pause(ctx, retryMax)
		}
	})
}

// whose returns the owner of a space; for the circle's records, the keeper. Empty: nobody.
func (n *Node) whose(ctx context.Context, shard ident.ShardID) (who ident.AccountID, err error) {
	ctx, end := context.WithTimeout(ctx, offerFor) // the replica for which Recall waits may be replaced
	defer end()
	if err := n.Recall(ctx); err != nil {
		return "", err
	}
	err = n.Directory(func(v directory.View) error {
		space, _ := v.Space(shard)
		if who = space.Owner; shard == ident.CircleShard && v.Roster() != nil {
			box, _ := v.Roster().Box(n.cfg.Box)
			who = box.Keeper
		}
		return nil
	})
	return who, err
}

func (n *Node) tellLoss(ctx context.Context, shard ident.ShardID, when string, lost []string) (err error) {
	row := directory.Loss{Space: shard}
	row.Whose, err = n.whose(ctx, shard)
	for i := 0; err == nil && row.Whose != "" && i < maxLossRows && (i == 0 || len(lost) > 0); i++ {
		some := min(len(lost), directory.MaxLoss)
		if row.Paths, lost = lost[:some], lost[some:]; i == maxLossRows-1 {
			row.More = len(lost)
		}
		_, err = n.Command(ctx, directory.Command{ID: catalog.Digest{}.And(fmt.Append(nil, shard, when, i)), Diary: row.Entry()})
	}
	return err
}
