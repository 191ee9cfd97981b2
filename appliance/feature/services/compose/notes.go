package compose

import "strings"

// NoteGroup says what a note is about. Its values appear in the API.
type NoteGroup string

// The groups of notes.
const (
	GroupAccess   NoteGroup = "access"    // who can reach what
	GroupLeftOut  NoteGroup = "left-out"  // data, files and containers that are not brought along
	GroupUpdate   NoteGroup = "update"    // what an update keeps or removes
	GroupValues   NoteGroup = "values"    // settings that the user should check
	GroupNoEffect NoteGroup = "no-effect" // keys that only concern Docker
)

// NoteGroups returns all groups, the most important first.
func NoteGroups() []NoteGroup {
	return []NoteGroup{GroupAccess, GroupLeftOut, GroupUpdate, GroupValues, GroupNoEffect}
}

// Group returns the group of a note.
func (f Finding) Group() NoteGroup {
	switch strings.TrimPrefix(f.Key, "compose.note.") {
	case "middleware", "router-rule", "label-file", "other-route", "port", "port-kept", "port-changed", "internal":
		return GroupAccess
	case "override", "volume", "external-volume", "unnamed-volume", "outside", "not-uploaded", "read-only-kept",
		"optional-file", "profile", "scaled-down", "build", "unused-image":
		return GroupLeftOut
	case "variable-kept", "file-kept", "data-kept", "data-replaced", "secret-changes", "secret-kept", "secret-removed",
		"folder-kept", "folder-removed":
		return GroupUpdate
	case "no-effect", "limits", "networks", "retries", "web-restarts", "restarts":
		return GroupNoEffect
	}
	return GroupValues
}
