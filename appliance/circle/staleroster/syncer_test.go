package staleroster

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"testing"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/testtier/testkit"
)

func must[T any](v T, err error) T { return testkit.Value(v, err) }

// newTestChain returns a roster chain in which the first box creates a circle and admits the given
// number of further boxes.
func newTestChain(extraBoxes int) []roster.Change {
	const house, keeper = "00000000000000aa", "00000000000000bb"
	first, keeperKey := must(ident.NewKey(rand.Reader)), must(ident.NewKey(rand.Reader)).Public()
	chain := []roster.Change{roster.NewCreateCircleChange(roster.CreateCircleBody{
		CircleName: "Hens", Box: first.BoxID(), BoxName: "first", HouseID: house, HouseName: "Oak", KeeperID: keeper, KeeperKey: keeperKey, Time: 1,
	}, first)}
	circle := must(roster.Replay(chain)).Circle()
	for i := range extraBoxes {
		key := must(ident.NewKey(rand.Reader))
		chain = append(chain, roster.NewAdmitChange(roster.AdmitBody{
			Circle: circle, InviterBox: first.BoxID(), JoiningBox: key.BoxID(), BoxName: fmt.Sprint("box ", i), House: house, KeeperID: keeper, KeeperKey: keeperKey,
		}, first, key))
	}
	return chain
}

func encodeChain(chain []roster.Change) []byte {
	var b bytes.Buffer
	must(0, writeChain(&b, must(roster.Replay(chain)), chain))
	return b.Bytes()
}

func TestReadChain_AcceptsOnlyContinuation(t *testing.T) {
	chain := newTestChain(rosterChangesPerPage + 2)
	sent := encodeChain(chain)
	for _, n := range []int{1, rosterChangesPerPage, rosterChangesPerPage + 1} {
		if got, err := readChain(bytes.NewReader(sent), must(roster.Replay(chain[:n]))); err != nil || got.ChangeCount() != len(chain) {
			t.Errorf("behind %d changes: %v", n, err)
		}
	}
	if _, err := readChain(bytes.NewReader(sent), must(roster.Replay(newTestChain(0)))); err == nil {
		t.Error("the chain of another circle was believed")
	}
}

// A box that was removed from the circle could send a membership history that ends before its
// removal. Such a history must not replace a longer one.
func TestIsExtensionOf_RejectsShorterOrForeignChain(t *testing.T) {
	chain := newTestChain(2)
	short, long, other := must(roster.Replay(chain[:2])), must(roster.Replay(chain)), must(roster.Replay(newTestChain(3)))
	if !isExtensionOf(long, short) || isExtensionOf(short, long) || isExtensionOf(long, long) || isExtensionOf(other, long) {
		t.Error("only a longer chain with the same beginning extends one")
	}
}

func FuzzReadChain(f *testing.F) {
	chain := newTestChain(2)
	known, full := must(roster.Replay(chain[:1])), must(roster.Replay(chain))
	f.Add(encodeChain(chain))
	f.Add(encodeChain(newTestChain(2)))
	f.Fuzz(func(t *testing.T, sent []byte) {
		if got, err := readChain(bytes.NewReader(sent), known); err == nil && roster.CommonPrefixLen(got, full) != got.ChangeCount() {
			t.Error("believed what nobody signed")
		}
	})
}
