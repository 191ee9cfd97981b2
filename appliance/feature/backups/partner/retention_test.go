//go:build long

package partner

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"testing"

	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/store"
	"redhen/provision/ident"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/testtier/testkit"
)

func TestConn_ReplacesAnObjectAndReadsTheOldOne(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startPair(t, n)
		anna.backUpTo(ben, 0)
		c, ctx := anna.dial(anna.remote(ben)), t.Context()
		name, old := object(0, 1024)
		testkit.Must(t, c.Replace(ctx, name, []byte("new")))
		reader := startBox(t, "New", n.AddMachine()).restoreFrom(ben, true)
		if string(testkit.Value(reader.Get(ctx, name))) != "new" || !bytes.Equal(testkit.Value(reader.GetSetAside(ctx, name, 1)), old) {
			t.Error("the object was not replaced, or its old bytes are gone")
		}
		wantError(t, "replacing as a reader", reader.Replace(ctx, name, nil), ErrFailed)
		wantError(t, "unpinning as a reader", reader.Pin(ctx, nil), ErrFailed)
		wantError(t, "making room as a reader", errorOf(reader.MakeRoom(ctx, 1)), ErrFailed)
	})
}

func TestConn_PinsABackup(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startPair(t, n)
		anna.backUpTo(ben, 0)
		anna.backUpTo(ben, 10)
		c, ctx := anna.dial(anna.remote(ben)), t.Context()
		testkit.Must(t, c.Pin(ctx, []format.Name{format.HeaderDigest(testkit.Value(c.Headers(ctx))[0])}))
		testkit.Must(t, ben.withStored(ben.Stored()[0].ID, func(_ *client, _ *holding, d *store.Dir) error { return d.KeepOnlyNewest(ctx) }))
		if got := len(testkit.Value(c.Headers(ctx))); got != 2 {
			t.Errorf("%d backups are left", got)
		}
	})
}

func TestConfirmPruning_FreesTheObjectsOfFailedRuns(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startPair(t, n)
		anna.backUpTo(ben, 0)
		id := ben.Stored()[0].ID
		testkit.Must(t, ben.SetQuota(id, minQuotaBytes))
		c, ctx := anna.dial(anna.remote(ben)), t.Context()
		wantError(t, "too much", backUp(ctx, c, 100, 12, 100_000), format.ErrFull)
		if room, failed := testkit.Value(c.MakeRoom(ctx, 500_000)), ben.Stored()[0].FailedRunBytes(); room > 103_000 || failed < 900_000 {
			t.Errorf("%d bytes are free, and failed runs take %d", room, failed)
		}
		testkit.Must(t, ben.ConfirmPruning(id))
		wantObject(t, c, 0, 1024)
		testkit.Must(t, backUp(ctx, c, 200, 5, 100_000))
	})
}

// A partner at format level 4 answers a ping without a body, and an unknown operation with ErrFailed.
func TestConn_AsksAnOlderPartnerForNothingNew(t *testing.T) {
	simulate(t, func(t *testing.T, n *p2ptest.Network) {
		anna, ben := startPair(t, n)
		ben.serveWith(func(_ context.Context, _ ident.BoxID, s *stream) {
			op, _, err := s.read()
			if err == nil && op != opPing {
				err = errMalformed
			}
			s.writeReply(nil, err)
			s.flush()
			s.read()
		})
		c, ctx := anna.dial(anna.remote(ben)), t.Context()
		wantError(t, "replacing", c.Replace(ctx, format.Name{}, nil), errors.ErrUnsupported)
		wantError(t, "pinning", c.Pin(ctx, nil), errors.ErrUnsupported)
		wantError(t, "making room", errorOf(c.MakeRoom(ctx, 1)), errors.ErrUnsupported)
		wantError(t, "reading", errorOf(c.GetSetAside(ctx, format.Name{}, 1)), fs.ErrNotExist)
	})
}
