package circlestate

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/storage/kv"
)

// Rule: at level 1 every command, outcome and state is byte for byte that of 68d5f35. The
// sums are what this file prints in a checkout of that commit; take them from nowhere else.
func TestLevelOneStaysAsItIs(t *testing.T) {
	for seed, want := range []string{"21fd146e1f07673ca9bc9d03", "2a740b383face26ade5a13fc", "5d916b18e602779b71a552c2", "40df563c7e072d6ebad07474"} {
		c, m := founded(t, 4)
		dice, sum := rand.New(rand.NewPCG(uint64(seed), 1)), sha256.New()
		do := func(by member, cmd Command) {
			sum.Write(encode([]any{cmd, c.do(by, cmd), kv.Hash(c.state)}))
		}
		for range 600 {
			by := m[dice.IntN(len(m))]
			cmd := c.anyOfLevelOne(dice, by, m)
			if cmd.SetBox != nil && by.name == m[0].name {
				cmd.SetBox.Settings.Reads = 1
			}
			do(by, cmd)
		}
		for _, by := range m[1:] {
			do(by, Command{SetBox: &SetBox{BoxSettings{Reads: 2}}})
		}
		do(m[1], c.takeover(m[1], 1000, m[0])) // the last old box: Apply raises nothing
		if got := fmt.Sprintf("%x", sum.Sum(nil)[:12]); got != want {
			t.Errorf("story %d: got %s, want %s", seed, got, want)
		}
	}
}

// anyOfLevelOne draws a command; many are refused. The first two members never leave.
func (c *circle) anyOfLevelOne(dice *rand.Rand, by member, m []member) Command {
	v, n := c.view(), dice.IntN(15)+1
	who, box := newMember(c.t, byte(n)), m[2+dice.IntN(2)]
	a, _ := v.Account(who.account)
	made := &NewSpace{Space: who.space().Space, Replicas: by.space().Replicas}
	other := Space{ID: ident.ShardID(500 + n), Name: fmt.Sprint("more", n), Owner: who.account, Copies: dice.IntN(4)}
	s, _ := v.Space(other.ID)
	p, _ := v.Placement(other.ID)
	moved := who.person()
	moved.Space = other.ID
	sealed, hash, key := "value/account/"+string(who.account)+"/mail", [32]byte{byte(n % 2)}, make([]byte, 16)
	all := []Command{
		{PutAccount: &PutAccount{Account: who.person(), Space: made}},
		{PutAccount: &PutAccount{Account: moved, If: a.Version}},
		{RemoveAccount: &RemoveAccount{ID: who.account, If: a.Version}},
		{AddDevice: &AddDevice{who.account, Device{ID: "phone"}}},
		{RemoveDevice: &RemoveDevice{who.account, "phone"}},
		{AddPasskey: &AddPasskey{who.account, Passkey{ID: key, PublicKey: key}}},
		{RemovePasskey: &RemovePasskey{who.account, key}},
		{CreateSpace: &NewSpace{Space: other, Replicas: box.space().Replicas}},
		{PutSpace: &PutSpace{Space: other, If: s.Version}},
		{SetPlacement: &SetPlacement{Shard: other.ID, If: p.Version, Replicas: box.space(m[0]).Replicas, Next: 3}},
		{BeginEra: &BeginEra{Shard: other.ID, If: p.Version, Box: by.id(), Replica: p.Next + 1, Voters: []ident.BoxID{box.id()}}},
		{SetBox: &SetBox{BoxSettings{Reads: 2, Refuses: []ident.AccountID{who.account}, Updating: c.now + dice.Int64N(30)}}},
		{Invite: &Invite{Hash: hash, By: who.account, Expires: c.now + dice.Int64N(60)}},
		{UseInvite: &UseInvite{Hash: hash, Account: who.person(), Space: made}},
		{Diary: &Entry{What: who.name}},
		{PutSealed: &PutSealed{Name: sealed, Value: key}},
		{DropSealed: &DropSealed{Name: sealed}},
		{TakeLease: &TakeLease{Name: "lease", Holder: [16]byte{byte(n)}, For: 20}},
	}
	switch i := dice.IntN(len(all) + 3); i - len(all) {
	case 0:
		return Command{Petition: &SignPetition{Change: c.gone(box, by)}}
	case 1:
		return Command{Roster: &RosterChange{c.gone(box, m[0], by)}}
	case 2:
		return c.admitAgain(by, box)
	default:
		return all[i]
	}
}

func (c *circle) admitAgain(by, m member) Command {
	b, _ := c.view().Roster().Box(m.id())
	return Command{Admit: &Admit{Change: roster.NewAdmit(roster.AdmitBody{
		Circle: c.view().Roster().Circle(), Inviter: by.id(), Box: m.id(), Rev: b.Rev, BoxName: b.Name,
		House: m.house, Keeper: m.account, KeeperKey: m.keeper.Public(), Time: 9,
	}, by.box, m.box)}}
}
