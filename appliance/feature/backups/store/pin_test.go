package store

import (
	"testing"

	"redhen/appliance/feature/backups/format"
	"redhen/provision/testtier/testkit"
)

// pinFirst pins what a sender finds of the first complete and the first incomplete backup.
func (f *fixture) pinFirst(afterListing func()) {
	var digests []format.Name
	for _, headers := range [][][]byte{testkit.Value(f.Headers(ctx)), testkit.Value(f.IncompleteHeaders(ctx))} {
		if len(headers) > 0 && len(headers[0]) > 0 {
			digests = append(digests, format.HeaderDigest(headers[0]))
		}
	}
	afterListing()
	testkit.Must(f.t, f.Pin(ctx, digests))
}

func TestPin_OutlastsAPassingReadError(t *testing.T) {
	for name, c := range map[string]struct{ wasPinned, endsBeforePin bool }{
		"only the listing fails":              {wasPinned: true, endsBeforePin: true},
		"pinning fails too":                   {wasPinned: true},
		"the listing for the first pin fails": {endsBeforePin: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, Config{})
			f.backUp(span{0, 8})
			testkit.Must(t, f.tryIncomplete(span{20, 28}))
			f.backUpEvery(day, 1, span{100, 108})
			if c.wasPinned {
				f.pinFirst(func() {})
			}
			outage := &outageFS{FS: f.disk, prefix: "/backup/snapshots/"}
			f.fs = outage
			f.pinFirst(func() {
				if c.endsBeforePin {
					outage.prefix = ""
				}
			})
			f.reopen()
			testkit.Must(t, f.KeepOnlyNewest(ctx))
			want(t, "the complete backup remains", f.hasSnapshot(span{0, 8}), true)
			want(t, "incomplete backups", f.checkIncomplete(), 1)
			testkit.Must(t, f.Pin(ctx, nil))
			want(t, "pins remain that nobody wants", f.Usage().HasPins, false)
		})
	}
}

func TestPin_EndsAYearAfterItsHeaderWasDestroyed(t *testing.T) {
	f := newFixture(t, Config{})
	f.backUp(span{0, 8})
	f.pinFirst(func() {})
	testkit.Must(t, f.disk.FlipBit(f.headerPath(1), 0, 0))
	for month := range 14 {
		testkit.Must(t, f.Pin(ctx, nil))
		want(t, "the pin remains", f.Usage().HasPins, month <= 12)
		f.backUpEvery(3*day, 10, span{0, 8})
	}
}
