package drill

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/roster"
	"redhen/provision/wire"
)

var testTime = time.Date(2026, 11, 12, 12, 0, 0, 0, time.UTC)

// singleBoxRoster returns the roster of a circle with one house and the box 1, whose keeper has the
// key 2.
func singleBoxRoster(t *testing.T) *roster.State {
	t.Helper()
	r, err := roster.Replay([]roster.Change{roster.NewCreateCircleChange(roster.CreateCircleBody{
		CircleName: "Riverside", Box: identtest.Key(1).BoxID(), BoxName: "oak", HouseID: "0000000000000001", HouseName: "Oak Street",
		KeeperID: "0000000000000002", KeeperKey: identtest.Key(2).Public(), Time: 1,
	}, identtest.Key(1))})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// An order is valid only if it is unmodified, signed by a keeper, addressed to this house, and
// recent.
func TestOrder_Check(t *testing.T) {
	r := singleBoxRoster(t)
	good := func() OutageOrder {
		return OutageOrder{CircleID: r.Circle(), HouseID: "0000000000000001", IssuedAtMillis: testTime.UnixMilli()}
	}
	for name, tc := range map[string]struct {
		make func() OutageOrder
		want error
	}{
		"good":           {func() OutageOrder { o := good(); o.sign(identtest.Key(2)); return o }, nil},
		"the box's key":  {func() OutageOrder { o := good(); o.sign(identtest.Key(1)); return o }, errUnauthorizedOrder},
		"a stranger":     {func() OutageOrder { o := good(); o.sign(identtest.Key(9)); return o }, errUnauthorizedOrder},
		"unsigned":       {func() OutageOrder { o := good(); o.KeeperPublicKey = identtest.Key(2).Public(); return o }, errUnauthorizedOrder},
		"changed":        {func() OutageOrder { o := good(); o.sign(identtest.Key(2)); o.ID[3]++; return o }, errUnauthorizedOrder},
		"another circle": {func() OutageOrder { o := good(); o.CircleID = "x"; o.sign(identtest.Key(2)); return o }, errUnauthorizedOrder},
		"another house":  {func() OutageOrder { o := good(); o.HouseID = "0000000000000002"; o.sign(identtest.Key(2)); return o }, errWrongHouse},
		"yesterday":      {func() OutageOrder { o := good(); o.IssuedAtMillis -= 24 * 3600_000; o.sign(identtest.Key(2)); return o }, errStaleOrder},
		"of tomorrow":    {func() OutageOrder { o := good(); o.IssuedAtMillis += 24 * 3600_000; o.sign(identtest.Key(2)); return o }, errStaleOrder},
		"a key too short": {func() OutageOrder {
			o := good()
			o.sign(identtest.Key(2))
			o.KeeperPublicKey = o.KeeperPublicKey[:7]
			return o
		}, errUnauthorizedOrder},
	} {
		if err := tc.make().check(r, identtest.Key(1).BoxID(), testTime); !errors.Is(err, tc.want) {
			t.Errorf("%s: got %v, want %v", name, err, tc.want)
		}
	}
}

func signedReport(t testing.TB) Report {
	o := OutageOrder{CircleID: "c", HouseID: "h", IssuedAtMillis: 5}
	o.sign(identtest.Key(2))
	r := Report{OutageOrder: o, HouseName: "Mill Lane", KeeperName: "Ada", StartedAt: 1, EndedAt: 2, HouseWentOffline: true, CameBackOnline: true, ProbeResults: []ProbeResult{
		{BoxName: "oak", HouseName: "Oak Street", LoginOK: true, ReadOK: true, WriteOK: true, HousesWithCopyCount: 2},
		{BoxName: "hill", HouseName: "Hill Top", LoginOK: true, ReadOK: true, WriteOK: true, HousesWithCopyCount: 2},
	}}
	r.sign(identtest.Key(2))
	return r
}

func TestReport_Summary(t *testing.T) {
	for want, change := range map[string]func(*Report){
		"Mill Lane was offline for a minute and has reconnected. Logging in, opening files and saving files all worked on hill and oak. Nothing is lost.":                                                                                func(*Report) {},
		"The fire drill didn’t run because Mill Lane stayed online or reconnected too early. Nothing is lost. Try again in ten minutes.":                                                                                                 func(r *Report) { r.HouseWentOffline = false },
		"There were problems when Mill Lane went offline for a minute: opening files failed on hill. Fire drills don’t delete anything. Check the circle’s status and show this report to someone who can help.":                         func(r *Report) { r.ProbeResults[1].ReadOK = false },
		"There were problems when Mill Lane went offline for a minute: logging in failed on oak; Mill Lane is still offline. Fire drills don’t delete anything. Check the circle’s status and show this report to someone who can help.": func(r *Report) { r.ProbeResults[0].LoginOK, r.CameBackOnline = false, false },
	} {
		r := signedReport(t)
		change(&r)
		if got := r.Summary(nil); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		if r.Passed() != strings.Contains(want, "all worked") {
			t.Errorf("good %v: %s", r.Passed(), want)
		}
	}
}

func TestRefusedError_HasAMessageForEachReason(t *testing.T) {
	seen := map[string]bool{}
	for _, reason := range []refusalReason{refusedByKeeper, refusedTooSoon, refusedInvalidOrder, refusedNoResponse} {
		e, ok := errors.AsType[*i18n.Error](&RefusedError{"Mabel", reason})
		if !ok || seen[e.Key] || !strings.Contains(e.Error(), "Mabel") || !strings.Contains(e.TranslateForCommand(nil), "Nothing was changed.") {
			t.Fatalf("%v: %v", reason, e)
		}
		seen[e.Key] = true
	}
}

// FuzzReport checks that DecodeReport accepts only reports that the keeper has signed.
func FuzzReport(f *testing.F) {
	good := wire.MustMarshal(signedReport(f))
	f.Add(good)
	f.Add([]byte{})
	f.Add(bytes.Replace(good, []byte("Mill"), []byte("Hill"), 1))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := DecodeReport(b)
		if err != nil {
			return
		}
		if !ident.Verify(r.OutageOrder.KeeperPublicKey, reportSignaturePurpose, r.signedBytes(), r.Sig) {
			t.Error("not signed")
		}
		if _, err := DecodeReport(wire.MustMarshal(r)); err != nil {
			t.Errorf("encoded again: %v", err)
		}
	})
}
