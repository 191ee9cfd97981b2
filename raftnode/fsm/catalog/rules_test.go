//go:build !race || long

package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestALockBelongsToItsPlace(t *testing.T) {
	for i, tt := range []struct {
		locked string
		op     seen
		want   string
	}{
		{"/f", move("/f", "/h"), ""},
		{"/f /g", over("/f", "/g"), "/g"},
		{"/g", move("/f", "/g"), "/g"},
		{"/a/f /f", move("/a", "/c"), "/f"},
		{"/a/f /b/f /b/g", over("/a", "/b"), "/b/f"},
		{"/a", move("/f", "/a/new"), "/a"},
		{"/a/f", remove("/a"), ""},
	} {
		s := risen(t)
		s.script("f=0 g=1 a/ a/f=2 b/ b/f=3 b/g=4")
		for path := range strings.FieldsSeq(tt.locked) {
			s.done(ann, s.lockOp(path, path, true))
		}
		s.do(ann, tt.op(s))
		var got []string
		for _, l := range s.view().allLocks() {
			if path, _ := s.view().Path(l.Node); path != l.Token {
				t.Errorf("%d: the lock of %s is at %s", i, l.Token, path)
			}
			got = append(got, l.Token)
			s.wantStatus(s.do(bob, s.removeOp(l.Token)), Locked)
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%d: got %q, want %q", i, got, tt.want)
		}
		checkInvariants(t, s.view())
	}
}

// The first write of level 1 set the time to anything. From the switch on that does not matter.
func TestTheSwitchMendsATimeThatWasWrong(t *testing.T) {
	for _, wrong := range []int64{0, 20000 * day, 1 - start} {
		s := newSpace(t)
		s.wrong = wrong
		s.script("f=0 g=1")
		s.wrong = 0
		s.script("-g")
		time := s.view().Clock().Time
		s.now, s.wrong = time, start-time // as boxes reckon, and what their walls show
		s.rise()
		s.done(ann, s.lockOp("/f", "t", false))
		for _, step := range []struct {
			after   int64
			status  Status
			removed string
		}{{hour - 1, Locked, "/g"}, {hour, Done, "/g"}, {Keep - 1, Done, "/g"}, {Keep, Done, ""}} {
			s.now = time + step.after
			s.wantStatus(s.do(bob, s.propsOp("/f", "x")), step.status)
			s.wantRemoved(step.removed)
		}
		s.script("-f")
		if got := s.view().Removed("", 1)[0].Time; got != start+Keep || s.view().Clock().Date != got {
			t.Errorf("%d days wrong: removed at %d, %+v", wrong/day, got, s.view().Clock())
		}
	}
}

func TestALockKeepsItsEndOverTheSwitch(t *testing.T) {
	s := newSpace(t)
	s.script("f=0")
	s.now += 10 * day // of which the catalog counts one
	s.done(ann, s.lockOp("/f", "t", false))
	s.now, s.wrong = start+day+hour/2, 9*day
	s.rise()
	if got := s.locks(); len(got) != 1 || got[0].Expires != s.now+hour/2 {
		t.Errorf("got %+v, want half an hour left", got)
	}
}

func TestALockFromAJournalHasEndedLongSince(t *testing.T) {
	s := risen(t)
	s.script("f=0")
	w := promised(s.write(bob, s.lockOp("/f", "t", false)))
	s.now += 2 * hour
	s.apply(w)
	s.put("/f", "1")
}

func TestHowABoxReckons(t *testing.T) {
	c := Clock{Time: 1000, Date: start}
	for name, tt := range map[string]struct{ reckoned, wall, want int64 }{
		"a write that was just made":     {1000 + 40, 40, 40},
		"its author's clock is ahead":    {1000 + 40, -900 * day, 40},
		"the clock here is ahead":        {1000 + 40, 900 * day, 40},
		"an old write, heard of late":    {1000 + 5*hour, 5 * hour, 5 * hour},
		"the leader reckons more":        {500, 40, 0},
		"the leader reckons much less":   {1000 + 60*day, 40, maxLate},
		"a start after a night":          {0, 8 * hour, 8 * hour},
		"a start in 1970":                {0, -start, 0},
		"a start with a clock far ahead": {0, 900 * day, 0},
		"a start after a week":           {0, 7 * day, day},
	} {
		if got := c.Now(tt.reckoned, start+tt.wall) - c.Time; got != tt.want {
			t.Errorf("%s: %d ms have passed, want %d", name, got, tt.want)
		}
	}
}

func promised(w Write) Write {
	w.Promised = true
	return w
}

// Of every row of the table in which something new is refused: promised at once, or after its
// refusal, it stands in a folder, once, and all else is as it was.
func TestWhatWasPromisedIsNotRefused(t *testing.T) {
	for _, tt := range conflicts {
		s := risen(t)
		s.script(tt.setup)
		first, plain := s.write(ann, tt.ann(s)), s.write(bob, tt.bob(s))
		w := promised(plain)
		if s.apply(first); !tt.status.Refused() || !w.Binding() {
			s.wantStatus(s.apply(w), tt.status)
			continue
		}
		want, gone, late := s.tree(), len(s.view().Removed("", 9)), s.fork()
		late.wantStatus(late.apply(plain), tt.status)
		for _, s := range []*space{s, late} {
			out := s.apply(w)
			path, _ := s.view().Path(out.Node)
			if want[path] = "dir"; w.Op.Kind == Put {
				want[path] = "B"
			}
			if s.apply(w) != out || s.apply(plain) != out || !maps.Equal(s.tree(), want) || len(s.view().Removed("", 9)) != gone {
				t.Errorf("%s: %v, %v", tt.rule, out.Status, s.tree())
			}
			checkInvariants(t, s.view())
		}
	}
}

func TestAPromiseOutlivesItsDirectory(t *testing.T) {
	s := risen(t)
	s.script("d/ d/f=0")
	other := s.fork()
	other.done(bob, other.putOp("/d/g", "of a branch"))
	w := promised(other.write(bob, other.putOp("/d/f", "of a journal")))
	s.script("-d")
	s.purgeAll()
	s.apply(w)
	s.comeHome(other)
	s.want("/f", "of a journal", "/d", "dir", "/d/g", "of a branch")
}

// One side has refused a write, and the other has kept the promise.
func TestABranchBringsWhatItPromisedIntoSight(t *testing.T) {
	s := risen(t)
	w := s.write(bob, ifAbsent(put("/f", "B"))(s))
	s.script("f=A")
	s.apply(w)
	other := s.fork()
	other.apply(promised(w))
	s.comeHome(other)
	s.want("/f", "A", "/f (kept at Mill Lane, 12 Nov)", "B")
}

func TestAMoveReplacesOnlyWhatItsAuthorSaw(t *testing.T) {
	for _, tt := range []struct {
		setup, meanwhile string
		want             Status
	}{{"f=0 g=1", "", Done}, {"f=0 g=1", "f=0", Done}, {"f=0 g=1", "-f", Done}, {"f=0 g=1", "f=A", Beside}, {"g=1", "f=A", Beside}} {
		s := risen(t)
		s.script(tt.setup)
		op := over("/g", "/f")(s)
		saw, _ := s.view().Lookup(Root, "f")
		op.Over = &saw.Version
		s.script(tt.meanwhile)
		s.wantStatus(s.do(bob, op), tt.want)
		s.want2("/f", map[Status]string{Done: "1", Beside: "A"}[tt.want])
	}
}

func (s *space) purgeOp() Op {
	op := Op{Kind: Purge}
	for _, r := range s.view().Removed("", MaxPurge) {
		op.Purge = append(op.Purge, r.Mark())
	}
	return op
}

func (s *space) purgeAll() {
	s.done(ann, s.purgeOp())
	s.tidy()
}

func TestRemovedForGood(t *testing.T) {
	s := risen(t)
	s.script("stays=0 f=1 f=2 d/ d/e/ -f")
	for i := range 2 * purgeSteps {
		s.script(fmt.Sprintf("d/e/many=v%d d/%d=a d/%[2]d=b", i, i))
	}
	s.now++
	s.script("-d")
	rows := s.view().Removed("", 5)
	slices.Reverse(rows)
	if got := len(slices.Collect(s.view().Under(rows[1].Entry.Node))); rows[0].Path != "/f" || got != 6*purgeSteps {
		t.Errorf("the first is %s, the directory has %d contents", rows[0].Path, got)
	}
	s.done(ann, s.purgeOp())
	if s.wantRemoved(""); !s.view().Untidy() {
		t.Error("one write did it all")
	}
	s.wantStatus(s.do(ann, Op{Kind: Restore, Node: rows[1].Entry.Node}), NotFound)
	s.tidy()
	s.wantNothingKept()
	s.want("/stays", "0")
}

func TestAPurgeEndsOnlyWhatItsAuthorSaw(t *testing.T) {
	s := risen(t)
	s.script("back=0 again=1 gone=2 -back -again -gone")
	op := s.purgeOp()
	s.done(bob, restore("/back")(s))
	s.done(bob, restore("/again")(s))
	s.script("again=new -again later=3 -later")
	s.done(ann, op)
	s.want("/back", "0")
	s.wantRemoved("/again /later")
}

func record(path, bytes string) seen {
	return func(s *space) Op {
		op := s.putOp(path, bytes)
		op.Record = true
		return op
	}
}

func (s *space) wantVersions(path, want string) {
	s.t.Helper()
	var got []string
	for _, v := range s.view().Versions(s.stat(path).Node) {
		got = append(got, string(v.Content.Inline))
	}
	if strings.Join(got, " ") != want {
		s.t.Errorf("versions of %s: got %q, want %q", path, got, want)
	}
	checkInvariants(s.t, s.view())
}

// Whichever comes first, as a write or as a branch, and whatever the walls show.
func TestOfTwoChangesOfARecordTheLaterCounts(t *testing.T) {
	for way := range 8 {
		s := risen(t)
		if way&1 == 0 {
			s.done(ann, record("/r", "0")(s))
		}
		s.now, s.wrong = s.now+1000, 5*hour
		first := promised(s.write(ann, record("/r", "earlier")(s)))
		s.now, s.wrong = s.now+1000, 0
		second := promised(s.write(bob, record("/r", "later")(s)))
		if s.now += 1000; way&2 == 0 {
			first, second = second, first
		}
		other := s.fork()
		if s.apply(first); way&4 == 0 {
			s.wantStatus(s.apply(second), Done)
		} else {
			other.apply(second)
			s.comeHome(other)
		}
		s.want("/r", "later")
		s.wantVersions("/r", "later earlier")
	}
}

// Whether or not the others had the record, or one of the changes, and in whichever order the branch had them.
func TestChangesThatCrossedOnABranchBothComeHome(t *testing.T) {
	for way := range 8 {
		s := risen(t)
		if way&1 == 0 {
			s.done(ann, record("/r", "0")(s))
		}
		other := s.fork()
		other.now += 1000
		first := promised(other.write(ann, record("/r", "earlier")(other)))
		other.now += 1000
		second := promised(other.write(bob, record("/r", "later")(other)))
		if other.now += 1000; way&2 == 0 {
			first, second = second, first
		}
		other.apply(first)
		other.apply(second)
		if way&4 != 0 {
			s.apply(first)
		}
		s.comeHome(other)
		s.want("/r", "later")
		if !slices.ContainsFunc(s.view().Versions(s.stat("/r").Node), func(v Version) bool { return string(v.Content.Inline) == "earlier" }) {
			t.Errorf("way %d: the earlier change is gone", way)
		}
	}
}

func TestARecordKeepsOneVersionOfEachDay(t *testing.T) {
	s := risen(t)
	for i := range 9 {
		s.now = start + int64(i/3)*day
		s.done(ann, record("/r", fmt.Sprint(i))(s))
	}
	s.wantVersions("/r", "8 5 2")
	stale := record("/r", "stale")(s)
	s.done(ann, record("/r", "")(s))
	s.wantVersions("/r", " 5 2")
	s.wantStatus(s.do(bob, ifMatch(func(*space) Op { return stale })(s)), Precondition)
	s.wantStatus(s.do(bob, ifAbsent(record("/r", "new"))(s)), Precondition)
	s.script("-r")
	s.done(bob, stale)
	s.want("/r", "stale")
}

func TestOnlyTheNamedPropertiesChange(t *testing.T) {
	s := risen(t)
	s.script("f=0")
	s.done(ann, s.propsOp("/f", "old"))
	heart, date := s.propsOp("/f", "old"), s.putOp("/f", "0")
	heart.Props["heart"], heart.Only = []byte("1"), []string{"heart"}
	date.Props, date.Only = map[string][]byte{"date": []byte("2")}, []string{"date", "p"}
	s.done(bob, date)
	s.done(ann, heart)
	if got := fmt.Sprintf("%s", s.stat("/f").Props); got != "map[date:2 heart:1]" {
		t.Errorf("got %s", got)
	}
	for _, many := range []struct{ names, size int }{{1, MaxProps - 5}, {maxPropNames, 1}} {
		heart.Props = map[string][]byte{}
		for i := range many.names {
			heart.Props[fmt.Sprint(i)] = make([]byte, many.size)
		}
		heart.Only = slices.Collect(maps.Keys(heart.Props))
		s.wantStatus(s.do(ann, heart), TooMany)
	}
}

func TestListsFromTheirEnd(t *testing.T) {
	s := risen(t)
	s.script("a= B= d/ d/x= ß= t=")
	s.done(ann, s.propsOp("/", "the root has a row, too"))
	var got []string
	for page := s.view().ListBack(Root, "", 2); len(page) > 0; page = s.view().ListBack(Root, got[len(got)-1], 2) {
		for _, e := range page {
			got = append(got, e.Name)
		}
	}
	if strings.Join(got, " ") != "t ß d B a" {
		t.Errorf("got %q", got)
	}
}

func TestFindByKindAndTime(t *testing.T) {
	s := risen(t)
	s.script("d/ gone/ gone/x.jpg= -gone dir.jpg/")
	for i, path := range []string{"/0.jpg", "/d/1.JPG", "/2.txt", "/d/3.mov", "/4.jpg"} {
		s.now = start + int64(i)
		s.put(path, "")
	}
	s.done(ann, s.propsOp("/2.txt", "x"))
	pages := func(dir string, q Query) (paths []string) {
		for page := s.view().Find(s.stat(dir).Node, q, 1); len(page) > 0; page = s.view().Find(s.stat(dir).Node, q.Behind(page[0].Entry), 1) {
			paths = append(paths, page[0].Path)
		}
		return paths
	}
	for want, got := range map[string][]string{
		"/4.jpg /d/1.JPG /0.jpg": pages("/", Query{Endings: []string{".jpg"}}),
		"/d/3.mov /d/1.JPG":      pages("/d", Query{}),
		"/2.txt /d/1.JPG":        pages("/", Query{From: start + 1, Until: start + 3}),
		"/2.txt":                 pages("/", Query{Prop: "p"}),
	} {
		if strings.Join(got, " ") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	s.script("5= 6= 7=")
	if got := pages("/", Query{From: s.now}); len(got) != 4 {
		t.Errorf("of one moment: %q", got)
	}
}

func TestAPurgeSparesWhatCameIntoAFolderUnseen(t *testing.T) {
	s := risen(t)
	s.script("d/ d/junk=0")
	apart := s.fork()
	remove := apart.write(bob, apart.removeOp("/d"))
	apart.apply(remove)
	purge := apart.write(bob, Op{Kind: Purge, Purge: []Mark{apart.view().Removed("", 1)[0].Mark()}})
	s.put("/d/thesis", "thesis")
	s.apply(remove)
	s.apply(purge)
	for c := range s.view().Contents() {
		if string(c.Inline) == "thesis" {
			return
		}
	}
	t.Error("ann's bytes are nowhere")
}

// The op is that of space.SetTime.
func TestAPromisedDateMakesNoFile(t *testing.T) {
	for _, rival := range []string{"-f", "f=new"} {
		s := risen(t)
		s.script("f=old")
		op := s.putOp("/f", "old")
		op.If.Match, op.ModTime, op.Only = &op.Base, 5000, []string{"time"}
		w := promised(s.write(bob, op))
		s.script(rival)
		want := s.tree()
		if s.apply(w); !maps.Equal(want, s.tree()) {
			t.Errorf("after %s: %v", rival, s.tree())
		}
	}
}

func TestSavesByRenameFollowEachOther(t *testing.T) {
	s := risen(t)
	s.script("f=0")
	apart := s.fork()
	s.put("/f", "rival")
	for _, v := range []string{"1", "2", "3"} {
		put := promised(apart.write(bob, apart.putOp("/tmp", v)))
		apart.apply(put)
		op, saw := apart.moveOp("/tmp", "/f"), apart.stat("/f").Version
		op.Overwrite, op.Over = true, &saw
		move := promised(apart.write(bob, op))
		apart.apply(move)
		s.apply(put)
		s.apply(move)
	}
	if len(s.tree()) != 2 {
		t.Errorf("one copy for each save: %v", s.tree())
	}
}

func TestAConvertedNameIsStillFound(t *testing.T) {
	for _, name := range []string{"Straße", "İzmir", "ılık", "ﬁle", "ᾠδή", "Երևան", "ταΐζω"} {
		s := newSpace(t)
		s.put("/"+name, "x")
		before := len(s.view().Search(name, 9))
		if s.rise(); len(s.view().Search(name, 9)) < before {
			t.Errorf("%s is not found after the switch", name)
		}
	}
}

// Bob's program still has the ETag of a version that went beside.
func TestIfMatchFollowsAVersionBesideOnlyWhenPromised(t *testing.T) {
	s := risen(t)
	s.script("f=0")
	edit := s.putOp("/f", "B1")
	s.script("f=A")
	tag := s.do(bob, edit).Version
	edit.Content, edit.Base, edit.If.Match = text("B2"), tag, &tag
	s.wantStatus(s.do(bob, edit), Precondition)
	s.wantStatus(s.do(bob, Op{Kind: Remove, Node: edit.Node, Base: tag, If: edit.If}), Precondition)
	s.apply(promised(s.write(bob, edit)))
	s.want("/f", "A", "/f (kept at Mill Lane, 12 Nov)", "B2")
}
