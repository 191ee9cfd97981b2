package directory

import (
	"path"
	"strconv"
	"strings"

	"redhen/provision/ident"
)

// RoomMade is a row of the diary: removed files went before their time, because a disk was full.
// It is for their owner's eyes alone.
type RoomMade struct {
	Whose ident.AccountID
	Names []string // of a file in a removed folder: "folder/file"
	More  int      // for whose names the row had no place
}

const (
	whatRoomMade = "room-made"
	nameFields   = 14
	nameGap      = "//" // between the names in a field
)

func nameField(i int) string { return "names-" + strconv.Itoa(i) }

// Entry returns the row as it is stored.
func (r RoomMade) Entry() *Entry {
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
	return &Entry{What: whatRoomMade, About: about}
}

// RoomMade reads such a row; false for any other.
func (e Entry) RoomMade() (r RoomMade, ok bool) {
	if e.What != whatRoomMade {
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
