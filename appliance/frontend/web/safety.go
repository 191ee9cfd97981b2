package web

import (
	"html/template"
	"slices"

	"redhen/appliance/frontend/web/diagram"
	"redhen/appliance/health/status"
)

// safety is the part of the circle's page that answers "is everything safe?".
type safety struct {
	status.Report
	Calm    status.Calm // about the files of whoever looks
	Drawing template.HTML
	Broken  bool // some house is not reached directly
	Deeds   []deed
	Told    []status.Fault
	Days    []diaryDay
}

// diaryDay are the lines of one day.
type diaryDay struct {
	Day   string
	Lines []status.Line
}

const diaryLines = 30

// report is how the circle is, false when it could not be asked.
func (q *request) report() (status.Report, bool) {
	r, err := q.cfg.Status.Report(q.R.Context())
	if err != nil {
		q.cfg.Logger.Warn("report", "err", err)
	}
	return r, err == nil
}

// safety is nil when the circle could not be asked.
func (q *request) safety() *safety {
	r, ok := q.report()
	if !ok {
		return nil
	}
	s := &safety{Report: r, Calm: r.Mine(q.Words, q.Who.Name, q.IsKeeper()), Drawing: diagram.Circle(r, q.Words), Days: q.diary(r)}
	s.Deeds, s.Told = q.matters(r)
	said := map[string]bool{}                                                                 // albums that are kept alike have one line
	s.Spaces = slices.DeleteFunc(slices.Clone(s.Spaces), func(sp status.Space) (again bool) { // the report is everybody's
		again, said[sp.Words] = said[sp.Words], true
		return again
	})
	slices.SortStableFunc(s.Spaces, func(a, b status.Space) int { return q.rank(a) - q.rank(b) })
	s.Broken = slices.ContainsFunc(r.Houses, func(h status.House) bool {
		return h.Reached.How == status.Through || h.Reached.How == status.Away
	})
	return s
}

// rank puts one's own files first and the circle's records last.
func (q *request) rank(s status.Space) int {
	switch s.Name {
	case q.Who.Name:
		return 0
	case "":
		return 2
	}
	return 1
}

func (q *request) diary(r status.Report) (days []diaryDay) {
	lines, err := q.cfg.Status.DiaryFor(q.Who.Account, q.Words, diaryLines)
	if err != nil {
		q.cfg.Logger.Warn("diary", "err", err)
	}
	for _, l := range lines {
		if n := len(days); n == 0 || days[n-1].Day != l.Day {
			days = append(days, diaryDay{Day: l.Day})
		}
		l.Lost = status.BesideLoss(q.Words, r.Faults, l.Lost)
		last := &days[len(days)-1]
		last.Lines = append(last.Lines, l)
	}
	return days
}

// reach says in words what the drawing shows of a box.
func (q *request) reach(line *boxLine, r status.Report) {
	for _, house := range r.Houses {
		i := slices.IndexFunc(house.Boxes, func(b status.Box) bool { return b.ID == line.ID })
		if i < 0 {
			continue
		}
		b := house.Boxes[i]
		line.Reached, line.Away = b.Reached.Words, b.Reached.How == status.Away
		if i == 0 && (house.Way.Do != "" || house.Reached.How == status.Through) {
			line.Why, line.Do = house.Way.Why, house.Way.Do
		}
		if b.Measured() {
			line.Room = q.Words.Bytes(b.Used)
		} else if !b.Known && !b.LastSeen.IsZero() {
			line.Seen = q.When(b.LastSeen)
		}
	}
}
