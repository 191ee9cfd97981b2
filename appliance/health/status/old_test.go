package status

import (
	"slices"
	"testing"

	"redhen/provision/pair"
)

// oldScenes makes each fault about an older redhen happen.
func oldScenes() map[Code]Facts {
	box, here, back, joiner, gift := whole(3), whole(3), whole(3), whole(3), whole(3)
	box.Circle.Boxes[1].Reads, box.Circle.Boxes[1].Behind = 1, true
	here.Outcast = &Outcast{Since: noon, Box: "box 2", House: "Mill Lane", TooOld: true}
	back.Returns = []Return{{Box: "box 4", House: "Quay", Since: noon, TooOld: true}}
	joiner.Tickets = []pair.Issued{{}, {Outdated: &pair.Outdated{Box: "box 4", House: "Quay", At: noon}}}
	gift.Tickets = []pair.Issued{{Outdated: &pair.Outdated{Box: "box 4", House: "Quay", At: noon, Gift: true}}}
	return map[Code]Facts{CodeOldBox: box, CodeOldHere: here, CodeOldReturn: back, CodeOldJoiner: joiner, CodeOldGift: gift}
}

func TestABoxThatHasToldNoLevelIsOldOnlyOnceItIsSilent(t *testing.T) {
	for want, f := range map[bool]Facts{false: whole(2), true: away(whole(2), 2)} {
		f.Circle.Boxes[1].Behind = true
		if got := slices.ContainsFunc(Build(f).Faults, func(f Fault) bool { return f.Code == CodeOldBox }); got != want {
			t.Errorf("away %t: called old %t", want, got)
		}
	}
}
