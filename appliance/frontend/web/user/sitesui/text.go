package sitesui

import (
	"redhen/appliance/files/budget"

	"errors"
	"io"
	"path"
	"strings"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/provision/text/charset"
)

const (
	// maxTextBytes bounds a file that is edited, in bytes.
	maxTextBytes = 1_000_000
	// maxSubmittedTextBytes bounds what is still shown again when it is too long for that.
	maxSubmittedTextBytes = 4 * maxTextBytes
)

// errNotEditable says that a file cannot be edited.
var errNotEditable = errors.New("no text, or too long")

// textFile is a file as makers see it now.
type textFile struct {
	content string
	etag    string // its ETag; empty when it is not there
	// isPublished says that there is no draft yet.
	isPublished bool
}

// contentFingerprint stands for the text. An ETag would not do: a file gets another when a draft is begun.
func (t textFile) contentFingerprint() string {
	if t.etag == "" {
		return ""
	}
	return fingerprint(t.content)
}

// normalizeText returns a text as it comes back from a browser in which nobody has typed, with our ends of lines.
func normalizeText(raw string) string {
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(strings.ToValidUTF8(raw, "\ufffd"))
}

// readTextFile returns a file of the draft, or the published one while there is no draft, in whatever coding it is.
func (q *siteRequest) readTextFile(file string) (textFile, error) {
	root, err := q.workingRoot(q.R.Context())
	if err != nil {
		return textFile{}, err
	}
	f, err := q.fs.Open(q.R.Context(), root+"/"+file)
	switch {
	case !isEditableText(file) || errors.Is(err, space.ErrIsDirectory):
		return textFile{}, errNotEditable
	case errors.Is(err, space.ErrNotFound):
		return textFile{}, nil
	case err != nil:
		return textFile{}, err
	}
	defer f.Close()
	if err := budget.Reserve(q.R.Context(), budget.EstimateParseMemory(min(f.Size(), maxTextBytes))); err != nil {
		return textFile{}, err
	}
	b, err := io.ReadAll(io.LimitReader(f, maxTextBytes+1))
	if err != nil {
		return textFile{}, err
	}
	t := textFile{normalizeText(charset.Detect(b).Decode(b)), f.Info().ETag(), root == site.PublicDir}
	if len(b) > maxTextBytes || strings.Contains(t.content, "\x00") {
		return textFile{}, errNotEditable
	}
	return t, nil
}

// editConflictError says that a file is no longer what a maker began with, and what it is now.
type editConflictError struct{ current textFile }

// Error says so.
func (*editConflictError) Error() string { return "changed by somebody else" }

// writeTextFile puts a text into the draft, unless it is there. It never replaces another than that of base: then the error is a *clash.
func (q *siteRequest) writeTextFile(file, newText, base string) (space.WriteResult, error) {
	for range 4 { // the draft is begun, and others may be faster
		current, err := q.readTextFile(file)
		switch {
		case err != nil:
			return space.WriteResult{}, err
		case current.etag != "" && current.content == newText:
			return space.WriteResult{}, nil
		case current.etag != "" && current.contentFingerprint() != base:
			return space.WriteResult{}, &editConflictError{current}
		case current.isPublished: // its copy has another ETag, and what is refused would lie among the removed
			if err := q.draft.BeginDraft(q.R.Context()); err != nil {
				return space.WriteResult{}, err
			}
			continue
		}
		opt := space.PutOptions{IfNoneMatch: []string{"*"}}
		if current.etag != "" {
			opt = space.PutOptions{WriteOptions: space.WriteOptions{IfMatch: []string{current.etag}}}
		}
		if a, err := q.putDraftFile(file, strings.NewReader(newText), opt); !errors.Is(err, space.ErrPrecondition) {
			return a, err
		}
	}
	return space.WriteResult{}, space.ErrPrecondition
}

// putDraftFile stores a file in the draft, which is begun if there is none.
func (q *siteRequest) putDraftFile(file string, r io.Reader, opt space.PutOptions) (space.WriteResult, error) {
	ctx, draftPath := q.R.Context(), site.DraftDir+"/"+file
	if err := q.draft.BeginDraft(ctx); err != nil {
		return space.WriteResult{}, err
	}
	dir := path.Dir(draftPath)
	if dir != site.DraftDir {
		if _, err := q.fs.EnsureFolder(ctx, dir); err != nil {
			return space.WriteResult{}, err
		}
	}
	return q.fs.Put(ctx, draftPath, r, opt)
}
