package circlestate

import (
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/placement"
	"redhen/raftnode/storage/kv"
)

// ErrNoRoster says that the records do not tell who belongs to the circle.
var ErrNoRoster = errors.New("directory: the roster cannot be read")

// Repair makes records agree with each other of which any are missing, or of an earlier day. What the others tell
// is written again, as of an index; an account gets no password by that. The replicas that a box holds get
// a space and a placement where they lack one. It returns the names of the accounts and spaces that were lost.
func (m *Machine) Repair(tx kv.Writer, index uint64, box ident.BoxID, held map[ident.ShardID]ident.ReplicaID) (lost []string, err error) {
	r := &repair{txn: txn{View: m.View(tx), index: index}, box: box, held: held}
	r.meta = r.readMeta()
	r.meta.Roster = max(r.meta.Roster, r.nextNumber(tableRoster))
	r.commit(tx)
	if r.roster = r.Roster(); r.roster == nil || r.Err() != nil || uint64(r.count([]byte{tableRoster})) != r.meta.Roster {
		return nil, ErrNoRoster
	}
	for _, step := range []func(){r.findAccounts, r.findSpaces, r.findOwners, r.findPlacements, r.writeIndexes, r.recount} {
		r.writes = nil
		step()
		r.commit(tx)
	}
	slices.Sort(r.lost)
	return slices.Compact(r.lost), r.Err()
}

type repair struct {
	txn
	box  ident.BoxID
	held map[ident.ShardID]ident.ReplicaID
	lost []string
}

// nextNumber returns the number behind the last row of a table.
func (r *repair) nextNumber(table byte) uint64 {
	for key := range r.r.Back([]byte{table}, nil) {
		return binary.BigEndian.Uint64(key[1:]) + 1
	}
	return 0
}

// findAccounts makes again those of which the name is left.
func (r *repair) findAccounts() {
	for key, id := range r.r.Scan([]byte{tableAccountNames}, nil) {
		r.needAccount(ident.AccountID(id), string(key[1:]))
	}
}

func (r *repair) needAccount(id ident.AccountID, name string) {
	if r.has(accountKey(id)) {
		return
	}
	a := Account{ID: id, Name: name, Epoch: r.index} // no session that was ended counts again
	a.KeeperKey, _ = r.roster.KeeperKey(id)
	if b := r.r.Get(spaceNameKey(name)); len(b) == 8 && !r.has(spaceKey(ident.ShardID(binary.BigEndian.Uint64(b)))) {
		a.Space = ident.ShardID(binary.BigEndian.Uint64(b))
	}
	for _, s := range r.Spaces() {
		if s.Owner == id && s.Name == name {
			a.Space = s.ID
		}
	}
	r.putAccount(a)
	r.lost = append(r.lost, name)
}

// findSpaces makes again those that an account names or the box holds; where nothing tells whose, as its keeper's.
func (r *repair) findSpaces() {
	here, _ := r.roster.Box(r.box)
	found := map[ident.ShardID]Space{}
	for id := range r.held {
		found[id] = Space{ID: id, Name: "found-" + id.String(), Owner: here.Keeper}
	}
	for _, a := range r.Accounts() {
		found[a.Space] = Space{ID: a.Space, Name: a.Name, Owner: a.ID}
	}
	names := map[ident.ShardID]string{}
	for key, id := range r.r.Scan([]byte{tableSpaceNames}, nil) {
		names[ident.ShardID(binary.BigEndian.Uint64(id))] = string(key[1:])
	}
	for id, s := range found {
		if id > ident.CircleShard && !r.has(spaceKey(id)) && !r.Removed(id) {
			s.Name = cmp.Or(names[id], s.Name)
			r.putSpace(s)
			r.lost = append(r.lost, s.Name)
		}
	}
}

// findOwners makes again the accounts of which only spaces are left, under the name of the oldest.
func (r *repair) findOwners() {
	oldest := map[ident.AccountID]Space{}
	for _, s := range r.Spaces() {
		if other, ok := oldest[s.Owner]; !ok || s.Created < other.Created {
			oldest[s.Owner] = s
		}
	}
	for id, s := range oldest {
		r.needAccount(id, s.Name)
	}
}

func (r *repair) findPlacements() {
	for _, shard := range slices.Sorted(maps.Keys(r.held)) {
		if id := r.held[shard]; !r.has(placementKey(shard)) && !r.Removed(shard) {
			r.putPlacement(shard, Placement{Replicas: []placement.Replica{{ID: id, Box: r.box, Role: placement.Voter}}, Next: id + 1})
		}
	}
}

// writeIndexes writes anew the tables by which records are found.
func (r *repair) writeIndexes() {
	for _, table := range []byte{tableAccountNames, tableLinkHashes} {
		for key := range r.r.Scan([]byte{table}, nil) {
			r.delete(slices.Clone(key))
		}
	}
	r.meta.Accounts = 0
	accounts := r.Accounts()
	slices.SortStableFunc(accounts, func(a, b Account) int { return cmp.Compare(a.Created, b.Created) }) // a name is the latest's
	for _, a := range accounts {
		if !a.Removed {
			r.putRaw(accountNameKey(a.Name), []byte(a.ID))
			r.meta.Accounts++
		}
	}
	for _, s := range r.Spaces() {
		r.indexSpace(s)
	}
}

func (r *repair) indexSpace(s Space) {
	if _, ok := r.SpaceByName(s.Name); !ok {
		r.putRaw(spaceNameKey(s.Name), binary.BigEndian.AppendUint64(nil, uint64(s.ID)))
	}
	for _, l := range r.Links(s.ID) {
		r.put(linkHashKey(l.Hash), l.Space)
	}
	if s.Site == nil {
		return
	}
	for _, d := range s.Site.Domains {
		if !r.has(domainKey(d)) {
			r.put(domainKey(d), s.ID)
		}
	}
}

func (r *repair) recount() {
	rows := func(table byte) uint64 { return uint64(r.count([]byte{table})) }
	r.meta.Spaces, r.meta.Invites, r.meta.Petitions = rows(tableSpaces), rows(tableInvites), rows(tablePetitions)
	r.meta.Diary, r.meta.Commands = r.nextNumber(tableDiary), r.nextNumber(tableOrder)
	var n sealedTally
	for _, s := range scan[Sealed](r.View, tableSealed) {
		n.Values++
		n.Bytes += int64(len(s.Value))
	}
	if n != r.tally() {
		r.putTally(n)
	}
}

// Loss is a row of the diary: a list was damaged beyond healing, and these files, or these accounts
// and spaces, were lost by that. It is for the eyes of one account alone.
type Loss struct {
	Numbered
	Space ident.ShardID
}

const whatLoss = "list-loss"

// MaxLoss is how many paths such a row has at most.
const MaxLoss = MaxNumbered - 1

// Entry returns the row as it is stored.
func (l Loss) Entry() *Entry {
	e := l.Numbered.Entry()
	e.What, e.About["space"] = whatLoss, l.Space.String()
	return e
}

// Loss reads such a row; false for any other.
func (e Entry) Loss() (l Loss, ok bool) {
	if e.What != whatLoss {
		return l, false
	}
	l.Space, _ = ident.ParseShardID(e.About["space"]) // zero names none
	l.Numbered, ok = Entry{What: whatNumbered, About: e.About}.Numbered()
	return l, ok
}
