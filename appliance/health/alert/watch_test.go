package alert

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/health/status"
)

// span is an alarm that is there from one minute to another.
type span struct {
	key      string
	from, to int
}

const day = 24 * 60

func (s span) alarm(start time.Time) status.Alarm {
	a := status.Alarm{Key: s.key, Family: status.Houses}
	a.Since = start.Add(time.Duration(s.from) * time.Minute)
	switch word, _, _ := strings.Cut(s.key, " "); word {
	case "away":
		a.Urge = status.Absent
	case "one-house":
		a.Urge = status.Sequel
	case "growing":
		a.Urge = status.Healing
	case "full":
		a.Family = word
	}
	return a
}

// messages returns those of five days, each with its minute. The box starts again at a minute, unless that is 0.
func messages(spans []span, restart int) (list []string) {
	start := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	w, t := watch{waits: waitsOf(time.Hour)}, told{}
	for minute := range 5 * day {
		if minute == restart {
			w = watch{waits: w.waits}
		}
		var alarms []status.Alarm
		for _, s := range spans {
			if s.from <= minute && minute < s.to {
				alarms = append(alarms, s.alarm(start))
			}
		}
		now := start.Add(time.Duration(minute) * time.Minute)
		w.see(alarms, now)
		var n news
		n, t = w.next(t, told{}, alarms, now)
		var said []string
		for _, a := range n.begun {
			said = append(said, a.Key)
		}
		for _, m := range n.over {
			said = append(said, "over: "+m.Key)
		}
		if said != nil {
			list = append(list, fmt.Sprint(minute, " ", strings.Join(said, ", ")))
		}
	}
	return list
}

func TestWhenPeopleAreTold(t *testing.T) {
	for _, c := range []struct {
		name    string
		spans   []span
		restart int
		want    []string
	}{
		{"not an hour", []span{{"full", 0, 60}}, 0, nil},
		{"an hour", []span{{"full", 0, 100}}, 0, []string{"60 full", "114 over: full"}},
		{"what comes and goes is one matter", []span{{"full", 0, 100}, {"full", 110, 200}, {"full", 205, 300}}, 0, []string{"60 full", "314 over: full"}},
		{"away for a night", []span{{"away A", 0, day}}, 0, nil},
		{"away for a day", []span{{"away A", 0, 2000}}, 0, []string{"1440 away A", "2014 over: away A"}},
		{"a restart does not begin the day anew", []span{{"away A", 0, 2000}}, 1000, []string{"1440 away A", "2014 over: away A"}},
		{"nor ends anything", []span{{"away A", 0, 2000}, {"away A", 2005, 3000}}, 2000, []string{"1440 away A", "3014 over: away A"}},
		{"a date alone is not believed", []span{{"away A", -9 * day, 30}}, 0, nil},
		{"one of two burns, and is replaced", []span{{"alone", 0, 2000}, {"away A", 0, 2000}, {"one-house", 2000, 4000}, {"growing", 4000, 5000}}, 0,
			[]string{"60 alone, away A", "5014 over: alone, over: away A"}},
		{"given up at once", []span{{"alone", 0, 30}, {"one-house", 30, 500}}, 0, []string{"90 one-house", "514 over: one-house"}},
		{"a second house goes", []span{{"away A", 0, 3000}, {"away B", 2000, 2200}, {"alone", 2000, 2200}}, 0,
			[]string{"1440 away A", "2060 away B, alone", "3014 over: away A"}},
		{"another's night does not keep the end back", []span{{"away A", 0, 2000}, {"away B", 1900, 2400}}, 0, []string{"1440 away A", "2014 over: away A"}},
		{"two matters", []span{{"away A", 0, 2000}, {"full", 100, 300}}, 0, []string{"160 full", "314 over: full", "1440 away A", "2014 over: away A"}},
		{"copies that grow are no news", []span{{"growing", 0, 3 * day}}, 0, nil},
	} {
		if diff := cmp.Diff(c.want, messages(c.spans, c.restart)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}
