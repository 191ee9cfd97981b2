package status

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/i18n"
)

// SafetyLevel is how the answer to "is everything safe?" looks before anybody reads it.
type SafetyLevel string

// The eggs.
const (
	LevelSafe      SafetyLevel = "whole"  // two houses or more have everything
	LevelUncertain SafetyLevel = "dashed" // one house has everything, or nobody knows just now
	LevelCritical  SafetyLevel = "red"    // the last copy of several, or a loss
)

// Verdict is the same as programs read it.
func (e SafetyLevel) Verdict() Verdict {
	switch e {
	case LevelSafe:
		return VerdictSafe
	case LevelCritical:
		return VerdictUnsafe
	}
	return VerdictNotYetSafe
}

// SuggestedAction names the one thing that a reader of the calm line can do. The texts never change.
type SuggestedAction string

// What can be done.
const (
	ActionNone           SuggestedAction = ""
	ActionInvite         SuggestedAction = "invite"    // a friend's box
	ActionRescueLastCopy SuggestedAction = "help"      // the last copy is left
	ActionShowLostFiles  SuggestedAction = "see-lost"  // which files are lost
	ActionFreeSpace      SuggestedAction = "make-room" // this house is full
)

// Summary is the calm line: how somebody's files are kept, and at most one small note beside it.
type Summary struct {
	Safety SafetyLevel     `json:"egg"`
	Text   string          `json:"text"`
	Note   string          `json:"note,omitempty"`
	Action SuggestedAction `json:"do,omitempty"`
	// completeHouses counts those that have everything.
	completeHouses int
}

// LinksToFault reports whether the line says what a fault says, and has a button that leads to it.
func (c Summary) LinksToFault(f Fault) bool {
	return slices.Contains(map[SuggestedAction][]FaultCode{
		ActionRescueLastCopy: {CodeSingleHouse, CodeLastCopyEvictionPending, CodeLastCopy, CodeNoSpaceForSecondCopy},
		ActionShowLostFiles:  {CodeDataMissing, CodeNoCopyLeft, CodeCatalogLoss},
		ActionFreeSpace:      {CodeDiskFull},
	}[c.Action], f.Code)
}

// Replication is all that the calm line is made of: how the files of one person are kept.
type Replication struct {
	Now          time.Time
	Houses       []HouseReplica
	WantedCopies int // copies
	// LostFiles counts the files that no house has the bytes of, though all were asked; Some: nobody counted.
	LostFiles int
	// OnlyPhotosLost: all of them are pictures.
	OnlyPhotosLost bool
	// CatalogDamaged: not all of the list of the files can be read, and no other house has it.
	CatalogDamaged bool
	// NoReplicaLeft: no house has them any more. Last is the only one that will keep them. Crowded: no second one has room.
	NoReplicaLeft, NoSecondHouseFits bool
	LastHouse                        string
	// FullHouses are the houses that have no room for a copy, Helpers their keepers.
	FullHouses       []string
	FullHouseKeepers string
	// LastEviction is the last of the copies under notice, zero when there is none. Staying are the willing houses. Ending: no copy stays.
	LastEviction  PendingEviction
	StayingHouses []string
	AllEvicted    bool
	// JustStarted: this box has just started, there are others, and it heard none.
	JustStarted bool
	// UnreplicatedWrites counts the acknowledged changes that only one house has.
	UnreplicatedWrites int
	// Unconfirmed is set when no leader has compared the copies lately, so that a house that
	// answers may lack what the others acknowledged.
	Unconfirmed   bool
	LocalDiskFull bool // nothing can be added at this house
	// SingleHouse: the circle has no other house. Keeper: whoever reads this keeps a box, and can invite one.
	SingleHouse, ReaderIsKeeper bool
}

// UnknownCount stands for a number of files that nobody counted.
const UnknownCount = -1

// HouseReplica is how one house keeps them.
type HouseReplica struct {
	House        string
	IsLocal      bool      // this box stands there
	LastComplete time.Time // when it had everything last; zero: never yet
	Gone         bool      // there is no copy any more, or none that can become whole
	OfflineSince time.Time // silent since then; zero: in reach
	// PercentDone is how much of a first copy is there, in per cent, Left how long the rest takes; zero: not known.
	PercentDone int
	TimeLeft    time.Duration
}

// The bounds of the calm line.
const (
	// backupGracePeriod is how long a house that answers still counts after it last had everything. It
	// covers writes in flight. With recordInterval it stays below the 30 s that the manual promises.
	backupGracePeriod = 10 * time.Second
	askKeeperAfter    = 24 * time.Hour     // people are asked to look after an offline house
	presumeLostAfter  = 7 * 24 * time.Hour // an offline house counts as gone
	offlineFaultDelay = 5 * time.Minute    // a shorter silence is in the line, but is not shown as a fault
)

// countsAsBackup reports whether the house answers and holds everything that was acknowledged.
func (h HouseReplica) countsAsBackup(now time.Time) bool {
	// mutant: an offline house counts as a backup
	return !h.Gone && h.OfflineSince.IsZero() && !h.LastComplete.IsZero() && now.Sub(h.LastComplete).Abs() < backupGracePeriod
}

// isPresumedLost: what it had will hardly come back.
func (h HouseReplica) isPresumedLost(now time.Time) bool {
	return h.Gone || !h.OfflineSince.IsZero() && now.Sub(h.OfflineSince) >= presumeLostAfter
}

// houseGroups are the houses, by what the line asks.
type houseGroups struct {
	complete         []HouseReplica // they count
	formerlyComplete []HouseReplica // formerlyComplete everything once, and count no more
	presumedLost     int            // of those
	syncing          []HouseReplica // in reach, with a part
	offline          []HouseReplica // offline
}

func (k Replication) groupHouses() (s houseGroups) {
	for _, h := range k.Houses {
		switch counts := h.countsAsBackup(k.Now); {
		case counts:
			s.complete = append(s.complete, h)
		case !h.LastComplete.IsZero():
			s.formerlyComplete = append(s.formerlyComplete, h)
			if h.isPresumedLost(k.Now) {
				s.presumedLost++
			}
		}
		switch {
		case h.Gone:
		case !h.OfflineSince.IsZero():
			s.offline = append(s.offline, h)
		case !h.countsAsBackup(k.Now):
			s.syncing = append(s.syncing, h)
		}
	}
	return s
}

// Summarize says how safe the files are. It is the one rule for that: the first row that fits is
// said, and nothing but these facts changes it. all is what people call the files: "All yours".
func (k Replication) Summarize(tr *i18n.Translator, subject string) Summary {
	c := k.baseSummary(tr, subject)
	if k.LocalDiskFull && (c.Safety == LevelSafe || c.Safety == LevelUncertain && c.Note == "") {
		c.Note, c.Action = tr.Translate("calm.full"), ActionFreeSpace
	}
	c = k.addFullHousesNote(tr, c)
	if k.UnreplicatedWrites > 0 && c.Safety == LevelUncertain && c.completeHouses < 2 && !k.SingleHouse && !k.NoSecondHouseFits {
		c.Note = strings.TrimSpace(c.Note + " " + tr.Translate("calm.unsent", "n", k.UnreplicatedWrites))
	}
	return c
}

// baseSummary is the first that fits.
func (k Replication) baseSummary(tr *i18n.Translator, subject string) Summary {
	s := k.groupHouses()
	n := len(s.complete)
	line := func(level SafetyLevel, key string, pairs ...any) Summary {
		return Summary{Safety: level, completeHouses: n, Text: i18n.Capitalize(tr.Translate(key, append(pairs, "all", subject)...))}
	}
	switch {
	case k.NoReplicaLeft:
		c := line(LevelCritical, "calm.nowhere")
		c.Action, c.completeHouses = ActionShowLostFiles, 0
		return c
	case k.LostFiles != 0:
		c := line(LevelCritical, "calm.lost", "n", k.LostFiles)
		if k.LostFiles == UnknownCount {
			c = line(LevelCritical, "calm.lost.some")
		} else if k.OnlyPhotosLost {
			c = line(LevelCritical, "calm.lost.photos", "n", k.LostFiles)
		}
		c.Action = ActionShowLostFiles
		return c
	case k.CatalogDamaged:
		c := line(LevelCritical, "calm.lost.perhaps")
		c.Action = ActionShowLostFiles
		return c
	case k.AllEvicted && !k.LastEviction.Until.IsZero():
		c := line(LevelCritical, k.lastEvictionKey(), "date", tr.FormatDate(k.LastEviction.Until))
		c.Action = ActionRescueLastCopy
		return c
	case k.LastHouse != "" || k.NoSecondHouseFits && n == 1 && k.WantedCopies > 1:
		if k.LastHouse == "" {
			k.LastHouse = s.complete[0].House
		}
		c := line(LevelCritical, "calm.last", "house", k.LastHouse)
		c.Action = ActionRescueLastCopy
		return c
	case k.NoSecondHouseFits && n == 0:
		c := line(LevelUncertain, "calm.crowded")
		c.Action = ActionFreeSpace
		return c
	case k.JustStarted && len(k.lastKnownComplete()) > 1:
		last := k.lastKnownComplete()
		return line(LevelUncertain, "calm.waking", "n", len(last), "at", tr.FormatRelativeTime(latestRemoteComplete(last), k.Now)).
			withNote(strings.TrimSpace(k.offlineNote(tr, s) + " " + tr.Translate("calm.waking.note")))
	case n == 1 && k.WantedCopies > 1 && len(s.formerlyComplete) > 0 && s.presumedLost == len(s.formerlyComplete):
		c := line(LevelCritical, "calm.last", "house", s.complete[0].House)
		if c.Action = ActionRescueLastCopy; !k.ReaderIsKeeper {
			c.Note, c.Action = tr.Translate("calm.last.ask"), ActionNone
		}
		return c
	case n == 1 && len(s.formerlyComplete) > 0 && len(s.offline) > 0 && len(s.syncing) == 0:
		return line(LevelUncertain, "calm.now", "where", describeLocation(tr, s.complete[0])).withNote(k.offlineNote(tr, s))
	case k.Unconfirmed:
		return line(LevelUncertain, "calm.unknown").withNote(k.offlineNote(tr, s))
	case n == 1 && len(s.syncing) > 0:
		return line(LevelUncertain, "calm.growing", "where", describeLocation(tr, s.complete[0]), "house", s.syncing[0].House).withNote(strings.TrimSpace(k.describeProgress(tr, s) + " " + k.offlineNote(tr, s)))
	case n == 1 && len(s.offline) > 0: // it went away before it had everything
		return line(LevelUncertain, "calm.growing", "where", describeLocation(tr, s.complete[0]), "house", s.offline[0].House).withNote(k.offlineNote(tr, s))
	case n == 1 && len(k.Houses) == 1 && k.SingleHouse && k.ReaderIsKeeper && k.WantedCopies > 1:
		c := line(LevelUncertain, "calm.alone", "where", describeLocation(tr, s.complete[0]))
		c.Action = ActionInvite
		return c
	case n == 1:
		return line(LevelUncertain, "calm.one", "where", describeLocation(tr, s.complete[0]))
	case n > 1 && k.UnreplicatedWrites > 0:
		return line(LevelUncertain, "calm.new", "n", k.UnreplicatedWrites, "houses", tr.FormatCount(n, "house")).withNote(k.offlineNote(tr, s))
	case n > 1:
		return line(LevelSafe, "calm.safe", "n", n).withNote(k.safeLevelNote(tr, s))
	case len(s.syncing) > 1 && len(s.formerlyComplete) > 0:
		return line(LevelUncertain, "calm.copying").withNote(k.offlineNote(tr, s))
	}
	return line(LevelUncertain, "calm.unknown").withNote(k.offlineNote(tr, s))
}

// offlineNote names the houses that are offline, if there are any.
func (k Replication) offlineNote(tr *i18n.Translator, s houseGroups) string {
	note := k.describeOffline(tr, s.offline)
	if long, _ := partitionHouses(s.offline, func(h HouseReplica) bool { return k.Now.Sub(h.OfflineSince) >= askKeeperAfter }); len(long) > 0 {
		note += " " + tr.Translate("calm.away.ask", "n", len(long))
	}
	return note
}

// safeLevelNote is the small note beside a whole egg; most of the time there is none.
func (k Replication) safeLevelNote(tr *i18n.Translator, s houseGroups) string {
	switch {
	case k.evictionNote(tr) != "":
		return strings.TrimSpace(k.evictionNote(tr) + " " + k.offlineNote(tr, s))
	case len(s.offline) > 0:
		return k.offlineNote(tr, s)
	case len(s.complete) == 2 && k.WantedCopies > 2 && len(s.syncing) > 0:
		return tr.Translate("calm.third")
	case len(s.complete) < k.WantedCopies && len(s.syncing) > 0:
		return tr.Translate("calm.more")
	}
	return ""
}

func (c Summary) withNote(note string) Summary {
	c.Note = note
	return c
}

// lastKnownComplete are the houses that had everything when this box heard of others last.
func (k Replication) lastKnownComplete() (list []HouseReplica) {
	heard := time.Time{}
	for _, h := range k.Houses {
		if !h.IsLocal && h.LastComplete.After(heard) {
			heard = h.LastComplete
		}
	}
	for _, h := range k.Houses {
		if !h.Gone && !h.LastComplete.IsZero() && heard.Sub(h.LastComplete) < backupGracePeriod {
			list = append(list, h)
		}
	}
	return list
}

// latestRemoteComplete is when the others were heard last.
func latestRemoteComplete(list []HouseReplica) (t time.Time) {
	for _, h := range list {
		if !h.IsLocal && h.LastComplete.After(t) {
			t = h.LastComplete
		}
	}
	return t
}

// describeOffline says who is away since when; of several the longest absence is told.
func (k Replication) describeOffline(tr *i18n.Translator, list []HouseReplica) string {
	var names []string
	since := k.Now
	for _, h := range list {
		names = append(names, h.House)
		if h.OfflineSince.Before(since) {
			since = h.OfflineSince
		}
	}
	if len(names) == 0 {
		return ""
	}
	return tr.Translate("calm.away", "n", len(names), "houses", tr.JoinList(names), "since", tr.FormatRelativeTime(since, k.Now))
}

// describeProgress says how far the next copy is.
func (k Replication) describeProgress(tr *i18n.Translator, s houseGroups) string {
	if len(s.syncing) == 0 || s.syncing[0].PercentDone == 0 {
		return ""
	}
	h := s.syncing[0]
	if h.TimeLeft == 0 {
		return tr.Translate("calm.done", "percent", h.PercentDone, "house", h.House)
	}
	return tr.Translate("calm.done.left", "percent", h.PercentDone, "house", h.House, "left", tr.FormatDuration(h.TimeLeft))
}

// describeLocation is "here", or the name of the house.
func describeLocation(tr *i18n.Translator, h HouseReplica) string {
	if h.IsLocal {
		return tr.Translate("calm.here")
	}
	return tr.Translate("calm.at", "house", h.House)
}

func partitionHouses(list []HouseReplica, match func(HouseReplica) bool) (yes, no []HouseReplica) {
	for _, h := range list {
		if match(h) {
			yes = append(yes, h)
		} else {
			no = append(no, h)
		}
	}
	return yes, no
}
