package alert

import (
	"maps"
	"slices"
	"time"

	"redhen/appliance/health/status"
)

// waits say how long things last before somebody is told.
type waits struct {
	look   time.Duration // between two looks
	grave  time.Duration
	absent time.Duration
	quiet  time.Duration // what comes back within it was never over
}

func waitsOf(hour time.Duration) waits {
	return waits{look: max(hour/60, time.Second), grave: hour, absent: 24 * hour, quiet: hour / 4}
}

// watch is for how long this box has seen each alarm, by its running time: no clock that is set changes it. It is pure.
type watch struct {
	waits
	begun, now time.Time
	spells     map[string]spell // by key
}

// spell is an alarm that is there, or was a short while ago.
type spell struct {
	first, last time.Time
	family      string
	urge        status.Urge
}

// see notes what is there now.
func (w *watch) see(alarms []status.Alarm, now time.Time) {
	if w.spells == nil {
		w.begun, w.spells = now, map[string]spell{}
	}
	w.now = now
	for _, a := range alarms {
		s, ok := w.spells[a.Key]
		if !ok {
			s = spell{first: now, family: a.Family, urge: a.Urge}
		}
		s.last = now
		w.spells[a.Key] = s
	}
	maps.DeleteFunc(w.spells, func(_ string, s spell) bool { return now.Sub(s.last) >= w.quiet })
}

// ripe reports whether an alarm has lasted long enough. A box that was started meanwhile believes the date since which a
// house is away, when it has missed the house for a while itself.
func (w *watch) ripe(a status.Alarm, date time.Time) bool {
	s, ok := w.spells[a.Key]
	switch lasted := w.now.Sub(s.first); {
	case !ok || a.Urge == status.Healing:
		return false
	case a.Urge == status.Absent:
		return lasted >= w.absent || lasted >= w.grave && !a.Since.IsZero() && date.Sub(a.Since) >= w.absent
	default:
		return lasted >= w.grave
	}
}

// over reports whether nothing is left of a family that was told. Another house that is away for a night does not keep it.
func (w *watch) over(family string, t told) bool {
	for key, s := range w.spells {
		if s.family == family && (s.urge != status.Absent || t.has(key)) {
			return false
		}
	}
	return w.now.Sub(w.begun) >= w.quiet
}

// news is what one message says.
type news struct {
	begun []status.Alarm
	over  []matter
}

// next returns what a person must hear who was told t, and what they have been told then. alarms are those that concern them.
// Of what they heard from elsewhere nothing is said again, and its end is not said here.
func (w *watch) next(t, elsewhere told, alarms []status.Alarm, date time.Time) (n news, then told) {
	heard := t.with(elsewhere.Matters)
	calls := map[string]bool{}
	for _, a := range alarms {
		if w.ripe(a, date) && !heard.has(a.Key) && (a.Urge != status.Sequel || !heard.knows(a.Family)) {
			calls[a.Family] = true
		}
	}
	then = told{Over: t.Over}
	for _, m := range t.Matters {
		switch {
		case w.over(m.Family, t):
			m.Ended = date.UnixMilli()
			n.over = append(n.over, m)
		case !w.outlived(m, t):
			then.Matters = append(then.Matters, m)
		}
	}
	for _, a := range alarms {
		if calls[a.Family] && a.Urge != status.Healing && !heard.has(a.Key) {
			n.begun = append(n.begun, a)
			then = then.with([]matter{{Key: a.Key, Family: a.Family, What: a.What, Told: date.UnixMilli(), Own: a.Own}})
		}
	}
	if len(n.over) > 0 {
		then.Over = &n.over[0]
	}
	return n, then
}

// outlived reports whether a matter has ended while another of its family goes on: when it comes back, it is news again.
func (w *watch) outlived(m matter, t told) bool {
	lasts := func(m matter) bool { _, ok := w.spells[m.Key]; return ok }
	return !lasts(m) && w.now.Sub(w.begun) >= w.quiet &&
		slices.ContainsFunc(t.Matters, func(o matter) bool { return o.Family == m.Family && lasts(o) })
}
