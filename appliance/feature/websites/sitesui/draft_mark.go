package sitesui

import (
	"context"
	"io"
	"time"

	"redhen/appliance/feature/websites/markdown"
	"redhen/provision/text/charset"
)

// draftLabelTimeout limits how long the list of pages waits for content from other boxes.
const draftLabelTimeout = 3 * time.Second

// IsMarkedAsDraft reports whether the front matter of the edited page hides it from visitors.
func (b editFormData) IsMarkedAsDraft() bool { return isPage(b.file) && markdown.IsDraft(b.Text) }

// CanRemoveDraftMark reports whether the form can offer a button that removes the draft mark.
func (b editFormData) CanRemoveDraftMark() bool {
	_, ok := markdown.RemoveDraftMark(b.Text)
	return ok
}

// labelDraftPages labels the pages in root that are marked as drafts. A page that cannot be read in
// time gets no label.
func (s *siteRequest) labelDraftPages(ctx context.Context, root string, pages []fileEntry) {
	ctx, cancel := context.WithTimeout(ctx, draftLabelTimeout)
	defer cancel()
	for i, e := range pages {
		if ctx.Err() == nil && s.hasDraftMark(ctx, root+"/"+e.Path) {
			pages[i].Detail = s.Translate("sites.marked.label")
		}
	}
}

func (s *siteRequest) hasDraftMark(ctx context.Context, filePath string) bool {
	f, err := s.spaceFS.Open(ctx, filePath)
	if err != nil {
		return false
	}
	defer f.Close()
	start, err := io.ReadAll(io.LimitReader(f, markdown.MaxFrontMatterBytes))
	return err == nil && markdown.IsDraft(normalizeText(charset.Detect(start).Decode(start)))
}
