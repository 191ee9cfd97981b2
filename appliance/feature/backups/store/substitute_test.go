package store

import (
	"testing"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/testtier/testkit"
)

func TestFull_KeepsALimitedAmountOfWhatMayReplaceALostObject(t *testing.T) {
	const (
		size    = 1 << 19
		uploads = 30
	)
	f := newFixture(t, Config{})
	f.size = size
	f.backUp(span{0, 2})
	testkit.Must(t, f.disk.Remove(f.objectPath(nameOf(0))))
	for n := range uploads {
		testkit.Must(t, f.Put(ctx, nameOf(100+n), f.content(100+n)))
	}
	testkit.Must(t, f.Put(ctx, nameOf(99), []byte("another size")))
	f.SetQuota(f.Usage().Bytes)
	wantError(t, f.try(span{1, 5}), format.ErrFull)

	testkit.Must(t, f.RemoveUnfinished(ctx))
	want(t, "the upload of another size remains", f.has(99), false)
	want(t, "uploads that remain", f.checkNames()-1, 1+maxGuessedBytes/size)

	f.backUp(span{1, 5})
	testkit.Must(t, f.KeepOnlyNewest(ctx))
	want(t, "objects once no backup needs the lost one", f.checkNames(), 4)
}
