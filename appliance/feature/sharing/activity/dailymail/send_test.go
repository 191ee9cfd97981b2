package dailymail

import (
	"testing"
	"time"
)

func TestDueDay_OnceEachEvening(t *testing.T) {
	evening := time.Date(2030, 6, 1, 18, 0, 0, 0, time.UTC)
	today, _ := dueDay(evening, 0, 0)
	for name, c := range map[string]struct {
		now       time.Time
		utcOffset int
		lastDay   int64
		want      bool
	}{
		"evening":                       {evening, 0, today - 1, true},
		"afternoon":                     {evening.Add(-time.Second), 0, today - 1, false},
		"already sent":                  {evening.Add(5 * time.Hour), 0, today, false},
		"after midnight":                {evening.Add(7 * time.Hour), 0, today - 1, false},
		"evening further east":          {evening.Add(-2 * time.Hour), 2 * 3600, today - 1, true},
		"afternoon further west":        {evening, -5 * 3600, today - 1, false},
		"last sender was a day ahead":   {evening, 0, today + 1, false},
		"last sender was a year ahead":  {evening, 0, today + 365, true},
		"this box's clock is never set": {time.Unix(19*3600, 0), 0, today, false},
	} {
		if _, got := dueDay(c.now, c.utcOffset, c.lastDay); got != c.want {
			t.Errorf("%s: due is %v", name, got)
		}
	}
}
