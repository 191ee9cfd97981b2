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
func (m *StateMachine) Repair(tx kv.Writer, index uint64, box ident.BoxID, held map[ident.ShardID]ident.ReplicaID) (lost []string, err error) {
	r := &repairTxn{txn: txn{View: m.View(tx), index: index}, box: box, heldReplicas: held}
	r.meta = r.readMeta()
	r.meta.RosterLen = max(r.meta.RosterLen, r.nextRowNumber(tableRoster))
	r.commit(tx)
	if r.roster = r.Roster(); r.roster == nil || r.Err() != nil || uint64(r.countKeys([]byte{tableRoster})) != r.meta.RosterLen {
		return nil, ErrNoRoster
	}
	for _, step := range []func(){r.rebuildAccounts, r.rebuildSpaces, r.rebuildOwners, r.rebuildPlacements, r.rebuildIndexes, r.recount} {
		r.writes = nil
		step()
		r.commit(tx)
	}
	slices.Sort(r.lostNames)
	return slices.Compact(r.lostNames), r.Err()
}

type repairTxn struct {
	txn
	box          ident.BoxID
	heldReplicas map[ident.ShardID]ident.ReplicaID
	lostNames    []string
}

// nextRowNumber returns the number behind the last row of a table.
func (r *repairTxn) nextRowNumber(table byte) uint64 {
	for key := range r.r.ScanReverse([]byte{table}, nil) {
		return binary.BigEndian.Uint64(key[1:]) + 1
	}
	return 0
}

// rebuildAccounts makes again those of which the name is left.
func (r *repairTxn) rebuildAccounts() {
	for key, id := range r.r.Scan([]byte{tableAccountNames}, nil) {
		r.ensureAccount(ident.AccountID(id), string(key[1:]))
	}
}

func (r *repairTxn) ensureAccount(id ident.AccountID, name string) {
	if r.has(accountKey(id)) {
		return
	}
	a := Account{ID: id, Name: name, SessionEpoch: r.index} // no session that was ended counts again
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
	r.lostNames = append(r.lostNames, name)
}

// rebuildSpaces makes again those that an account names or the box holds; where nothing tells whose, as its keeper's.
func (r *repairTxn) rebuildSpaces() {
	localBox, _ := r.roster.Box(r.box)
	found := map[ident.ShardID]Space{}
	for id := range r.heldReplicas {
		found[id] = Space{ID: id, Name: "found-" + id.String(), Owner: localBox.Keeper}
	}
	for _, a := range r.Accounts() {
		found[a.Space] = Space{ID: a.Space, Name: a.Name, Owner: a.ID}
	}
	names := map[ident.ShardID]string{}
	for key, id := range r.r.Scan([]byte{tableSpaceNames}, nil) {
		names[ident.ShardID(binary.BigEndian.Uint64(id))] = string(key[1:])
	}
	for id, s := range found {
		if id > ident.CircleShard && !r.has(spaceKey(id)) && !r.IsSpacePurged(id) {
			s.Name = cmp.Or(names[id], s.Name)
			r.putSpace(s)
			r.lostNames = append(r.lostNames, s.Name)
		}
	}
}

// rebuildOwners makes again the accounts of which only spaces are left, under the name of the oldest.
func (r *repairTxn) rebuildOwners() {
	oldest := map[ident.AccountID]Space{}
	for _, s := range r.Spaces() {
		if other, ok := oldest[s.Owner]; !ok || s.Created < other.Created {
			oldest[s.Owner] = s
		}
	}
	for id, s := range oldest {
		r.ensureAccount(id, s.Name)
	}
}

func (r *repairTxn) rebuildPlacements() {
	for _, shard := range slices.Sorted(maps.Keys(r.heldReplicas)) {
		if id := r.heldReplicas[shard]; !r.has(placementKey(shard)) && !r.IsSpacePurged(shard) {
			r.putPlacement(shard, Placement{Replicas: []placement.Replica{{ID: id, Box: r.box, Role: placement.Voter}}, NextReplicaID: id + 1})
		}
	}
}

// rebuildIndexes writes anew the tables by which records are found.
func (r *repairTxn) rebuildIndexes() {
	for _, table := range []byte{tableAccountNames, tableLinkHashes} {
		for key := range r.r.Scan([]byte{table}, nil) {
			r.delete(slices.Clone(key))
		}
	}
	r.meta.AccountCount = 0
	accounts := r.Accounts()
	slices.SortStableFunc(accounts, func(a, b Account) int { return cmp.Compare(a.Created, b.Created) }) // a name is the latest's
	for _, a := range accounts {
		if !a.Removed {
			r.putRaw(accountNameKey(a.Name), []byte(a.ID))
			r.meta.AccountCount++
		}
	}
	for _, s := range r.Spaces() {
		r.indexSpace(s)
	}
}

func (r *repairTxn) indexSpace(s Space) {
	if _, ok := r.SpaceByName(s.Name); !ok {
		r.putRaw(spaceNameKey(s.Name), binary.BigEndian.AppendUint64(nil, uint64(s.ID)))
	}
	for _, l := range r.ShareLinks(s.ID) {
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

func (r *repairTxn) recount() {
	rows := func(table byte) uint64 { return uint64(r.countKeys([]byte{table})) }
	r.meta.SpaceCount, r.meta.InviteCount, r.meta.PetitionCount = rows(tableSpaces), rows(tableInvites), rows(tablePetitions)
	r.meta.NextEvent, r.meta.NextCommand = r.nextRowNumber(tableEvents), r.nextRowNumber(tableCommandOrder)
	var n sealedTotals
	for _, s := range scanTable[SealedValue](r.View, tableSealedValues) {
		n.Values++
		n.Bytes += int64(len(s.Value))
	}
	if n != r.readSealedTotals() {
		r.putSealedTotals(n)
	}
}

// DataLossEvent is a row of the diary: a list was damaged beyond healing, and these files, or these accounts
// and spaces, were lost by that. It is for the eyes of one account alone.
type DataLossEvent struct {
	RenumberedFilesEvent
	Space ident.ShardID
}

const eventTypeDataLoss = "list-loss"

// MaxDataLossPaths is how many paths such a row has at most.
const MaxDataLossPaths = MaxRenumberedPaths - 1

// ToEvent returns the row as it is stored.
func (l DataLossEvent) ToEvent() *Event {
	e := l.RenumberedFilesEvent.ToEvent()
	e.Type, e.Attrs["space"] = eventTypeDataLoss, l.Space.String()
	return e
}

// AsDataLossEvent reads such a row; false for any other.
func (e Event) AsDataLossEvent() (l DataLossEvent, ok bool) {
	if e.Type != eventTypeDataLoss {
		return l, false
	}
	l.Space, _ = ident.ParseShardID(e.Attrs["space"]) // zero names none
	l.RenumberedFilesEvent, ok = Event{Type: eventTypeRenumbered, Attrs: e.Attrs}.AsRenumberedFilesEvent()
	return l, ok
}
