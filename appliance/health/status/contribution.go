package status

import (
	"slices"
	"strings"

	"redhen/appliance/i18n"
)

// Contribution describes the endangered writes of one user to a space that is not their personal
// space. For the owner of an album or a site, it covers everybody's writes.
type Contribution struct {
	// UnreplicatedWrites and Backlogs are the user's part of the fields of [Space] with these names.
	UnreplicatedWrites int
	Backlogs           []Backlog
	// UnattributedWrites and UnattributedBacklogs are like those for writes whose authors are unknown
	// and may include the user. A box reports its authors only from format level 5 on.
	UnattributedWrites   int
	UnattributedBacklogs []Backlog
	// LostFileCount is the number of the user's files whose content is lost. LostPaths names those
	// that the user can open, as the user knows them.
	LostFileCount int
	LostPaths     []string
}

// HasStrandedWrites reports whether writes that are known to be the user's are stranded.
func (c Contribution) HasStrandedWrites() bool {
	return slices.ContainsFunc(c.Backlogs, Backlog.IsStranded)
}

// IsWaiting reports whether some writes that may be the user's are in only one house, or were.
func (c Contribution) IsWaiting() bool {
	return c.UnreplicatedWrites+len(c.Backlogs)+c.UnattributedWrites+len(c.UnattributedBacklogs) > 0
}

// ContributionOf returns the sum of a user's contributions to all spaces.
func (r Report) ContributionOf(login string) (sum Contribution) {
	for _, k := range r.Replication {
		c := k.Contributions[login]
		sum.UnreplicatedWrites += c.UnreplicatedWrites
		sum.Backlogs = append(sum.Backlogs, c.Backlogs...)
		sum.UnattributedWrites += c.UnattributedWrites
		sum.UnattributedBacklogs = append(sum.UnattributedBacklogs, c.UnattributedBacklogs...)
		sum.LostFileCount += c.LostFileCount
		sum.LostPaths = append(sum.LostPaths, c.LostPaths...)
	}
	return sum
}

// withContribution returns r with the writes that are known to be the user's added.
func (r Replication) withContribution(c Contribution) Replication {
	r.UnreplicatedWrites += c.UnreplicatedWrites
	r.Backlogs = slices.Concat(r.Backlogs, c.Backlogs)
	if c.LostFileCount > 0 && r.LostFileCount != UnknownFileCount {
		r.LostFileCount += c.LostFileCount
		r.OnlyPhotosLost = false
	}
	return r
}

// withOtherSpaces returns the worst of the summary of a user's personal space and the summaries of
// the user's files in other spaces.
func (r Report) withOtherSpaces(tr *i18n.Translator, worst Summary, login string, all Contribution) Summary {
	for _, k := range r.Replication {
		if k.Name == login || !slices.Contains(k.PossibleAuthors, login) {
			continue
		}
		c := k.Contributions[login]
		if c.UnreplicatedWrites > 0 {
			waiting := k.Replication
			waiting.UnreplicatedWrites, waiting.Backlogs = all.UnreplicatedWrites, all.Backlogs
			worst = worst.orWorse(waiting.summarizeShared(tr, "summary.shared"))
		}
		if !k.Committed.summarizeShared(tr, "summary.shared").isWorseThan(worst) {
			continue // this spares the search for the authors
		}
		// mutant: warn a member about a space in which they have no files
		if authors, isKnown := k.Authors(); !isKnown {
			worst = k.Committed.summarizeShared(tr, "summary.shared.unknown")
		} else if slices.Contains(authors, login) {
			worst = k.Committed.summarizeShared(tr, "summary.shared")
		}
	}
	return worst.withStranded(tr, all).withUnattributed(tr, all)
}

// withStranded makes the user's stranded writes the subject of s, unless s already reports a loss.
// Once the owner of the space has dismissed the fault, only the summary leads to the author's warning.
func (s Summary) withStranded(tr *i18n.Translator, c Contribution) Summary {
	if !c.HasStrandedWrites() || s.Action == ActionShowLostFiles {
		return s
	}
	return Replication{Backlogs: c.Backlogs}.addBacklogs(tr, Summary{})
}

// summarizeShared is like Summarize for a user's files in a space other than their personal space.
// It leaves out the list of lost files, which covers all authors, and what is about this box alone.
func (r Replication) summarizeShared(tr *i18n.Translator, subjectKey string) Summary {
	r.LostFileCount = min(r.LostFileCount, 0) // keeps UnknownFileCount
	r.LocalDiskFull = false
	return r.Summarize(tr, tr.Translate(subjectKey))
}

func (s Summary) orWorse(other Summary) Summary {
	if other.isWorseThan(s) {
		return other
	}
	return s
}

// withUnattributed adds to s that writes which may be the user's are waiting or missing.
func (s Summary) withUnattributed(tr *i18n.Translator, c Contribution) Summary {
	isStranded := slices.ContainsFunc(c.UnattributedBacklogs, Backlog.IsStranded)
	switch {
	case isStranded && s.Safety == LevelCritical:
		s.Note = strings.TrimSpace(s.Note + " " + tr.Translate("summary.shared.missing"))
	case isStranded:
		s = Summary{Safety: LevelCritical, Text: tr.Translate("summary.shared.missing"), Action: ActionShowLostFiles}
	case c.UnattributedWrites > 0 && s.Safety == LevelSafe:
		s.Safety, s.Text = LevelUncertain, tr.Translate("summary.shared.waiting")
	}
	return s
}
