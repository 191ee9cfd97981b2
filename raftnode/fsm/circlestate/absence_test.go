package circlestate

import "testing"

func TestAbsence_Transitions(t *testing.T) {
	present, silent := Absence{}, Absence{State: BoxSilent}
	for _, tt := range []struct {
		name      string
		got, want Absence
	}{
		{"a short outage is not recorded", present.AfterOutage(0, false), present},
		{"71 hours", Absence{BoxOffline, 70}.AfterOutage(1, false), Absence{BoxOffline, 71}},
		{"72 hours", Absence{BoxOffline, 71}.AfterOutage(1, false), silent},
		{"silence is not counted further", silent.AfterOutage(1, false), silent},
		{"a report counts at once", present.AfterOutage(0, true), silent},
		{"but not against a box in contact", present.AfterContact(5, true), present},
		{"any contact ends the count", Absence{BoxOffline, 71}.AfterContact(0, false), present},
		{"a silent box returns", silent.AfterContact(0, false), Absence{State: BoxReturned}},
		{"23 hours back", Absence{BoxReturned, 22}.AfterContact(1, false), Absence{BoxReturned, 23}},
		{"24 hours back", Absence{BoxReturned, 23}.AfterContact(1, false), present},
		{"a disproved report stays disproved", Absence{BoxReturned, 24}.AfterContact(1, true), Absence{BoxReturned, 24}},
		{"a returned box restarts", Absence{BoxReturned, 3}.AfterOutage(0, true), Absence{BoxReturned, 3}},
		{"a returned box is away for an hour", Absence{BoxReturned, 3}.AfterOutage(1, false), silent},
	} {
		if tt.got != tt.want {
			t.Errorf("%s: got %+v, want %+v", tt.name, tt.got, tt.want)
		}
	}
}
