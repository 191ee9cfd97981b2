package sitesui

import (
	"redhen/appliance/files/budget"

	"bytes"
	"errors"
	"io"
	"path"
	"strings"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/provision/text/charset"
)

const (
	// maxTextBytes is the maximum size of a file that can be edited, in bytes.
	maxTextBytes = 1_000_000
	// maxSubmittedTextBytes is the maximum size of a text that is redisplayed in the editor after
	// it was rejected for being too long to save.
	maxSubmittedTextBytes = 4 * maxTextBytes
)

// errNotEditable means that a file is not text or is too large to edit.
var errNotEditable = errors.New("file is not text, or is too long to edit")

// textFile is the current content of one of a website's files, as it is shown in the text editor.
type textFile struct {
	content string
	etag    string // empty if the file does not exist
	// isPublished is true if the file was read from the published site because there is no draft
	// yet.
	isPublished bool
	// hasBOM and hasCRLF report that the stored file starts with the byte order mark of UTF-8, and
	// that its lines end with "\r\n". content has neither.
	hasBOM, hasCRLF bool
}

const utf8BOM = "\ufeff"

// encode returns text with the byte order mark and line endings of the stored file, unless they
// would make it too large to be edited again.
func (t textFile) encode(text string) string {
	encoded := text
	if t.hasCRLF {
		encoded = strings.ReplaceAll(encoded, "\n", "\r\n")
	}
	if t.hasBOM {
		encoded = utf8BOM + encoded
	}
	if len(encoded) > maxTextBytes {
		return text
	}
	return encoded
}

// contentFingerprint returns a hash of the content, or "" if the file does not exist. The hash
// detects edits by other users. The ETag cannot do that, because an unchanged file gets a new ETag
// when the published site is copied to start a draft.
func (t textFile) contentFingerprint() string {
	if t.etag == "" {
		return ""
	}
	return fingerprint(t.content)
}

// normalizeText converts line endings to "\n" and replaces invalid UTF-8. A text that makes a round
// trip through a browser without being edited is then unchanged.
func normalizeText(raw string) string {
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.ToValidUTF8(raw, "\ufffd"))
}

// readTextFile reads a file from the website's unpublished draft, or from the published site if
// there is no draft. It detects the file's character encoding and converts the text to UTF-8.
func (s *siteRequest) readTextFile(file string) (textFile, error) {
	root, err := s.draftOrPublishedRoot(s.R.Context())
	if err != nil {
		return textFile{}, err
	}
	f, err := s.spaceFS.Open(s.R.Context(), root+"/"+file)
	switch {
	case !isEditableText(file) || errors.Is(err, space.ErrIsDirectory):
		return textFile{}, errNotEditable
	case errors.Is(err, space.ErrNotFound):
		return textFile{}, nil
	case err != nil:
		return textFile{}, err
	}
	defer f.Close()
	if err := budget.Reserve(s.R.Context(), budget.EstimateParseMemory(min(f.Size(), maxTextBytes))); err != nil {
		return textFile{}, err
	}
	b, err := io.ReadAll(io.LimitReader(f, maxTextBytes+1))
	if err != nil {
		return textFile{}, err
	}
	decoded := charset.Detect(b).Decode(b)
	t := textFile{normalizeText(decoded), f.Info().ETag(), root == site.PublicDir, bytes.HasPrefix(b, []byte(utf8BOM)), strings.Contains(decoded, "\r\n")}
	if len(b) > maxTextBytes || strings.Contains(t.content, "\x00") {
		return textFile{}, errNotEditable
	}
	return t, nil
}

// editConflictError means that a file was changed after the user opened it in the editor. The error
// holds the file's current content.
type editConflictError struct{ current textFile }

// Error implements the error interface.
func (*editConflictError) Error() string { return "changed by somebody else" }

// writeTextFile writes newText to file in the website's unpublished draft, unless the file already
// has that content. base is the fingerprint (hash) of the text that the user started editing. If
// the file has changed since then, writeTextFile leaves it alone and returns an *editConflictError.
// allowsPartialDraft means that the next page does not need the draft's other files.
func (s *siteRequest) writeTextFile(file, newText, base string, allowsPartialDraft bool) (space.WriteResult, error) {
	for range 4 { // retry after creating the site's draft, or after a concurrent write
		current, err := s.readTextFile(file)
		switch {
		case err != nil:
			return space.WriteResult{}, err
		case current.etag != "" && current.content == newText:
			return space.WriteResult{}, nil
		case current.etag != "" && current.contentFingerprint() != base:
			return space.WriteResult{}, &editConflictError{current}
		}
		if allowsPartialDraft {
			if a, saved := s.DraftPreparer.SaveInPartialDraft(s.R.Context(), s.draftPublisher, file, current.etag, []byte(current.encode(newText))); saved {
				return a, nil
			}
		}
		if current.isPublished { // create the draft and reread, because a write with the published file's ETag would be rejected and end up in the trash
			if err := s.DraftPreparer.BeginDraft(s.R.Context(), s.draftPublisher); err != nil {
				return space.WriteResult{}, err
			}
			continue
		}
		opt := space.PutOptions{IfNoneMatch: []string{"*"}}
		if current.etag != "" {
			opt = space.PutOptions{WriteOptions: space.WriteOptions{IfMatch: []string{current.etag}}}
		}
		if a, err := s.putDraftFile(file, strings.NewReader(current.encode(newText)), opt); !errors.Is(err, space.ErrPrecondition) {
			return a, err
		}
	}
	return space.WriteResult{}, space.ErrPrecondition
}

// putDraftFile stores a file in the website's unpublished draft. It creates the draft if there is
// none.
func (s *siteRequest) putDraftFile(file string, r io.Reader, opt space.PutOptions) (space.WriteResult, error) {
	ctx, draftPath := s.R.Context(), site.DraftDir+"/"+file
	if err := s.DraftPreparer.BeginDraft(ctx, s.draftPublisher); err != nil {
		return space.WriteResult{}, err
	}
	dir := path.Dir(draftPath)
	if dir != site.DraftDir {
		if _, err := s.spaceFS.EnsureFolder(ctx, dir); err != nil {
			return space.WriteResult{}, err
		}
	}
	return s.spaceFS.Put(ctx, draftPath, r, opt)
}
