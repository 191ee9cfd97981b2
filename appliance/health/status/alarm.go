package status

import (
	"context"
	"fmt"
	"slices"
	"time"

	"redhen/appliance/i18n"
)

// Alarm is a fault for which people may have to be called.
type Alarm struct {
	Fault
	// Key is the same as long as it is the same matter, whatever the language and the day. Alarms of
	// one Family are told together, and are over together.
	Key, Family string
	Urge        Urge
	// Own: no other box knows of it. Everybody: it is not for keepers alone.
	Own, Everybody bool
}

// Urge says when an alarm is worth a message.
type Urge int

// The urges.
const (
	Grave   Urge = iota // when it has lasted a while
	Absent              // a house is away: when that has lasted long
	Sequel              // as Grave, unless its family was told: then it is no news
	Healing             // never; but its family is not over
)

// Houses is the family of all that follows when a house falls silent, until the copies are whole again.
const Houses = "houses"

// Concerns reports whether the alarm is for the person of a login name.
func (a Alarm) Concerns(login string, keeper bool) bool {
	return keeper || a.Everybody || a.isAbout(login)
}

// Sight is what a box has seen at one moment.
type Sight struct{ f Facts }

// Sight returns what the box saw last, if that is not older than fresh; else it looks again.
func (w *Watch) Sight(ctx context.Context, fresh time.Duration) (Sight, error) {
	if f := w.recorded.Load(); f != nil && w.cfg.Now().Sub(f.Now).Abs() < fresh {
		return Sight{*f}, nil
	}
	f, err := w.facts(ctx, min(10*fresh, answersHold))
	return Sight{f}, err
}

// Tell returns the report and its alarms, the gravest first, in a language.
func (s Sight) Tell(in *i18n.Words) (Report, []Alarm) {
	s.f.Words = in
	r, list := alarms(s.f)
	_, shared := alarms(s.f.shared())
	for i, a := range list {
		list[i].Own = !slices.ContainsFunc(shared, func(b Alarm) bool { return b.Key == a.Key })
	}
	return r, list
}

// shared leaves out what only this box can know.
func (f Facts) shared() Facts {
	f.Disk, f.Hardware, f.Wifi, f.CardProblems, f.MendedNotes = Disk{}, Hardware{}, Wifi{}, nil, nil
	f.Out, f.Outcast, f.Parted, f.Returns, f.Tickets = nil, nil, nil, nil, nil
	return f
}

func alarms(f Facts) (r Report, list []Alarm) {
	s := build(f)
	r = *s.report
	for _, row := range table() {
		for _, found := range row.find(s) {
			if a, ok := s.alarm(row, found); ok {
				a.Lost = BesideLoss(f.Words, r.Faults, a.Lost)
				list = append(list, a)
			}
		}
	}
	return r, list
}

func (s *scene) alarm(r row, found finding) (a Alarm, ok bool) {
	a = Alarm{Fault: r.tell(s.Words, found), Family: Houses, Key: string(r.code)}
	switch r.code {
	case CodeAlone, CodeApart:
	case CodeHouseAway, CodeSilent:
		a.Key, a.Urge = "away "+found.about["house"], Absent
		a.Since = s.awaySince(found.about["house"])
	case CodePetition:
		a.Urge = Sequel
	case CodeOneHouse:
		a.Urge = Sequel
		return a, s.report.Safe == No
	case CodeFresh, CodeGrowing, CodeWaiting, CodeUnheard:
		a.Urge = Healing
		return a, s.report.Safe != Yes
	default:
		a.Family, a.Key = string(r.code), fmt.Sprint(r.code, " ", found.about["house"], " ", found.about["box"], " ", a.Spaces)
		a.Everybody = s.report.tells(a.Fault, false)
		return a, r.weight > Note || r.code == CodeDiskErrors
	}
	return a, true
}

// awaySince is tally.awaySince for the house of a name.
func (s *scene) awaySince(house string) (since time.Time) {
	for _, h := range s.report.Houses {
		if h.Name == house {
			since = s.tally.awaySince(h)
		}
	}
	return since
}
