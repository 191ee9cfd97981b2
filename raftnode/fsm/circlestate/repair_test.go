package circlestate

import (
	"errors"
	"slices"
	"testing"

	"redhen/provision/ident"
	"redhen/raftnode/storage/kv"
)

// Whichever record is lost, the keeper is found by name, with space and placement; only the roster cannot be spared.
func TestRepairWithoutAnyOneRecord(t *testing.T) {
	c, members := founded(t, 1)
	m := members[0]
	was := c.view().readMeta()
	for key := range c.state.Scan(nil, nil) {
		tx, machine := kv.NewLayer(c.state), new(Machine)
		tx.Delete(key)
		lost, err := machine.Repair(tx, 9, m.id(), map[ident.ShardID]ident.ReplicaID{ident.CircleShard: 1, m.shard(): 1})
		if key[0] == tableRoster && errors.Is(err, ErrNoRoster) {
			continue
		}
		v := machine.View(tx)
		a, _ := v.AccountByName(m.person().Name)
		s, _ := v.SpaceByName(m.space(m).Space.Name)
		p, _ := v.Placement(m.shard())
		now := v.readMeta()
		if err != nil || a.Space != m.shard() || s.Owner != a.ID || len(p.Replicas) != 1 || now.Accounts != was.Accounts || now.Spaces != was.Spaces || now.Roster != was.Roster {
			t.Errorf("without %x: %v, %+v, %+v, %+v, %+v", key, err, a, s, p, now)
		}
		if named := slices.Contains(lost, a.Name); named != (key[0] == tableAccounts || key[0] == tableSpaces) {
			t.Errorf("without %x: lost %q", key, lost)
		}
	}
}

func TestAFullRowOfLossesIsTaken(t *testing.T) {
	c, members := founded(t, 1)
	row := Loss{Numbered{members[0].person().ID, slices.Repeat([]string{"a/b"}, MaxLoss), 3}, 7}
	c.want(Done, members[0], Command{Diary: row.Entry()})
	if got, _ := c.view().Diary(1)[0].Loss(); got.Space != 7 || got.More != 3 || len(got.Paths) != MaxLoss {
		t.Errorf("got %+v", got)
	}
}
