//go:build !race || long

package catalog

import (
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// opBuilder builds an operation from the state that its author sees.
type opBuilder func(*testSpace) Op

func buildPut(path, bytes string) opBuilder {
	return func(s *testSpace) Op { return s.putOp(path, bytes) }
}
func buildMkdir(path string) opBuilder    { return func(s *testSpace) Op { return s.mkdirOp(path) } }
func buildRemove(path string) opBuilder   { return func(s *testSpace) Op { return s.removeOp(path) } }
func buildMove(from, to string) opBuilder { return func(s *testSpace) Op { return s.moveOp(from, to) } }
func buildSetProps(path, value string) opBuilder {
	return func(s *testSpace) Op { return s.propsOp(path, value) }
}

func buildOverwritingMove(from, to string) opBuilder {
	return func(s *testSpace) Op {
		op := s.moveOp(from, to)
		op.Overwrite = true
		return op
	}
}

func ifMatch(o opBuilder) opBuilder {
	return func(s *testSpace) Op {
		op := o(s)
		op.Precondition.MatchVersion = &op.BaseVersion
		return op
	}
}

func ifAbsent(o opBuilder) opBuilder {
	return func(s *testSpace) Op {
		op := o(s)
		op.Precondition.MustNotExist = true
		return op
	}
}

func buildRestore(path string) opBuilder {
	return func(s *testSpace) Op {
		for _, r := range s.view().ListTrash("", 100) {
			if r.Path == path {
				return Op{Kind: Restore, Node: r.Entry.Node}
			}
		}
		s.t.Fatalf("%s is not among the removed", path)
		return Op{}
	}
}

func buildLock(path, token string, deep bool) opBuilder {
	return func(s *testSpace) Op { return s.lockOp(path, token, deep) }
}

// conflictCases applies the conflict rules of DESIGN.md to each pair of writes. After the setup, ann
// and bob see the same state and each performs one operation. Ann's write comes first in the log.
var conflictCases = []struct {
	rule     string
	setup    string // applied by ann; see runScript for the syntax
	ann, bob opBuilder
	status   Status // of bob's write; ann's is always Done
	tree     string // "path=content path=content"
	trash    string // "path path"; rejected writes as "path!status"
}{
	{"an edit of an unchanged file goes as meant", "f=0 g=0", buildPut("/f", "A"), buildPut("/g", "B"), Done, "/f=A /g=B", ""},
	{"edit, edit: the later stands beside", "f.txt=0", buildPut("/f.txt", "A"), buildPut("/f.txt", "B"), ConflictCopy,
		"/f.txt=A /f (kept at Mill Lane, 12 Nov).txt=B", ""},
	{"edit, the same edit: one version", "f=0", buildPut("/f", "A"), buildPut("/f", "A"), Done, "/f=A", ""},
	{"edit, edit under If-Match: refused, bytes among the removed", "f=0", buildPut("/f", "A"), ifMatch(buildPut("/f", "B")), PreconditionFailed, "/f=A", "/f!precondition"},
	{"new, new of one name: the later stands beside", "", buildPut("/f", "A"), buildPut("/f", "B"), ConflictCopy, "/f=A /f (kept at Mill Lane, 12 Nov)=B", ""},
	{"new, new with the same bytes: one file", "", buildPut("/f", "A"), buildPut("/f", "A"), Done, "/f=A", ""},
	{"new, new of a name that looks alike: two names", "", buildPut("/Read.me", "A"), buildPut("/READ.ME", "A"), ConflictCopy,
		"/Read.me=A /READ (kept at Mill Lane, 12 Nov).ME=A", ""},
	{"new, new under If-None-Match: refused, bytes among the removed", "", buildPut("/f", "A"), ifAbsent(buildPut("/f", "B")), PreconditionFailed, "/f=A", "/f!precondition"},
	{"new file, new directory: beside", "", buildPut("/x", "A"), buildMkdir("/x"), ConflictCopy, "/x=A /x (kept at Mill Lane, 12 Nov)=dir", ""},
	{"new directory, new file: beside", "", buildMkdir("/x"), buildPut("/x", "B"), ConflictCopy, "/x=dir /x (kept at Mill Lane, 12 Nov)=B", ""},
	{"new directory, new directory: one directory", "", buildMkdir("/x"), buildMkdir("/x"), Done, "/x=dir", ""},
	{"new directory, one that looks alike: two names", "", buildMkdir("/x"), buildMkdir("/X"), ConflictCopy, "/x=dir /X (kept at Mill Lane, 12 Nov)=dir", ""},
	{"new directory, new under a condition: refused", "", buildMkdir("/x"), ifAbsent(buildMkdir("/x")), PreconditionFailed, "/x=dir", ""},

	{"removal, edit: the file comes back", "f=0", buildRemove("/f"), buildPut("/f", "B"), Done, "/f=B", ""},
	{"edit, removal: the file stays", "f=0", buildPut("/f", "A"), buildRemove("/f"), PreconditionFailed, "/f=A", ""},
	{"removal, edit under If-Match: refused, bytes among the removed", "f=0", buildRemove("/f"), ifMatch(buildPut("/f", "B")), PreconditionFailed, "", "/f /f!precondition"},
	{"removal, removal: both are done", "f=0", buildRemove("/f"), buildRemove("/f"), Done, "", "/f"},
	{"removal, move: stays removed", "f=0 g=1", buildRemove("/f"), buildMove("/f", "/h"), NotFound, "/g=1", "/f"},
	{"move, removal: removed where it is", "d/ f=0", buildMove("/f", "/d/f"), buildRemove("/f"), Done, "/d=dir", "/d/f"},
	{"removal, properties: refused", "f=0", buildRemove("/f"), buildSetProps("/f", "x"), NotFound, "", "/f"},
	{"properties, removal: removed", "f=0", buildSetProps("/f", "x"), buildRemove("/f"), Done, "", "/f"},
	{"properties, edit: both", "f=0", buildSetProps("/f", "x"), buildPut("/f", "B"), Done, "/f=B", ""},
	{"edit, properties: both", "f=0", buildPut("/f", "A"), buildSetProps("/f", "x"), Done, "/f=A", ""},

	{"move, edit: the edit follows", "d/ f=0", buildMove("/f", "/d/g"), buildPut("/f", "B"), Done, "/d=dir /d/g=B", ""},
	{"edit, move: the move takes the edit along", "d/ f=0", buildPut("/f", "A"), buildMove("/f", "/d/g"), Done, "/d=dir /d/g=A", ""},
	{"move, move elsewhere: the first stands", "f=0", buildMove("/f", "/a"), buildMove("/f", "/b"), PreconditionFailed, "/a=0", ""},
	{"move, the same move: once", "f=0", buildMove("/f", "/a"), buildMove("/f", "/a"), Done, "/a=0", ""},
	{"move, move of another to one name: beside", "f=0 g=1", buildMove("/f", "/x"), buildMove("/g", "/x"), ConflictCopy, "/x=0 /x (kept at Mill Lane, 12 Nov)=1", ""},
	{"new, move to its name: beside", "g=1", buildPut("/x", "A"), buildMove("/g", "/x"), ConflictCopy, "/x=A /x (kept at Mill Lane, 12 Nov)=1", ""},
	{"move, new of its new name: beside", "g=1", buildMove("/g", "/x"), buildPut("/x", "B"), ConflictCopy, "/x=1 /x (kept at Mill Lane, 12 Nov)=B", ""},
	{"edit, replacing move over it: the edit is among the removed", "f=0 g=1", buildPut("/f", "A"), buildOverwritingMove("/g", "/f"), Done, "/f=1", "/f"},
	{"replacing move, edit of what it replaced: comes back beside", "f=0 g=1", buildOverwritingMove("/g", "/f"), buildPut("/f", "B"), ConflictCopy,
		"/f=1 /f (kept at Mill Lane, 12 Nov)=B", ""},
	{"directories into each other: the second is refused", "a/ b/ b/f=0", buildMove("/a", "/b/a"), buildMove("/b", "/a/b"), DirectoryCycle,
		"/b=dir /b/f=0 /b/a=dir", ""},
	{"directory over the directory that it was moved out of", "a/ a/b/ a/b/f=0", buildMove("/a/b", "/b"), buildOverwritingMove("/a/b", "/a"), PreconditionFailed,
		"/a=dir /b=dir /b/f=0", ""},
	{"replacing a directory above itself: refused", "a/ a/b/", buildPut("/x", "A"), buildOverwritingMove("/a/b", "/a"), DirectoryCycle, "/a=dir /a/b=dir /x=A", ""},

	{"directory moved, new file in it: follows", "d/", buildMove("/d", "/e"), buildPut("/d/f", "B"), Done, "/e=dir /e/f=B", ""},
	{"directory removed, new file in it: made again for it", "d/ d/old=0", buildRemove("/d"), buildPut("/d/f", "B"), Done, "/d=dir /d/f=B", "/d"},
	{"directory removed, edit in it: the file comes back alone", "d/ d/f=0 d/g=0", buildRemove("/d"), buildPut("/d/f", "B"), Done, "/d=dir /d/f=B", "/d"},
	{"directories removed, edit deep in it: they are made again", "d/ d/e/ d/e/f=0", buildRemove("/d"), buildPut("/d/e/f", "B"), Done,
		"/d=dir /d/e=dir /d/e/f=B", "/d"},
	{"directory removed, new directory in it: made again", "d/", buildRemove("/d"), buildMkdir("/d/e"), Done, "/d=dir /d/e=dir", "/d"},
	{"directory removed, move into it: refused, stays", "d/ f=0", buildRemove("/d"), buildMove("/f", "/d/f"), NotFound, "/f=0", "/d"},
	{"move into a directory, its removal: goes with it", "d/ f=0", buildMove("/f", "/d/f"), buildRemove("/d"), Done, "", "/d"},
	{"new file in a directory, its removal: goes with it", "d/", buildPut("/d/f", "A"), buildRemove("/d"), Done, "", "/d"},
	{"directory removed, removal in it: both are done", "d/ d/f=0", buildRemove("/d"), buildRemove("/d/f"), Done, "", "/d"},
	{"directory removed, move out of it: stays removed", "d/ d/f=0", buildRemove("/d"), buildMove("/d/f", "/f"), NotFound, "", "/d"},
	{"move out of a directory, its removal: the file stays", "d/ d/f=0", buildMove("/d/f", "/f"), buildRemove("/d"), Done, "/f=0", "/d"},
	{"directory replaced by a file, new file in it: as near as can be", "d/ g=1", buildOverwritingMove("/g", "/d"), buildPut("/d/f", "B"), ConflictCopy, "/d=1 /f=B", "/d"},

	{"restore, restore: once", "f=0 -f", buildRestore("/f"), buildRestore("/f"), Done, "/f=0", ""},
	{"new, restore to its name: beside", "f=0 -f", buildPut("/f", "A"), buildRestore("/f"), ConflictCopy, "/f=A /f (kept at Mill Lane, 12 Nov)=0", ""},
	{"restore, new of its name: beside", "f=0 -f", buildRestore("/f"), buildPut("/f", "B"), ConflictCopy, "/f=0 /f (kept at Mill Lane, 12 Nov)=B", ""},
	{"restore of a directory made again meanwhile: beside", "d/ d/f=0 -d", buildPut("/d2", "A"), buildRestore("/d"), Done, "/d=dir /d/f=0 /d2=A", ""},

	{"lock, edit by another: refused, bytes among the removed", "f=0", buildLock("/f", "t1", false), buildPut("/f", "B"), Locked, "/f=0", "/f!locked"},
	{"lock, lock by another: refused", "f=0", buildLock("/f", "t1", false), buildLock("/f", "t2", false), Locked, "/f=0", ""},
	{"lock, move by another: refused", "f=0", buildLock("/f", "t1", false), buildMove("/f", "/g"), Locked, "/f=0", ""},
	{"lock, removal by another: refused", "f=0", buildLock("/f", "t1", false), buildRemove("/f"), Locked, "/f=0", ""},
	{"lock, properties by another: refused", "f=0", buildLock("/f", "t1", false), buildSetProps("/f", "x"), Locked, "/f=0", ""},
	{"deep lock, new file below by another: refused", "d/ d/e/", buildLock("/d", "t1", true), buildPut("/d/e/f", "B"), Locked, "/d=dir /d/e=dir", "/d/e/f!locked"},
	{"flat lock, new name in it by another: refused", "d/", buildLock("/d", "t1", false), buildMkdir("/d/e"), Locked, "/d=dir", ""},
	{"flat lock, new file two below by another: done", "d/ d/e/", buildLock("/d", "t1", false), buildPut("/d/e/f", "B"), Done, "/d=dir /d/e=dir /d/e/f=B", ""},
	{"lock, removal of the directory around by another: refused", "d/ d/f=0", buildLock("/d/f", "t1", false), buildRemove("/d"), Locked, "/d=dir /d/f=0", ""},
	{"lock, deep lock around by another: refused", "d/ d/f=0", buildLock("/d/f", "t1", false), buildLock("/d", "t2", true), Locked, "/d=dir /d/f=0", ""},
	{"edit, lock: both", "f=0", buildPut("/f", "A"), buildLock("/f", "t1", false), Done, "/f=A", ""},
	{"removal, lock: refused", "f=0", buildRemove("/f"), buildLock("/f", "t1", false), NotFound, "", "/f"},
}

// runScript applies a setup script as ann: "d/" creates a directory, "f=0" writes a file, and "-f"
// removes an entry.
func (s *testSpace) runScript(words string) {
	s.t.Helper()
	for word := range strings.FieldsSeq(words) {
		path, bytes, isFile := strings.Cut(word, "=")
		switch {
		case isFile:
			s.put("/"+path, bytes)
		case path[0] == '-':
			s.mustApply(ann, s.removeOp("/"+path[1:]))
		default:
			s.mkdir("/" + strings.TrimSuffix(path, "/"))
		}
	}
}

func TestConflictsAtLevel1(t *testing.T) { runConflictCases(t, 1) }
func TestConflictsAtLevel2(t *testing.T) { runConflictCases(t, 2) }

func runConflictCases(t *testing.T, level uint64) {
	for _, tt := range conflictCases {
		t.Run(tt.rule, func(t *testing.T) {
			s := newTestSpace(t)
			s.runScript(tt.setup)
			s.level = level
			first, second := s.newWrite(ann, tt.ann(s)), s.newWrite(bob, tt.bob(s))
			s.wantStatus(s.apply(first), Done)
			out := s.apply(second)
			s.wantStatus(out, tt.status)
			want := map[string]string{}
			for pair := range strings.SplitSeq(tt.tree, " /") {
				if path, bytes, ok := strings.Cut(strings.TrimPrefix(pair, "/"), "="); ok {
					want["/"+path] = bytes
				}
			}
			if d := cmp.Diff(want, s.tree()); d != "" {
				t.Errorf("tree (-want +got):\n%s", d)
			}
			s.wantTrash(tt.trash)
			if e, ok := s.view().EntryByNodeID(out.Node); (out.Status == Done || out.Status == ConflictCopy) && second.Op.Kind != Remove &&
				(!ok || e.Dir != out.Dir || e.Name != out.Name) {
				t.Errorf("outcome %+v, but there is %+v", out, e)
			}
			checkInvariants(t, s.view())
		})
	}
}

func (s *testSpace) wantTrash(want string) {
	s.t.Helper()
	got, wanted := map[string]int{}, map[string]int{}
	for _, r := range s.view().ListTrash("", 100) {
		row := r.Path
		if r.RejectedStatus != 0 {
			row += "!" + r.RejectedStatus.String()
		}
		got[row]++
	}
	for row := range strings.FieldsSeq(want) {
		wanted[row]++
	}
	if !maps.Equal(got, wanted) {
		s.t.Errorf("removed: got %v, want %v", got, wanted)
	}
}

// Bob saves a file several times while partitioned. His first save becomes a conflict copy next to
// ann's version. His later saves go to that copy and leave ann's file alone.
func TestPut_LaterEditsFollowConflictCopy(t *testing.T) {
	s := newTestSpace(t)
	s.runScript("f=0")
	annsOp := s.putOp("/f", "A")
	first := s.newWrite(bob, s.putOp("/f", "B1"))
	second, third, last := first, first, first
	for i, w := range []*Write{&second, &third, &last} {
		w.ID.Seq += uint64(i) + 1
		w.Op.BaseVersion = WriteID{w.ID.Box, w.ID.Incarnation, w.ID.Seq - 1}
		w.Op.Content = inlineContent("B" + string(rune('2'+i)))
	}
	last.Op.Precondition.MatchVersion = &last.Op.BaseVersion
	s.mustApply(ann, annsOp)
	for _, w := range []Write{first, second, third, last} {
		s.wantStatus(s.apply(w), ConflictCopy)
	}
	s.wantTree("/f", "A", "/f (kept at Mill Lane, 12 Nov)", "B4")
	if n := len(s.view().Versions(s.stat("/f (kept at Mill Lane, 12 Nov)").Node)); n != 4 {
		t.Errorf("got %d versions, want 4", n)
	}
	rm := Op{Kind: Remove, Dir: last.Op.Dir, Name: "f", Node: last.Op.Node, BaseVersion: last.ID}
	s.seq[bob] = last.ID.Seq
	s.mustApply(bob, rm)
	s.wantTree("/f", "A")
}

// Bob, while partitioned, writes the same content as ann and then edits it. No conflict copy is
// needed.
func TestPut_IdenticalContentIsNoConflict(t *testing.T) {
	for _, setup := range []string{"", "f=0"} {
		s := newTestSpace(t)
		s.runScript(setup)
		annsOp := s.putOp("/f", "A")
		first := s.newWrite(bob, s.putOp("/f", "A"))
		second := s.newWrite(bob, Op{Kind: Put, Dir: RootNodeID, Name: "f", Node: NodeIDFor(first.ID), BaseVersion: first.ID, Content: inlineContent("B")})
		if first.Op.Node != RootNodeID {
			second.Op.Node = first.Op.Node
		}
		s.mustApply(ann, annsOp)
		s.wantStatus(s.apply(first), Done)
		s.wantStatus(s.apply(second), Done)
		s.wantTree("/f", "B")
	}
}

// If ann and bob create the same directory, the files that bob puts into his directory end up in
// ann's.
func TestMkdir_MergesConcurrentDirectories(t *testing.T) {
	s := newTestSpace(t)
	annsOp := s.mkdirOp("/d")
	bobs := s.newWrite(bob, s.mkdirOp("/d"))
	inside := s.newWrite(bob, Op{Kind: Put, Dir: NodeIDFor(bobs.ID), Name: "f", Content: inlineContent("B")})
	made := s.mustApply(ann, annsOp)
	if out := s.apply(bobs); out.Status != Done || out.Node != made.Node {
		t.Errorf("got %+v, want node %v", out, made.Node)
	}
	s.wantStatus(s.apply(inside), Done)
	s.wantTree("/d", "dir", "/d/f", "B")
}

// If the creation of a directory is rejected, the content that was meant to go into it is still
// kept.
func TestMkdir_RejectionKeepsContentOfChildren(t *testing.T) {
	s := newTestSpace(t)
	s.runScript("d/")
	bobs := s.newWrite(bob, s.mkdirOp("/d/e"))
	inside := s.newWrite(bob, Op{Kind: Put, Dir: NodeIDFor(bobs.ID), Name: "f", Content: inlineContent("B")})
	s.mustApply(ann, s.lockOp("/d", "t", true))
	s.wantStatus(s.apply(bobs), Locked)
	out := s.apply(inside)
	s.wantStatus(out, NotFound)
	s.wantStatus(s.applyOp(ann, Op{Kind: Restore, Node: out.Node}), ConflictCopy)
	s.wantTree("/d", "dir", "/f", "B")
}

func TestConflictCopy_NamesAreNumbered(t *testing.T) {
	s := newTestSpace(t)
	s.runScript("f.txt=0")
	w := s.putOp("/f.txt", "")
	s.put("/f.txt", "A")
	for _, bytes := range []string{"B", "C", "D", "C"} {
		w.Content = inlineContent(bytes)
		s.wantStatus(s.applyOp(bob, w), ConflictCopy)
	}
	s.wantTree("/f.txt", "A", "/f (kept at Mill Lane, 12 Nov).txt", "B",
		"/f (kept at Mill Lane, 12 Nov, 2).txt", "C", "/f (kept at Mill Lane, 12 Nov, 3).txt", "D")
}
