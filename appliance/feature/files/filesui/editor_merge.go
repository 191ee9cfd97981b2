package filesui

import (
	"bytes"
	"errors"
	"slices"

	"redhen/appliance/feature/files/textfile"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// textSave saves an edited text, and merges it with what others have saved since it was opened.
//
// A merge is one conditional write, which moves the other person's version into the history. The text
// as it was typed must never be the current version: it lacks the other person's changes, so a failure
// or a merge at another house would remove them from the file.
type textSave struct {
	pathRequest
	base     catalog.WriteID // the version from which the text was derived
	baseText string          // the text of base, or "" if it is unknown
	edited   encodedText
	attempts earlierAttempts

	isMerged bool // the saved text includes somebody else's changes
	result   space.WriteResult
}

// earlierAttempts holds the texts that an editor has sent before, newest first. Each may have been
// saved although the editor got no confirmation. Unused elements are empty.
type earlierAttempts [5]string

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
		s.result, err = s.replaceVersion(current, theirs)
		return err
	}
	merged, ok := s.mergeWith(current, theirs)
	if !ok {
		return s.keepBoth(current)
	}
	s.result, err = s.replaceVersion(current, merged)
	s.isMerged = err == nil && !bytes.Equal(merged, s.edited.data)
	return err
}

// wasReplaced reports whether a newer version has just arrived, which hides the previous one from a member.
func (s *textSave) wasReplaced(version space.Info) bool {
	newest, err := s.fs.Stat(s.R.Context(), version.Path)
	return err == nil && newest.VersionID != version.VersionID
}

// mergeWith returns the merge of the edited text and the current version, in the format of that version.
func (s *textSave) mergeWith(current space.Info, theirData []byte) (merged []byte, ok bool) {
	theirs, err := textfile.Decode(theirData)
	if err != nil {
		return nil, false
	}
	base := s.baseText
	if attempt := s.findSavedAttempt(theirs.UnixText()); attempt != "" && s.hasSavedSinceBase(current) {
		base = attempt // the user has continued from that text, and may have corrected it
	}
	text, ok := textfile.Merge(base, theirs.Text, s.edited.text)
	if !ok {
		return nil, false
	}
	merged, err = s.encodeText(theirs, text)
	return merged, err == nil
}

// findSavedAttempt returns an earlier attempt whose changes are all in currentText, or "".
func (s *textSave) findSavedAttempt(currentText string) string {
	if slices.Contains(s.attempts[:], currentText) {
		return currentText
	}
	for _, attempt := range s.attempts {
		if attempt == "" {
			continue
		}
		if merged, ok := textfile.Merge(s.baseText, currentText, attempt); ok && merged == currentText {
			return attempt
		}
	}
	return ""
}

// hasSavedSinceBase reports whether the user has written a version after the one that they opened. If
// not, changes that equal those of an earlier attempt are somebody else's.
func (s *textSave) hasSavedSinceBase(current space.Info) bool {
	versions, _ := s.fs.Versions(s.R.Context(), current.Path) // a merge against the base loses nothing
	for _, version := range versions {
		if version.VersionID == s.base {
			break
		}
		if version.Author == s.UserSession.Account {
			return true
		}
	}
	return false
}

// keepBoth stores the text as a conflict copy, or as a new file if the opened one is gone.
func (s *textSave) keepBoth(current space.Info) (err error) {
	options := space.PutOptions{BaseVersion: s.base, Size: int64(len(s.edited.data)), AcceptsRepeat: true}
	s.result, err = s.fs.Put(s.R.Context(), current.Path, bytes.NewReader(s.edited.data), options)
	return err
}
