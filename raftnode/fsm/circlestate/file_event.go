package circlestate

import (
	"path"
	"slices"
	"strconv"
	"strings"

	"redhen/provision/ident"
)

// FileEvent is a row of the diary that says what became of files. It is for their owner's eyes alone.
type FileEvent struct {
	Kind         FileEventKind
	Owner        ident.AccountID
	Names        []string // of a file in a removed folder: "folder/file"
	OmittedCount int      // for whose names the row had no place
}

// FileEventKind is what became of files. Its values are stored and never change.
type FileEventKind string

// The fates.
const (
	TrashPurgedEarly      FileEventKind = "room-made"   // removed files went before their time, because a disk was full
	ConflictCopyCreated   FileEventKind = "kept-beside" // what a box apart said yes to stands beside a rival, under these names
	AckedWriteRejected    FileEventKind = "not-done"    // what a box apart said yes to was refused later
	UnreplicatedWriteLost FileEventKind = "not-sent"    // a disk lost the changes before another house had them
	// EditConflict: two edits changed the same field of the events or contacts of these titles.
	EditConflict FileEventKind = "edit-conflict"
)

const (
	maxNameAttrs  = 14
	nameSeparator = "//" // between the names in a field
)

func nameAttrKey(i int) string { return "names-" + strconv.Itoa(i) }

// ToEvent returns the row as it is stored.
func (r FileEvent) ToEvent() *Event {
	attrs := map[string]string{"account": string(r.Owner)}
	field := 0
	for _, name := range r.Names {
		if len(name) > maxTextLen {
			name = path.Base(name)
		}
		if has := attrs[nameAttrKey(field)]; has != "" && len(has+nameSeparator+name) > maxTextLen {
			field++
		}
		if field >= maxNameAttrs || checkText(name) != nil {
			r.OmittedCount++
			continue
		}
		attrs[nameAttrKey(field)] = strings.TrimPrefix(attrs[nameAttrKey(field)]+nameSeparator+name, nameSeparator)
	}
	attrs["more"] = strconv.Itoa(r.OmittedCount)
	return &Event{Type: string(r.Kind), Attrs: attrs}
}

// AsFileEvent reads such a row; false for any other.
func (e Event) AsFileEvent() (r FileEvent, ok bool) {
	if r.Kind = FileEventKind(e.Type); !slices.Contains([]FileEventKind{TrashPurgedEarly, ConflictCopyCreated, AckedWriteRejected, UnreplicatedWriteLost, EditConflict}, r.Kind) {
		return r, false
	}
	r.Owner = ident.AccountID(e.Attrs["account"])
	r.OmittedCount, _ = strconv.Atoi(e.Attrs["more"]) // a text that is no number counts as none
	for i := range maxNameAttrs {
		if names := e.Attrs[nameAttrKey(i)]; names != "" {
			r.Names = append(r.Names, strings.Split(names, nameSeparator)...)
		}
	}
	return r, true
}
