package filesui

import (
	"bytes"
	"errors"

	"redhen/appliance/feature/files/textfile"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// textSave saves an edited text, and merges it with what others have saved since it was opened.
//
// A merge takes two writes: the text as it was typed, and then the merged text. The version history
// then has the text of each author. If the second write fails, saving again completes the merge.
type textSave struct {
	pathRequest
	base     catalog.WriteID // the version from which the text was derived
	baseText string          // the text of base, or "" if it is unknown
	edited   encodedText

	isMerged bool // edited includes somebody else's changes
	result   space.WriteResult
}

// encodedText is a text together with the bytes that store it.
type encodedText struct {
	text string
	data []byte
}

// run saves the text in the file with the given ID, or else as a conflict copy.
func (s *textSave) run(id string) error {
	var last space.Info
	err := s.changeFile(id, func(current space.Info) error {
		last = current
		return s.saveOnto(current)
	})
	if errors.Is(err, space.ErrPrecondition) {
		return s.keepBoth(last)
	}
	return err
}

func (s *textSave) saveOnto(current space.Info) (err error) {
	if current.VersionID == s.base {
		s.result, err = s.replaceVersion(current, s.edited.data)
		return err
	}
	theirs, ok := s.readVersion(current.Path, current.VersionID)
	if !ok && s.wasReplaced(current) {
		return space.ErrPrecondition
	}
	if !ok {
		return s.keepBoth(current)
	}
	if bytes.Equal(theirs, s.edited.data) {
		return s.completeRepeatedSave(current)
	}
	merged, ok := s.mergeWith(theirs)
	if !ok {
		return s.keepBoth(current)
	}
	// If one text already has all changes of the other, the history needs no further version.
	isNewText := !bytes.Equal(merged.data, theirs) && !bytes.Equal(merged.data, s.edited.data)
	if isNewText && !s.isMerged {
		return s.saveTypedAndMerged(current, merged)
	}
	s.result, err = s.replaceVersion(current, merged.data)
	if err == nil && !bytes.Equal(merged.data, s.edited.data) {
		s.isMerged = true
	}
	return err
}

// wasReplaced reports whether a newer version has just arrived, which hides the previous one from a member.
func (s *textSave) wasReplaced(version space.Info) bool {
	newest, err := s.fs.Stat(s.R.Context(), version.Path)
	return err == nil && newest.VersionID != version.VersionID
}

// mergeWith returns the merge of the edited text and another version, in the format of that version.
func (s *textSave) mergeWith(theirData []byte) (merged encodedText, ok bool) {
	theirs, err := textfile.Decode(theirData)
	if err != nil {
		return merged, false
	}
	merged.text, ok = textfile.Merge(s.baseText, theirs.Text, s.edited.text)
	if !ok {
		return merged, false
	}
	merged.data, err = s.encodeText(theirs, merged.text)
	return merged, err == nil
}

func (s *textSave) saveTypedAndMerged(current space.Info, merged encodedText) (err error) {
	if err := s.fs.CheckFreeSpace(s.R.Context(), int64(len(s.edited.data)+len(merged.data))); err != nil {
		return err
	}
	s.result, err = s.replaceVersion(current, s.edited.data)
	if err != nil || s.result.IsConflictCopy {
		return err
	}
	return s.saveMerged(s.result.Info, merged)
}

// saveMerged replaces the version that has the typed text. If yet another write comes first, the next
// attempt treats merged as an edit of that version.
func (s *textSave) saveMerged(typed space.Info, merged encodedText) (err error) {
	s.base = typed.VersionID
	s.baseText = s.edited.text
	s.edited = merged
	s.isMerged = true
	s.result, err = s.replaceVersion(typed, merged.data)
	return err
}

// completeRepeatedSave handles a file that already has the edited text. If the user has saved that
// over another version than the base, the merge with that version is still missing.
func (s *textSave) completeRepeatedSave(current space.Info) error {
	versions, err := s.fs.Versions(s.R.Context(), current.Path)
	if err != nil {
		return err
	}
	hasReplacedAnother := len(versions) > 1 && versions[1].VersionID != s.base
	if hasReplacedAnother && current.Author == s.UserSession.Account {
		theirs, isReadable := s.readVersion(current.Path, versions[1].VersionID)
		if merged, ok := s.mergeWith(theirs); isReadable && ok {
			return s.saveMerged(current, merged)
		}
	}
	s.result, err = s.replaceVersion(current, s.edited.data)
	return err
}

// keepBoth stores the text as a conflict copy, or as a new file if the opened one is gone.
func (s *textSave) keepBoth(current space.Info) (err error) {
	options := space.PutOptions{BaseVersion: s.base, Size: int64(len(s.edited.data)), AcceptsRepeat: true}
	s.result, err = s.fs.Put(s.R.Context(), current.Path, bytes.NewReader(s.edited.data), options)
	return err
}
