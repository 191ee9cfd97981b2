package sortedslice

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestReplace_EqualsDeletingAndSorting(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 0))
	var list []int
	for range 500 {
		removed, added := r.Perm(20)[:r.IntN(5)], r.Perm(20)[:r.IntN(5)]
		before := slices.Clone(list)
		want := slices.DeleteFunc(slices.Clone(list), func(n int) bool { return slices.Contains(removed, n) })
		added = slices.DeleteFunc(added, func(n int) bool { return slices.Contains(want, n) })
		want = slices.Sorted(slices.Values(append(want, added...)))
		got := Replace(list, removed, added, cmp.Compare)
		if !slices.Equal(got, want) || !slices.Equal(list, before) {
			t.Fatalf("%v without %v and with %v is %v, and leaves %v", before, removed, added, got, list)
		}
		list = got
	}
}
