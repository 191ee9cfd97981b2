package ical

import "testing"

func TestEditor_ShowsHTMLNotesAsTextAndPreservesThem(t *testing.T) {
	for description, want := range map[string]string{
		`<html-blob><b>Tea</b>&nbsp;&amp; cake<br>at four</html-blob>\nAnn <ann@example.com>`:     "Tea & cake\nat four\nAnn <ann@example.com>",
		`Bring<ul><li><p>cups</p></li><li>plates</li></ul>`:                                       "Bring\n• cups\n• plates",
		`<a href="https://a.example/">Map</a> <a href="https://b.example/">https://b.example</a>`: "Map (https://a.example/) https://b.example",
		`<style>p {}</style><p>one</p>a<b`:                                                        "one\na<b",
		`if a<b and c>d &amp; <https://a.example>`:                                                "if a<b and c>d &amp; <https://a.example>",
	} {
		calendar := parseCompactCalendar("DTSTART:20260302")
		calendar.Children[0].SetProperty("DESCRIPTION", description)
		e := mustEdit(t, calendar, "")
		f := e.EventFields()
		if f.Notes != want || e.occurrence.Notes != want {
			t.Errorf("got %q and %q, want %q", f.Notes, e.occurrence.Notes, want)
		}
		f.Title = "New"
		if err := e.Update(f, AllOccurrences); err != nil || calendar.Children[0].FirstProperty("DESCRIPTION").Value != description {
			t.Errorf("after changing the title: %v\n%s", err, calendar.Bytes())
		}
	}
}
