package status

import "slices"

// The codes of all faults that redhen knows.
const (
	CodeAlone          Code = "alone"
	CodeApart          Code = "apart"
	CodeBytesMissing   Code = "bytes-missing"
	CodeStoppedNewer   Code = "stopped-newer"
	CodeStoppedDamaged Code = "stopped-damaged"
	CodeStopped        Code = "stopped"
	CodeLogDamaged     Code = "log-damaged"
	CodeLogWaits       Code = "log-damaged-alone"
	CodeListLoss       Code = "list-loss"
	CodeLogSalvaged    Code = "log-salvaged"
	CodeDiskFull       Code = "disk-full"
	CodeHouseAway      Code = "house-away"
	CodeOneHouse       Code = "one-house"
	CodeWaiting        Code = "writes-waiting"
	CodeGrowing        Code = "copies-growing"
	CodeFresh          Code = "copies-fresh"
	CodeUnheard        Code = "not-known"
	CodePetition       Code = "gone-waits"
	CodeDiskNearlyFull Code = "disk-nearly-full"
	CodeClock          Code = "clock-wrong"
	CodeTrouble        Code = "housekeeping"
	CodeFewHouses      Code = "too-few-houses"
	CodeMended         Code = "mended"
	CodeListMended     Code = "list-mended"
	CodeLogMended      Code = "log-mended"
	CodeOutside        Code = "nobody-outside"
	CodeGivenUp        Code = "given-up"
	CodeReturned       Code = "box-is-back"
	CodeParted         Code = "two-sides"
	CodePicked         Code = "two-sides-picked"
	CodeListRotten     Code = "list-rotten"
	CodeJournalDamaged Code = "unsent-damaged"
	CodeJournalMended  Code = "unsent-mended"
	CodeUnchecked      Code = "not-checked"
	CodeDrill          Code = "drill-failed"
	CodeSilent         Code = "house-silent"
	CodeSameHouse      Code = "same-house"
	CodeStolen         Code = "box-stolen"

	// Houses that will not keep a copy, or cannot.
	CodeNoCopy     Code = "no-copy"
	CodeLastCopy   Code = "last-copy"
	CodeRefused    Code = "copies-refused"
	CodeNotice     Code = "copy-goes"
	CodeLastNotice Code = "last-copy-goes"
	CodeLastRoom   Code = "last-room"
	CodeNoRoom     Code = "copies-no-room"

	// Cards that forgot.
	CodeCardBehind Code = "card-behind"
	CodeEstranged  Code = "card-estranged"
	CodeCardLost   Code = "card-lost"
	CodeCardForgot Code = "card-forgot"
	CodeDiffers    Code = "copies-differ"
	CodeDiffered   Code = "copies-differed"

	// Boxes with an older redhen.
	CodeOldBox    Code = "old-box"
	CodeOldHere   Code = "old-here"
	CodeOldReturn Code = "old-is-back"
	CodeOldJoiner Code = "old-joiner"
	CodeOldGift   Code = "old-gift"

	// The machine that the box runs on.
	CodeDiskReadOnly Code = "disk-read-only"
	CodeDiskWorn     Code = "disk-worn"
	CodeDiskErrors   Code = "disk-faults"
	CodeHot          Code = "hot"
	CodePowerLow     Code = "power-low"
	CodePowerWasLow  Code = "power-was-low"
	CodeClockUnset   Code = "clock-unset"
	CodeBetterDisk   Code = "better-disk"
	CodeCard         Code = "card-settings"
	CodeNoteMended   Code = "note-mended"
	CodeWifi         Code = "wifi"
	CodeWifiWeak     Code = "wifi-weak"
)

// table holds every fault that redhen knows. Of the same weight, the first counts most.
func table() []row {
	return withOut(slices.Concat(dangers(), machineDangers(), cares(), publicCares(), machineCares(), notes(), machineNotes()))
}

func dangers() []row {
	return []row{
		{code: CodeGivenUp, weight: Danger, find: findGivenUp},
		{code: CodeParted, weight: Danger, find: findParted(false)},
		{code: CodeBytesMissing, weight: Danger, find: findBytesMissing},
		{code: CodeNoCopy, weight: Danger, find: findNoCopy},
		{code: CodeLastNotice, weight: Danger, find: findGoing(true)},
		{code: CodeLastCopy, weight: Danger, find: findLastCopy},
		{code: CodeLastRoom, weight: Danger, find: findNoRoom(true)},
		{code: CodeDiskFull, weight: Danger, find: findDisk(true)},
		{code: CodeCardBehind, weight: Danger, find: findForgetting(func(c card) bool { return c.Behind })},
		{code: CodeEstranged, weight: Danger, find: findEstranged},
		{code: CodeAlone, weight: Danger, find: findAlone},
		{code: CodeApart, weight: Danger, find: findApart},
	}
}

func cares() []row {
	return []row{
		{code: CodePicked, weight: Care, find: findParted(true)},
		{code: CodeCardLost, weight: Care, find: findForgetting(func(c card) bool { return c.Nowhere })},
		{code: CodeDiffers, weight: Care, find: findForgetting(func(c card) bool { return c.Branch })},
		{code: CodeReturned, weight: Care, find: findReturned(false)},
		{code: CodeOldHere, weight: Care, find: findOldHere},
		{code: CodeOldReturn, weight: Care, find: findReturned(true)},
		{code: CodeOldGift, weight: Care, find: findOutdated(true)},
		{code: CodeJournalDamaged, weight: Care, find: findUnsent},
		{code: CodeListLoss, weight: Care, find: findLoss},
		{code: CodeListRotten, weight: Care, find: findTroubles(isListRotten)},
		{code: CodeLogWaits, weight: Care, find: findLogLost(true)},
		{code: CodeLogDamaged, weight: Care, find: onlyBox(findLogLost(false))},
		{code: CodeLogSalvaged, weight: Care, find: findSalvaged},
		{code: CodeStoppedNewer, weight: Care, find: findStopped(isNewer)},
		{code: CodeStoppedDamaged, weight: Care, find: onlyBox(findStopped(isListDamaged))},
		{code: CodeStopped, weight: Care, find: findStopped(isOtherStop)},
		{code: CodeSilent, weight: Care, find: findSilent},
		{code: CodeHouseAway, weight: Care, find: findAway},
		{code: CodeOneHouse, weight: Care, find: findOneHouse},
		{code: CodeNotice, weight: Care, find: findGoing(false)},
		{code: CodeRefused, weight: Care, find: findRefused},
		{code: CodeNoRoom, weight: Care, find: findNoRoom(false)},
		{code: CodeWaiting, weight: Care, find: findWaiting},
		{code: CodeGrowing, weight: Care, find: findGrowing},
		{code: CodeFresh, weight: Care, find: findFresh},
		{code: CodeUnheard, weight: Care, find: findUnheard},
		{code: CodePetition, weight: Care, find: findPetitions},
		{code: CodeDiskNearlyFull, weight: Care, find: findDisk(false)},
		{code: CodeClock, weight: Care, find: findClock},
		{code: CodeDrill, weight: Care, find: findDrill},
		{code: CodeTrouble, weight: Care, find: findTroubles(isOtherTrouble)},
	}
}

func notes() []row {
	return []row{
		{code: CodeStolen, weight: Note, find: findStolen},
		{code: CodeCardForgot, weight: Note, find: findForgetting(func(c card) bool { return c.Forgot && !c.Behind && !c.Nowhere })},
		{code: CodeDiffered, weight: Note, find: findForgetting(func(c card) bool { return c.Parted && !c.Branch })},
		{code: CodeSameHouse, weight: Note, find: findSameHouse},
		{code: CodeOldJoiner, weight: Note, find: findOutdated(false)},
		{code: CodeOldBox, weight: Note, find: findOldBoxes},
		{code: CodeFewHouses, weight: Note, find: findFewHouses},
		{code: CodeMended, weight: Note, find: findMended},
		{code: CodeListMended, weight: Note, find: findMendedLists},
		{code: CodeLogMended, weight: Note, find: findMendedLogs},
		{code: CodeJournalMended, weight: Note, find: findRecopied},
		{code: CodeUnchecked, weight: Note, find: findUnchecked},
		{code: CodeOutside, weight: Note, find: findOutside},
	}
}
