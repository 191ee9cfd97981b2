package program

import (
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/feature/services/compose"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/i18n"
)

// groupTitles has the key of each group's title.
var groupTitles = map[compose.NoteGroup]string{
	compose.GroupAccess:   "compose.group.access",
	compose.GroupLeftOut:  "compose.group.left-out",
	compose.GroupUpdate:   "compose.group.update",
	compose.GroupValues:   "compose.group.values",
	compose.GroupNoEffect: "compose.group.no-effect",
}

// groupNotes sorts notes by their subject. It leaves out the groups that have none.
func groupNotes(tr *i18n.Translator, notes []compose.Finding) (groups []service.ComposeNoteGroup) {
	for _, group := range compose.NoteGroups() {
		own := slices.DeleteFunc(slices.Clone(notes), func(f compose.Finding) bool { return f.Group() != group })
		if len(own) == 0 {
			continue
		}
		groups = append(groups, service.ComposeNoteGroup{
			Subject:  string(group),
			Title:    tr.Translate(groupTitles[group]),
			Messages: joinRepeatedNotes(tr, own),
		})
	}
	return groups
}

// joinRepeatedNotes returns one message for all notes that say the same about several lines of a file.
func joinRepeatedNotes(tr *i18n.Translator, notes []compose.Finding) (messages []string) {
	type note struct{ file, message string }
	var distinct []note
	lines := map[note][]int{}
	for _, f := range notes {
		n := note{f.File, tr.Translate(f.Key, f.Args...)}
		if lines[n] == nil {
			distinct = append(distinct, n)
		}
		lines[n] = append(lines[n], f.Line)
	}
	for _, n := range distinct {
		if len(lines[n]) == 1 {
			messages = append(messages, describeAt(tr, compose.Position{File: n.file, Line: lines[n][0]}, n.message).Message)
			continue
		}
		var numbers []string
		for _, line := range lines[n] {
			numbers = append(numbers, strconv.Itoa(line))
		}
		list := strings.Join(numbers, ", ")
		messages = append(messages, tr.Translate("compose.at-lines", "file", compose.Shorten(n.file), "lines", list, "message", n.message))
	}
	return messages
}
