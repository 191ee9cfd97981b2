package status

import (
	"slices"
	"strings"

	"redhen/appliance/i18n"
)

// maxUnreplicatedNames is the maximum number of files that the status summary names as not yet
// replicated.
const maxUnreplicatedNames = 3

// SpaceReplication is the [Replication] of one space, together with the name of the space and the
// display name of its owner.
type SpaceReplication struct {
	Replication
	Name, OwnerName   string
	LostPaths         []string // paths of lost files, shown only to the owner
	UnreplicatedNames []string // names of files that only this box has, shown only to the owner
}

// SummaryFor returns the status summary of the space with the given name, worded for the space's
// owner. The argument keeper says whether that user is a keeper. If there is no such space, it
// returns the summary of all users' files.
func (r Report) SummaryFor(tr *i18n.Translator, name string, keeper bool) Summary {
	if r.HasDeparted() {
		return Summary{Safety: LevelUncertain, Text: tr.Translate("out.calm")}
	}
	if c, ok := r.splitOffSummary(tr, name); ok {
		return c
	}
	for _, k := range r.Replication {
		if k.Name == name && name != "" {
			k.ReaderIsKeeper = keeper
			c := k.Summarize(tr, tr.Translate("calm.mine"))
			if len(k.LostPaths) > 0 {
				c.Note = describePaths(tr, k.LostPaths)
			} else if shown := min(len(k.UnreplicatedNames), maxUnreplicatedNames); shown > 0 && !k.SingleHouse {
				c.Note = strings.TrimSpace(c.Note + " " + tr.Translate("calm.unsent.names", "names", tr.FormatFileNames(k.UnreplicatedNames[:shown], len(k.UnreplicatedNames)-shown)))
			}
			return c
		}
	}
	return r.OverallSummary(tr, keeper)
}

// LostFilePaths returns the paths of the lost files in the named space. The result is only for
// users who may read that space.
func (r Report) LostFilePaths(name string) []string {
	if i := slices.IndexFunc(r.Replication, func(k SpaceReplication) bool { return k.Name == name }); i >= 0 {
		return r.Replication[i].LostPaths
	}
	return nil
}

// OverallSummary returns the status summary of all users' files, which is the summary of the least
// safe space.
func (r Report) OverallSummary(tr *i18n.Translator, keeper bool) Summary {
	subject, worst, worstIndex := tr.Translate("calm.everything"), Summary{}, -1
	lost, unreplicated := 0, 0
	var backlogs []Backlog
	for _, k := range r.Replication {
		lost, unreplicated = lost+len(k.LostPaths), unreplicated+k.UnreplicatedWrites
		backlogs = append(backlogs, k.Backlogs...)
	}
	if lost > 0 {
		return Replication{LostFileCount: lost}.Summarize(tr, subject)
	}
	var lines []Summary
	for i, k := range r.Replication {
		k.ReaderIsKeeper, k.UnreplicatedWrites, k.Backlogs = keeper, unreplicated, backlogs
		line := k.Summarize(tr, subject)
		if lines = append(lines, line); worstIndex < 0 || line.isWorseThan(worst) {
			worst, worstIndex = line, i
		}
	}
	if worstIndex < 0 {
		return Replication{}.Summarize(tr, subject)
	}
	var owners []string
	for i, line := range lines {
		if line.Text == worst.Text {
			owners = append(owners, r.Replication[i].OwnerName)
			if worst.Note == "" {
				worst.Note, worst.Action = line.Note, line.Action
			}
		}
	}
	if worst.Safety != LevelSafe && len(owners) < len(lines) {
		worst.Text = r.Replication[worstIndex].Summarize(tr, tr.Translate("calm.of", "names", abbreviatedList(tr, owners, "person"))).Text
	}
	return worst
}

// isWorseThan reports whether s is less safe than b, or equally safe but in fewer houses.
func (s Summary) isWorseThan(b Summary) bool {
	order := []SafetyLevel{LevelCritical, LevelUncertain, LevelSafe}
	if s.Safety != b.Safety {
		return slices.Index(order, s.Safety) < slices.Index(order, b.Safety)
	}
	return s.completeHouseCount < b.completeHouseCount
}

// splitOffSummary returns a status summary that tells the user which houses kept the named space
// when the circle split in two. It returns false if the space did not stay with the other side of
// such a split.
func (r Report) splitOffSummary(tr *i18n.Translator, name string) (Summary, bool) {
	s, _ := r.SpaceByName(name)
	return Summary{Safety: LevelUncertain, Text: tr.Translate("behind.calm", "houses", tr.JoinList(s.OtherSideHouses))}, len(s.OtherSideHouses) > 0
}
