package status

import (
	"slices"
	"time"

	"redhen/provision/ident"
)

// Told are the faults that a person reads, the gravest first. What the calm line says already,
// what heals within minutes, and what only a keeper can mend, is left out; Faults has it all,
// for programs.
func (r Report) Told(keeper bool) []Fault { return r.ToldTo("", keeper) }

// ToldTo is Told with what concerns the space of a name.
func (r Report) ToldTo(name string, keeper bool) (list []Fault) {
	for _, f := range r.Faults {
		if !r.tells(f, keeper) && !f.isAbout(name) {
			continue
		}
		if silence(f.Code) && r.Calm.Egg != RedEgg {
			f.Weight = Note // the line says how many houses have everything, and the tone stays calm
		}
		list = append(list, f)
	}
	slices.SortStableFunc(list, func(a, b Fault) int { return int(b.Weight) - int(a.Weight) })
	return list
}

// silence: the fault is that a house is not heard.
func silence(c Code) bool { return c == CodeAlone || c == CodeApart || c == CodeHouseAway }

func (r Report) tells(f Fault, keeper bool) bool {
	switch f.Code {
	case CodeFresh, CodeGrowing, CodeWaiting, CodeUnheard: // they heal, and the calm line tells of copies
		return false
	case CodeOneHouse:
		return keeper && r.Calm.Egg == RedEgg
	case CodeAlone, CodeApart, CodeHouseAway, CodeBytesMissing:
		if f.Code == CodeBytesMissing && len(f.Spaces) > 0 { // nobody is waited for
			return keeper
		}
		if f.Code == CodeAlone && r.Safe != Yes && r.Time.Sub(f.Since) >= aloneBrief && !r.waking() {
			return true
		}
		if f.Since.IsZero() || r.Time.Sub(f.Since) < awayBrief {
			return false
		}
		return keeper || f.Code == CodeAlone || f.Code == CodeBytesMissing
	case CodeOut, CodeGivenUp, CodeParted, CodePicked, CodeDiskFull, CodeDiskReadOnly, CodeJournalDamaged, CodeLogSalvaged, CodeListLoss, CodeStolen:
		return true
	}
	return keeper
}

// Silent reports whether a box has not been heard for more than some minutes.
func (r Report) Silent(box ident.BoxID) bool {
	for _, h := range r.Houses {
		for _, b := range h.Boxes {
			if b.ID == box {
				return b.Reached.How == Away && r.Time.Sub(b.LastSeen) >= awayBrief
			}
		}
	}
	return false
}

// aloneBrief is how long a box may reach no other house before people are told what to do.
const aloneBrief = time.Minute

// waking reports whether this box has just started and has not heard another one yet.
func (r Report) waking() bool {
	return slices.ContainsFunc(r.kept, func(k keptSpace) bool { return k.Waking })
}
