package circlestate

import (
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// The file list of a space says which photos are hidden and which folders are left out of Photos. A sync
// app that uploads lost files again does not know that, so a loss pauses the space's library share.

// ResumableLibraryMinFormatLevel is the format level from which a paused library share keeps the owner's
// choice of folders, and from which the loss of a space's majority pauses it.
const ResumableLibraryMinFormatLevel = 6

// paused returns the paused form of f, which may be nil, for a circle at the given format level.
func (f *LibraryFolders) paused(level uint64) *LibraryFolders {
	switch {
	case level < ResumableLibraryMinFormatLevel:
		return &LibraryFolders{IsPaused: true}
	case f == nil:
		return &LibraryFolders{IsPaused: true, BeforePause: &LibraryFolders{IsAll: true}}
	case f.IsPaused:
		return f
	}
	return &LibraryFolders{IsPaused: true, BeforePause: f}
}

// Resumed returns the choice to propose to the owner: f, or what a pause has withdrawn. That is no
// folder if the pause has not kept the choice. f may be nil.
func (f *LibraryFolders) Resumed() *LibraryFolders {
	switch {
	case f == nil || !f.IsPaused:
		return f
	case f.BeforePause == nil:
		return &LibraryFolders{}
	}
	return f.BeforePause
}

// intersectPaused is intersect for two limited choices, of which at least one is paused.
func (f *LibraryFolders) intersectPaused(o *LibraryFolders) *LibraryFolders {
	if f.BeforePause == nil && o.BeforePause == nil {
		return &LibraryFolders{IsPaused: true}
	}
	return &LibraryFolders{IsPaused: true, BeforePause: f.Resumed().intersect(o.Resumed())}
}

func (m ShareMember) isResumable() bool { return m.Folders != nil && m.Folders.BeforePause != nil }

func (s MergeBundleSpace) hasResumableLibrary() bool {
	return slices.ContainsFunc(s.Shares, func(s Share) bool { return slices.ContainsFunc(s.Members, ShareMember.isResumable) })
}

// pauseLibrary pauses the library share of a space that has lost all or a part of its file list.
func (t *txn) pauseLibrary(space ident.ShardID) {
	if t.FormatLevel() < LibraryFoldersMinFormatLevel {
		return
	}
	sp, exists := t.Space(space)
	library := t.storedShare(space, [16]byte{})
	if !exists || len(library.Members) == 0 {
		return
	}
	for i, m := range library.Members {
		library.Members[i].Folders = m.Folders.paused(t.FormatLevel())
	}
	t.putShare(sp, library)
}

// pauseLibraryAfterLostVoters pauses the library share of a space that begins an era because some of its
// voters were lost or stolen. The new era tells every sync app to upload what the space lacks, which may
// be the last writes of those voters.
func (t *txn) pauseLibraryAfterLostVoters(sp Space, oldVoters []ident.BoxID) {
	isLost := func(id ident.BoxID) bool {
		box, _ := t.roster.Box(id)
		return box.Status == roster.StatusLost || box.Status == roster.StatusStolen
	}
	if t.FormatLevel() < ResumableLibraryMinFormatLevel || !slices.ContainsFunc(oldVoters, isLost) {
		return
	}
	owner, _ := t.Account(sp.OwnerID)
	if mayHaveSyncApp := slices.ContainsFunc(owner.AppPasswords, AppPassword.IsPassword); mayHaveSyncApp {
		t.pauseLibrary(sp.ID)
	}
}

// PauseLibraryCommands returns the commands that pause all library shares. They are for a circle that
// has gone back to an earlier state, which lacks what its users have hidden or left out of Photos since.
// There are none below [LibraryFoldersMinFormatLevel].
func (v View) PauseLibraryCommands() (commands []Command) {
	if v.FormatLevel() < LibraryFoldersMinFormatLevel {
		return nil
	}
	for _, library := range v.Libraries() {
		member := library.Member
		if member.Folders != nil && member.Folders.IsPaused {
			continue
		}
		member.Folders = member.Folders.paused(v.FormatLevel())
		commands = append(commands, Command{SetShareMembers: &SetShareMembers{Space: library.Space, Members: []ShareMember{member}}})
	}
	return commands
}
