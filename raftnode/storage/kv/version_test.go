package kv

import (
	"testing"

	"redhen/provision/testtier/testkit"
)

func TestVersion_ChangesWithEveryState(t *testing.T) {
	versionOf := func(s *Store) (version Version) {
		testkit.Must(t, s.ViewWithVersion(func(_ Reader, v Version) error {
			version = v
			return nil
		}))
		if s.Version() != version {
			t.Error("the store has another version than its view")
		}
		return version
	}
	put := func(s *Store, value string) {
		index, _ := s.AppliedPosition()
		testkit.Must(t, s.Apply(index+1, 1, func(w Writer) error {
			w.Put([]byte("key"), []byte(value))
			return nil
		}))
	}
	ours := newTestStore(t)
	theirs := newTestStore(t)
	empty := versionOf(ours)
	put(ours, "ours")
	put(theirs, "theirs")
	applied := versionOf(ours)
	if applied == empty || applied == versionOf(theirs) {
		t.Error("different states have the same version")
	}

	testkit.Must(t, ours.Flush())
	if versionOf(ours) != applied {
		t.Error("a flush has changed the version")
	}

	snapshot := ours.path + ".theirs"
	_, err := theirs.WriteSnapshot(snapshot)
	testkit.Must(t, err)
	testkit.Must(t, ours.Replace(snapshot))
	if versionOf(ours) == applied {
		t.Error("another history at the same index and term has the same version")
	}
}
