package status

import (
	"testing"
	"time"
)

// The houses of the table: each line is one fact about a house.
func here(had time.Duration) Keeping {
	return Keeping{House: "Mill Lane", Here: true, Had: noon.Add(-had)}
}

func has(house string, had time.Duration) Keeping { return Keeping{House: house, Had: noon.Add(-had)} }

func silent(house string, since time.Duration) Keeping {
	return Keeping{House: house, Had: noon.Add(-since), Away: noon.Add(-since)}
}

func gone(house string) Keeping {
	return Keeping{House: house, Had: noon.Add(-time.Hour), Gone: true}
}

const day = 24 * time.Hour

// TestTheCalmLine: the whole rule for "is everything safe?", row by row.
func TestTheCalmLine(t *testing.T) {
	kept := func(houses ...Keeping) Kept { return Kept{Now: noon, Wanted: 3, Houses: houses, Keeper: true} }
	with := func(k Kept, change func(*Kept)) Kept { change(&k); return k }
	two, three := kept(here(0), has("Oak Street", 0)), kept(here(0), has("Oak Street", 0), has("Elm Road", 0))
	for _, tc := range []struct {
		name string
		k    Kept
		want Calm
	}{
		{"a loss", with(three, func(k *Kept) { k.Lost = 3 }), Calm{RedEgg, "3 files are lost.", "", DoSeeLost, 3}},
		{"a loss of photos", with(three, func(k *Kept) { k.Lost, k.LostPhotos = 3, true }), Calm{RedEgg, "3 photos are lost.", "", DoSeeLost, 3}},
		{"a loss that nobody counted", with(three, func(k *Kept) { k.Lost = Some }), Calm{RedEgg, "Some files are lost.", "", DoSeeLost, 3}},
		{"just started, heard none", with(kept(here(0), silent("Oak Street", 5*time.Hour), silent("Elm Road", 2*time.Hour)), func(k *Kept) { k.Waking = true }),
			Calm{DashedEgg, "All yours was in 2 houses at 10:00.", "Oak Street and Elm Road have been offline since 07:00. Newer changes may be missing here.", "", 1}},
		{"the last of two, the other burnt", kept(here(0), gone("Oak Street")), Calm{RedEgg, "All yours is in one house only: Mill Lane.", "", DoHelp, 1}},
		{"the last of two, the other away for a week", kept(here(0), silent("Oak Street", 7*day)), Calm{RedEgg, "All yours is in one house only: Mill Lane.", "", DoHelp, 1}},
		{"the last of three, one burnt and one away since yesterday", kept(here(0), gone("Elm Road"), silent("Oak Street", 25*time.Hour)),
			Calm{DashedEgg, "Only one copy can be reached right now, here.", "Oak Street has been offline since yesterday 11:00. Ask its keeper to look.", "", 1}},
		{"the other is away for two days", kept(here(0), silent("Elm Road", 2*day)),
			Calm{DashedEgg, "Only one copy can be reached right now, here.", "Elm Road has been offline since Tuesday 12:00. Ask its keeper to look.", "", 1}},
		{"a second house is being filled", kept(here(0), Keeping{House: "Oak Street", Done: 40, Left: 3 * day}),
			Calm{DashedEgg, "All yours is here, and on its way to Oak Street.", "40 % of it is there; the rest takes about 3 days.", "", 1}},
		{"the same, seen from the second", kept(has("Oak Street", 0), Keeping{House: "Mill Lane", Here: true}),
			Calm{DashedEgg, "All yours is at Oak Street, and on its way to Mill Lane.", "", "", 1}},
		{"the second went away before it had everything", kept(here(0), Keeping{House: "Oak Street", Away: noon.Add(-time.Hour)}),
			Calm{DashedEgg, "All yours is here, and on its way to Oak Street.", "Oak Street has been offline since 11:00.", "", 1}},
		{"never more than one", with(kept(here(0)), func(k *Kept) { k.Lone = true }),
			Calm{DashedEgg, "All yours is here. A friend’s house makes it safe.", "", DoInvite, 1}},
		{"never more than one, for somebody without a box", with(kept(here(0)), func(k *Kept) { k.Lone, k.Keeper = true, false }),
			Calm{DashedEgg, "All yours is here.", "", "", 1}},
		{"one copy is all that was wanted", with(kept(here(0), gone("Oak Street")), func(k *Kept) { k.Wanted = 1 }), Calm{DashedEgg, "All yours is here.", "", "", 1}},
		{"changes that one house acknowledged alone", with(two, func(k *Kept) { k.Unsent = 100 }),
			Calm{DashedEgg, "100 changes are in one house only. The rest is backed up in 2 houses.", "", "", 2}},
		{"the same while the other house is offline", with(kept(here(0), silent("Elm Road", time.Minute)), func(k *Kept) { k.Unsent, k.Unconfirmed = 1, true }),
			Calm{DashedEgg, "Only one copy can be reached right now, here.", "Elm Road has been offline since 11:59. One change is not backed up yet.", "", 1}},
		{"two of five answer and nobody leads", with(kept(here(0), has("Oak Street", 0), silent("Elm Road", time.Minute)), func(k *Kept) { k.Unconfirmed = true }),
			Calm{DashedEgg, "The backup cannot be checked right now.", "Elm Road has been offline since 11:59.", "", 2}},
		{"a house answers but trails", kept(here(0), has("Oak Street", 0), has("Elm Road", countsFor)),
			Calm{WholeEgg, "Backed up in 2 houses.", "A third house is being filled.", "", 2}},
		{"each house lacks what the other took", kept(here(time.Minute), has("Oak Street", time.Minute)),
			Calm{DashedEgg, "New files are still being copied between the houses.", "", "", 0}},
		{"two houses", two, Calm{WholeEgg, "Backed up in 2 houses.", "", "", 2}},
		{"three houses", three, Calm{WholeEgg, "Backed up in 3 houses.", "", "", 3}},
		{"nobody knows", kept(), Calm{DashedEgg, "The backup cannot be checked right now.", "", "", 0}},

		{"full", with(three, func(k *Kept) { k.Full = true }), Calm{WholeEgg, "Backed up in 3 houses.", "This house is full.", DoMakeRoom, 3}},
		{"full, and just started", with(kept(), func(k *Kept) { k.Full = true }), Calm{DashedEgg, "The backup cannot be checked right now.", "This house is full.", DoMakeRoom, 0}},
		{"full, and the only house", with(kept(here(0)), func(k *Kept) { k.Full, k.Lone = true, true }),
			Calm{DashedEgg, "All yours is here. A friend’s house makes it safe.", "This house is full.", DoMakeRoom, 1}},
		{"away for days, two are left", kept(here(0), has("Oak Street", 0), silent("Elm Road", 2*day)),
			Calm{WholeEgg, "Backed up in 2 houses.", "Elm Road has been offline since Tuesday 12:00. Ask its keeper to look.", "", 2}},
		{"one of three is offline for seconds", kept(here(0), has("Oak Street", 0), silent("Elm Road", 5*time.Second)),
			Calm{WholeEgg, "Backed up in 2 houses.", "Elm Road has been offline since 11:59.", "", 2}},
		{"two of three are offline for seconds", kept(here(0), silent("Oak Street", 5*time.Second), silent("Elm Road", 5*time.Second)),
			Calm{DashedEgg, "Only one copy can be reached right now, here.", "Oak Street and Elm Road have been offline since 11:59.", "", 1}},
		{"a third is being filled", kept(here(0), has("Elm Road", 0), Keeping{House: "Oak Street"}),
			Calm{WholeEgg, "Backed up in 2 houses.", "A third house is being filled.", "", 2}},
		{"a fourth is being filled", with(kept(here(0), has("Elm Road", 0), has("Ash Hill", 0), Keeping{House: "Oak Street"}), func(k *Kept) { k.Wanted = 4 }),
			Calm{WholeEgg, "Backed up in 3 houses.", "One more house is being filled.", "", 3}},
	} {
		if got := tc.k.Calm(nil, "all yours"); got != tc.want {
			t.Errorf("%s:\n got %+v\nwant %+v", tc.name, got, tc.want)
		}
	}
}
