package raftnode

import (
	"errors"
	"io/fs"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/disk"
	"redhen/raftnode/kv"
)

// A note beside the states may be lost with its spare, or be back from another day. So a
// start holds each against the states, which know better, before it acts on it.

// openFound opens a replica that a start finds, and makes up for notes that it lacks.
func (n *Node) openFound(shard ident.ShardID, id ident.ReplicaID) (*replica, error) {
	r, err := openReplica(n, shard, id)
	if err != nil {
		return nil, err
	}
	if note, ok := r.unnotedEra(); ok {
		defer r.end()
		if err := n.carryOver(r.Replica, note); err != nil {
			return nil, err
		}
		return openReplica(n, shard, note.New)
	}
	n.folder.CheckUsed(r.Replica)
	return r, nil
}

// unnotedEra returns the note of an era which the state has entered while its name is still that of before.
func (r *replica) unnotedEra() (eraNote, bool) {
	m := r.Members()
	id := m.ReplicaOf(r.n.cfg.Box)
	return eraNote{Old: r.ID, New: id, Era: m.Era}, m.Era > 0 && id > r.ID && m.Alone(id)
}

// wayToGo returns the note that this box gives way, if one stands and can be followed. Else it is done
// already, or the box is still on its branch, and will give way anew.
func (n *Node) wayToGo() (w way, ok bool) {
	b, err := onefile.Kept(n.folder.Path(statedir.Way), maxWay)
	if errors.Is(err, fs.ErrNotExist) {
		return w, false
	}
	if err == nil {
		err = wire.Unmarshal(b, &w)
	}
	n.dropDamagedTheirs()
	old := disk.Exists(n.folder.Replica(ident.CircleShard, w.Old).Path) || disk.Exists(n.folder.Replica(ident.CircleShard, w.Old).BranchPath())
	ok = err == nil && old && n.theirsCount(w.New)
	if !ok {
		n.log.Warn("note of the way is not followed", "err", err)
	}
	return w, ok
}

// turnBack takes the box's own records of the circle up again, if giving way had put them aside and no others in their place.
func (n *Node) turnBack() error {
	if !disk.Exists(n.folder.Path(statedir.Way)) && !disk.Exists(n.folder.ShardPath(ident.CircleShard, statedir.DotTheirs)) {
		return nil
	}
	circle := n.folder.Path(ident.CircleShard.String() + "-*")
	states, _ := statedir.Glob(circle + statedir.DotDB) // the patterns are good ones
	branches, _ := statedir.Glob(circle + statedir.DotBranch)
	if len(states) > 0 || len(branches) != 1 {
		return nil
	}
	return onefile.Rename(branches[0], strings.TrimSuffix(branches[0], statedir.DotBranch)+statedir.DotDB)
}

// theirsCount reports whether fetched records of the circle are here that count this box under a number.
func (n *Node) theirsCount(id ident.ReplicaID) (counted bool) {
	if !disk.Exists(n.folder.ShardPath(ident.CircleShard, statedir.DotTheirs)) {
		return false
	}
	err := n.withTheirs(ident.CircleShard, func(theirs *kv.Store) error {
		return theirs.View(func(r kv.Reader) error {
			p, _ := n.machine.View(r).Placement(ident.CircleShard)
			counted = numberOf(p, n.cfg.Box) == id
			return nil
		})
	})
	return err == nil && counted
}

// dropDamagedTheirs removes fetched states that do not open. A space without one is compared later.
func (n *Node) dropDamagedTheirs() {
	files, _ := statedir.Glob(n.folder.Path("*" + statedir.DotTheirs)) // the pattern is a good one
	for _, path := range files {
		theirs, err := kv.Open(path)
		if err == nil {
			err = theirs.Close()
		}
		if err != nil {
			n.log.Warn("fetched state is given up", "err", errors.Join(err, onefile.Remove(path)))
		}
	}
}
