//go:build !race || long

package catalog

import "testing"

func purgeOf(pieces ...Piece) Op {
	op := Op{Kind: Purge}
	for _, p := range pieces {
		op.Purge = append(op.Purge, p.Mark)
	}
	return op
}

func TestPiecesGoOneByOne(t *testing.T) {
	s := risen(t)
	s.script("d/ d/a/ d/a/f=0 d/a/f=1 d/g=2 d/h=3")
	d, a := s.stat("/d").Digest, s.stat("/d/a").Digest
	s.script("-d")
	pieces := s.view().Pieces(9)
	if len(pieces) != 3 || pieces[0].Name != "d/a/f" || len(s.view().Pieces(2)) != 2 {
		t.Fatalf("pieces: %+v", pieces)
	}
	s.done(ann, purgeOf(pieces[0], pieces[0]))
	checkInvariants(t, s.view())
	if r := s.view().Removed("", 1)[0]; r.Lacks != 1 {
		t.Errorf("it lacks %d", r.Lacks)
	}
	back := s.fork()
	back.done(bob, restore("/d")(back))
	back.want("/d", "dir", "/d/a", "dir", "/d/g", "2", "/d/h", "3")
	if back.stat("/d").Digest == d || back.stat("/d/a").Digest == a {
		t.Error("a digest stands for two lists")
	}
	s.done(ann, purgeOf(pieces[1:]...))
	s.wantRemoved("")
	checkInvariants(t, s.view())
	if st := s.view().Stats(); st != (Stats{}) {
		t.Errorf("left: %+v", st)
	}
}

func TestPiecesStayOnceRestored(t *testing.T) {
	for _, then := range []string{"", "-d", "-d/f", "-d/f -d"} {
		s := risen(t)
		s.script("d/ d/f=0 -d")
		op := purgeOf(s.view().Pieces(9)...)
		s.done(bob, restore("/d")(s))
		s.script(then)
		want := s.view().Stats()
		if s.done(ann, op); s.view().Stats() != want {
			t.Errorf("after %q the file went", then)
		}
	}
}

func TestPiecesUnseenStay(t *testing.T) {
	s := risen(t)
	s.script("d/ d/edited=0 d/junk=1")
	apart := s.fork()
	remove := apart.write(bob, apart.removeOp("/d"))
	apart.apply(remove)
	purge := apart.write(bob, purgeOf(apart.view().Pieces(9)...))
	s.script("d/edited=2 d/new=3")
	s.apply(remove)
	s.apply(purge)
	s.done(ann, restore("/d")(s))
	s.want("/d", "dir", "/d/edited", "2", "/d/new", "3")
}

// The mark of a directory is another once a piece of it has gone.
func TestPiecesGoBeforeALaterPurgeOfTheirDirectory(t *testing.T) {
	s := risen(t)
	s.script("d/ d/f=0 d/g=1 -d")
	first := s.write(ann, purgeOf(s.view().Pieces(1)...))
	if s.apply(first); !first.Op.Trace(first.ID).Shares(new(s.purgeOp()).Trace(WriteID{})) {
		t.Error("the later may overtake it")
	}
}
