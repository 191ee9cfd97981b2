package contentline

import (
	"slices"
	"strings"
	"testing"
)

// parseCompact parses space-separated lines as a card, or as a calendar if they begin with an
// event.
func parseCompact(lines string) *Component {
	name := map[bool]string{true: "VCALENDAR", false: "VCARD"}[strings.HasPrefix(lines, "BEGIN:VEVENT")]
	parts, _ := Parse([]byte("BEGIN:"+name+"\n"+strings.ReplaceAll(lines, " ", "\n")+"\nEND:"+name+"\n"), 1000)
	if len(parts) == 0 {
		return nil
	}
	return parts[0]
}

func TestMerge(t *testing.T) {
	event := func(lines string) string { return "BEGIN:VEVENT " + lines + " END:VEVENT" }
	for name, tc := range map[string]struct {
		base, preferred, other, want string
		conflict                     bool
	}{
		"different fields":      {"FN:A NOTE:x", "FN:B NOTE:x", "FN:A NOTE:y", "FN:B NOTE:y", false},
		"the same change":       {"NOTE:x", "NOTE:y", "NOTE:y", "NOTE:y", false},
		"the same field":        {"NOTE:x", "NOTE:y", "NOTE:z", "NOTE:y", true},
		"a removal":             {"FN:A NOTE:x", "FN:B NOTE:x", "FN:A", "FN:B", false},
		"a change of a removed": {"FN:A NOTE:x", "FN:A", "FN:A NOTE:y", "FN:A NOTE:y", false},
		"both add a number":     {"TEL:1", "TEL:1 TEL:2", "TEL:1 TEL:3", "TEL:1 TEL:2 TEL:3", false},
		"labels keep their numbers": {"FN:A", "FN:A item1.TEL:2 item1.X-ABLABEL:Boat", "FN:A item1.TEL:3 item1.X-ABLABEL:Hut",
			"FN:A item1.TEL:2 item1.X-ABLABEL:Boat item2.TEL:3 item2.X-ABLABEL:Hut", false},
		"requoted parameters": {"NOTE;A=1;B=2:x", `NOTE;B="2";A=1:x`, "NOTE;A=1;B=2:y", "NOTE;A=1;B=2:y", false},
		"bookkeeping":         {"REV:1 SEQUENCE:1", "REV:2 SEQUENCE:2", "REV:3 SEQUENCE:5", "REV:2 SEQUENCE:5", false},
		"start and end are one field": {event("DTSTART:1 DTEND:4"), event("DTSTART:3 DTEND:4"), event("DTSTART:1 DTEND:2"),
			event("DTSTART:3 DTEND:4"), true},
		"both cancel a date": {event("EXDATE:1"), event("EXDATE:1,2"), event("EXDATE:1,3"), event("EXDATE:1 EXDATE:2 EXDATE:3"), false},
		"an exception and a title": {event("SUMMARY:a"), event("SUMMARY:b"), event("SUMMARY:a") + " " + event("RECURRENCE-ID:7 SUMMARY:c"),
			event("SUMMARY:b") + " " + event("RECURRENCE-ID:7 SUMMARY:c"), false},
	} {
		got, conflict := Merge(parseCompact(tc.base), parseCompact(tc.preferred), parseCompact(tc.other))
		if want := parseCompact(tc.want); string(got.Bytes()) != string(want.Bytes()) || conflict != tc.conflict {
			t.Errorf("%s: conflict %t\n%s\nwant %t\n%s", name, conflict, got.Bytes(), tc.conflict, want.Bytes())
		}
	}
}

// FuzzMerge checks that a note, location or phone number that an edit added never disappears unless
// a conflict is reported.
func FuzzMerge(f *testing.F) {
	f.Add("FN:A NOTE:x", "FN:B NOTE:x TEL:1", "FN:A NOTE:y TEL:2")
	f.Add("a.TEL:1 a.X:2", "BEGIN:VEVENT EXDATE:1,2 END:VEVENT", "LOCATION:z BEGIN:VALARM")
	f.Fuzz(func(t *testing.T, a, b, c string) {
		base, mine, theirs := parseCompact(a), parseCompact(b), parseCompact(c)
		if base == nil || mine == nil || theirs == nil {
			return
		}
		merged, conflict := Merge(base, mine, theirs)
		has := func(p *Component, l Property) bool {
			return slices.ContainsFunc(p.Props, func(o Property) bool { return o.Name == l.Name && o.Value == l.Value })
		}
		for _, l := range slices.Concat(mine.Props, theirs.Props) {
			if slices.Contains([]string{"NOTE", "LOCATION", "TEL"}, l.Name) && !conflict && !has(base, l) && !has(merged, l) {
				t.Errorf("%s:%s is lost in\n%s", l.Name, l.Value, merged.Bytes())
			}
		}
	})
}
