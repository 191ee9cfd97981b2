package circlestate

import (
	"errors"
	"slices"
	"testing"

	"redhen/provision/ident"
	"redhen/raftnode/storage/kv"
)

// Whichever single record is lost, Repair leaves the keeper reachable by name, with a space and a
// placement. Only the loss of the roster is unrecoverable.
func TestRepair_RecoversFromAnyMissingRecord(t *testing.T) {
	c, members := newCircleWithMembers(t, 1)
	m := members[0]
	was := c.view().readMeta()
	for key := range c.state.Scan(nil, nil) {
		tx, machine := kv.NewLayer(c.state), new(StateMachine)
		tx.Delete(key)
		lost, err := machine.Repair(tx, 9, m.boxID(), map[ident.ShardID]ident.ReplicaID{ident.CircleShard: 1, m.spaceID(): 1})
		if key[0] == tableRoster && errors.Is(err, ErrNoRoster) {
			continue
		}
		v := machine.View(tx)
		a, _ := v.AccountByName(m.newAccount().LoginName)
		s, _ := v.SpaceByName(m.spaceSpec(m).Space.Name)
		p, _ := v.Placement(m.spaceID())
		now := v.readMeta()
		if err != nil || a.PersonalSpace != m.spaceID() || s.OwnerID != a.ID || len(p.Replicas) != 1 || now.AccountCount != was.AccountCount || now.SpaceCount != was.SpaceCount || now.RosterLen != was.RosterLen {
			t.Errorf("without %x: %v, %+v, %+v, %+v, %+v", key, err, a, s, p, now)
		}
		if named := slices.Contains(lost, a.LoginName); named != (key[0] == tableAccounts || key[0] == tableSpaces) {
			t.Errorf("without %x: lost %q", key, lost)
		}
	}
}

func TestDataLossEvent_FitsMaxPaths(t *testing.T) {
	c, members := newCircleWithMembers(t, 1)
	row := DataLossEvent{RenumberedFilesEvent{members[0].newAccount().ID, slices.Repeat([]string{"a/b"}, MaxDataLossPaths), 3}, 7}
	c.applyExpect(Done, members[0], Command{LogEvent: row.ToEvent()})
	if got, _ := c.view().Events(1)[0].AsDataLossEvent(); got.Space != 7 || got.OmittedCount != 3 || len(got.NewPaths) != MaxDataLossPaths {
		t.Errorf("got %+v", got)
	}
}
