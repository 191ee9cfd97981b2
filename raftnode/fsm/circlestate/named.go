package circlestate

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"redhen/provision/ident"
)

// Named is a row of the diary that says what became of files. It is for their owner's eyes alone.
type Named struct {
	Fate  Fate
	Whose ident.AccountID
	Names []string // of a file in a removed folder: "folder/file"
	More  int      // for whose names the row had no place
}

// Fate is what became of files. Its values are stored and never change.
type Fate string

// The fates.
const (
	RoomMade   Fate = "room-made"   // removed files went before their time, because a disk was full
	KeptBeside Fate = "kept-beside" // what a box apart said yes to stands beside a rival, under these names
	NotDone    Fate = "not-done"    // what a box apart said yes to was refused later
	NotSent    Fate = "not-sent"    // a disk lost the changes before another house had them
	// EditConflict: two edits changed the same field of the events or contacts of these titles.
	EditConflict Fate = "edit-conflict"
)

const (
	nameFields = 14
	nameGap    = "//" // between the names in a field
)

func nameField(i int) string { return "names-" + strconv.Itoa(i) }

// Entry returns the row as it is stored.
func (r Named) Entry() *Entry {
	about := map[string]string{"account": string(r.Whose)}
	field := 0
	for _, name := range r.Names {
		if len(name) > maxText {
			name = path.Base(name)
		}
		if has := about[nameField(field)]; has != "" && len(has+nameGap+name) > maxText {
			field++
		}
		if field >= nameFields || checkText(name) != nil {
			r.More++
			continue
		}
		about[nameField(field)] = strings.TrimPrefix(about[nameField(field)]+nameGap+name, nameGap)
	}
	about["more"] = strconv.Itoa(r.More)
	return &Entry{What: string(r.Fate), About: about}
}

// Named reads such a row; false for any other.
func (e Entry) Named() (r Named, ok bool) {
	if r.Fate = Fate(e.What); !slices.Contains([]Fate{RoomMade, KeptBeside, NotDone, NotSent, EditConflict}, r.Fate) {
		return r, false
	}
	r.Whose = ident.AccountID(e.About["account"])
	r.More, _ = strconv.Atoi(e.About["more"]) // a text that is no number counts as none
	for i := range nameFields {
		if names := e.About[nameField(i)]; names != "" {
			r.Names = append(r.Names, strings.Split(names, nameGap)...)
		}
	}
	return r, true
}
