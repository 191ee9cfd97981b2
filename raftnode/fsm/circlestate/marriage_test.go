package circlestate

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/storage/kv"
)

// couple is a circle that stays and one that comes.
type couple struct {
	stays, comes *circle
	hosts, guest []member
}

// newCouple has two circles of two, whose founders have the same name for themselves, their box and their house.
func newCouple(t *testing.T) couple {
	p := couple{comes: newCircle(t), guest: []member{newMember(t, 5), newMember(t, 6)}}
	p.stays, p.hosts = founded(t, 2)
	p.guest[0].name, p.guest[1].name = p.hosts[0].name, p.hosts[0].name+"2"
	p.comes.want(Done, p.guest[0], foundBy(p.guest[0]))
	p.comes.want(Done, p.guest[0], p.comes.admit(p.guest[0], p.guest[1]))
	p.stays.reads(2, p.hosts...)
	p.comes.reads(2, p.guest...)
	return p
}

func (p couple) foresee(people int) (Outlook, Code) {
	return p.stays.view().Foresee(p.comes.view().Dowry().Sketch(), p.hosts[0].id(), people)
}

func (p couple) step(want Code, g Engage) {
	p.comes.t.Helper()
	g.Ticket = "ticket"
	p.comes.want(want, p.guest[0], Command{Engage: &g})
}

func (p couple) close() Outlook {
	o, code := p.foresee(100)
	if code != Done {
		p.comes.t.Fatalf("outlook: %s", code)
	}
	r := p.comes.view().Roster()
	p.step(Done, Engage{Step: Beginning, Outlook: &o, Who: p.guest[0].account, Signed: o.Consent(r, p.guest[0].keeper, 1)})
	p.step(Done, Engage{Step: Accepting, Outlook: &o})
	p.step(NotYours, Engage{Step: Closing})
	forged := o.Consent(r, p.guest[1].keeper, 1)[0]
	p.step(Refused, Engage{Step: Agreeing, Signed: []roster.Change{roster.AddSignature(roster.Change{Kind: forged.Kind, Body: forged.Body}, p.guest[0].keeper)}})
	p.step(Done, Engage{Step: Agreeing, Signed: []roster.Change{forged}})
	p.step(Done, Engage{Step: Closing})
	return o
}

func (p couple) marry(want Code, d Dowry, people int) {
	p.stays.t.Helper()
	parts, marry, _ := d.Commands(p.hosts[0].box, "ticket", people)
	for _, c := range parts {
		p.stays.want(Done, p.hosts[0], c)
	}
	p.stays.want(want, p.hosts[0], marry)
}

func TestACircleComesWithAllItHas(t *testing.T) {
	p := newCouple(t)
	anna, bert := p.guest[0], p.guest[1]
	album := NewSpace{Space{ID: 900, Name: AlbumName(900), Title: "Summer", Owner: anna.account, Members: []Member{{bert.account, Add}}}, anna.space(bert).Replicas}
	link := Link{Hash: [32]byte{9}, Space: 900, Look: true, By: anna.account}
	p.comes.want(Done, anna, Command{CreateSpace: &album})
	p.comes.want(Done, anna, Command{PutLink: &PutLink{Link: link}})
	p.comes.want(Done, anna, Command{AddDevice: &AddDevice{anna.account, Device{ID: "phone"}}})
	p.comes.want(Done, bert, Command{SetBox: &SetBox{BoxSettings{Reads: 2, UploadKBps: 7}}})
	o := p.close()
	p.comes.want(Moving, anna, Command{AddDevice: &AddDevice{anna.account, Device{ID: "late"}}})
	p.step(Changed, Engage{Step: CallingOff, Why: "no"})
	p.marry(Done, p.comes.view().Dowry(), 100)

	v, was := p.stays.view(), p.comes.view()
	m, _ := v.MarriageOf(was.Roster().Circle(), bert.id())
	if want := []Login{{anna.account, "hen1", "hen13"}}; !cmp.Equal(o.Logins, want) || !cmp.Equal(m.Logins, want) {
		t.Errorf("foreseen %v, done %v, want %v: hen12 comes along", o.Logins, m.Logins, want)
	}
	box, _ := v.Roster().Box(anna.id())
	if got := o.Box(anna.id()); got.Name != "box hen1 2" || got.House != "house hen1 2" || box.Name != got.Name {
		t.Errorf("foreseen %+v, done %q", got, box.Name)
	}
	if s, _ := v.SpaceByName("hen13"); s.ID != anna.shard() || len(p.stays.account(anna.account).Devices) != 1 || v.BoxSettings(bert.id()).UploadKBps != 7 {
		t.Errorf("own space %+v, account %+v, settings %+v", s, p.stays.account(anna.account), v.BoxSettings(bert.id()))
	}
	got, _ := v.Placement(900)
	want, _ := was.Placement(900)
	if s, _ := v.Space(900); s.May(bert.account) != Add || !cmp.Equal(got.Replicas, want.Replicas) || len(v.Links(900)) != 1 {
		t.Errorf("album %+v at %v with links %v", s, got, v.Links(900))
	}
	here, _ := v.Placement(ident.CircleShard)
	there, _ := was.Placement(ident.CircleShard)
	if here.NumberAt(anna.id()) < there.Next || len(v.SealedNames("dowry")) > 0 {
		t.Errorf("numbers %v after %v; left over: %v", here, there, v.SealedNames("dowry"))
	}
	for at, first := range map[ident.BoxID]ident.AccountID{p.hosts[1].id(): p.hosts[0].account, bert.id(): anna.account} {
		if meant := v.Meant("hen1", at); len(meant) != 2 || meant[0].ID != first {
			t.Errorf("hen1 means %v, want %s first", meant, first)
		}
	}
	if left := Branch(was, v, anna.id(), true); len(left) > 0 {
		t.Errorf("the old records still bring %+v", left)
	}
	before := kv.Hash(p.stays.state)
	if lost, err := p.stays.m.Repair(p.stays.state, p.stays.index, anna.id(), nil); err != nil || len(lost) > 0 || kv.Hash(p.stays.state) != before {
		t.Errorf("the records do not agree with each other: %v, %v", lost, err)
	}
}

func TestARefusedMarriageChangesNothingForGood(t *testing.T) {
	p := newCouple(t)
	if _, code := p.foresee(3); code != TooManyPeople {
		t.Errorf("foreseen: %q", code)
	}
	p.close()
	d := p.comes.view().Dowry()
	p.marry(TooManyPeople, d, 3)
	p.marry(TooManyPeople, d, 100) // by then the other circle has opened its records again
	if v := p.stays.view(); v.Roster().Len() != 2 || len(v.Accounts()) != 2 || len(v.Spaces()) != 2 || len(v.Marriages()) > 0 {
		t.Errorf("%d changes, accounts %v, spaces %v", v.Roster().Len(), v.Accounts(), v.Spaces())
	}
	p.step(Done, Engage{Step: CallingOff, Why: string(TooManyPeople), Closed: true})
	p.comes.want(Done, p.guest[0], Command{AddDevice: &AddDevice{p.guest[0].account, Device{ID: "phone"}}})
}

func TestADowryTakesNothingThatIsHere(t *testing.T) {
	for name, row := range map[string]struct {
		want  Code
		spoil func(p couple, d *Dowry)
	}{
		"no keeper's word": {Refused, func(p couple, d *Dowry) { d.Boxes[0].Change.Sigs = nil }},
		"an old box":       {TooOld, func(p couple, d *Dowry) { d.Boxes[1].Settings.Reads = 1 }},
		"a higher level":   {TooNew, func(p couple, d *Dowry) { d.Level = 3 }},
		"a host's files":   {Invalid, func(p couple, d *Dowry) { d.Accounts[0].Space = p.hosts[1].shard() }},
		"too many spaces": {TooManySpaces, func(p couple, d *Dowry) {
			for i := range MaxSpaces {
				d.Spaces = append(d.Spaces, DowrySpace{Space: Space{ID: ident.ShardID(1000 + i), Name: fmt.Sprint("s", i), Owner: d.Accounts[0].ID}})
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newCouple(t)
			p.close()
			d := p.comes.view().Dowry()
			row.spoil(p, &d)
			p.marry(row.want, d, 100)
		})
	}
}

// Rule: who chose the other side, and was removed here with their files, is back with them.
func TestSomebodyWhoLeftComesBack(t *testing.T) {
	p := newCouple(t)
	robin := newMember(t, 9)
	space := func(at member) *NewSpace { return &NewSpace{robin.space().Space, at.space().Replicas} }
	p.comes.want(Done, p.guest[0], Command{PutAccount: &PutAccount{Account: robin.person(), Space: space(p.guest[0])}})
	made := p.stays.want(Done, p.hosts[0], Command{PutAccount: &PutAccount{Account: robin.person(), Space: space(p.hosts[0])}})
	p.stays.want(Done, p.hosts[0], Command{RemoveAccount: &RemoveAccount{robin.account, made.Index}})
	ended := p.stays.want(Done, p.hosts[0], Command{EndSpace: &EndSpace{Space: robin.shard()}})
	p.stays.want(Done, p.hosts[0], Command{RemoveSpace: &RemoveSpace{robin.shard(), ended.Index}})
	p.close()
	p.marry(Done, p.comes.view().Dowry(), 100)
	v := p.stays.view()
	a, _ := v.AccountByName(robin.name)
	placed, _ := v.Placement(robin.shard())
	if a.ID != robin.account || len(a.Password) == 0 || v.Removed(a.Space) || placed.NumberAt(p.guest[0].id()) != 1 || placed.Next < leap {
		t.Errorf("account %+v at %+v", a, placed)
	}
}

func FuzzDowry(f *testing.F) {
	f.Add([]byte{0xa0})
	f.Add(wire.MustMarshal(Dowry{Boxes: []DowryBox{{}}}))
	f.Fuzz(func(t *testing.T, patch []byte) {
		p := newCouple(t)
		whole := wire.MustMarshal(p.comes.view().Dowry())
		patched := slices.Clone(whole)
		for pair := range slices.Chunk(patch[:len(patch)/3*3], 3) {
			patched[(int(pair[0])<<8|int(pair[1]))%len(patched)] = pair[2]
		}
		for _, b := range [][]byte{patch, patched} {
			d, err := DecodeDowry(b)
			if err != nil {
				continue
			}
			if o, code := p.stays.view().Foresee(d, p.hosts[0].id(), 100); code == Done && o.Check() != nil {
				t.Errorf("an outlook that nobody takes: %v", o.Check())
			}
		}
	})
}
