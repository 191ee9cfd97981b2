package render

import (
	"context"
	"path"
	"slices"
)

// canBeDraft reports whether site generators read front matter from files of this type.
func (e dirEntry) canBeDraft() bool {
	return e.isPage() || !e.isDir && slices.Contains([]string{".mdx", ".mdown", ".mkd", ".qmd", ".rmd", ".adoc"}, e.extension())
}

// isHiddenDraft reports whether n is a page that is marked as a draft, and that this visitor
// therefore must not see.
func (sv *siteView) isHiddenDraft(ctx context.Context, n dirEntry) (bool, error) {
	if sv.visibility.draftPages || !n.canBeDraft() {
		return false, nil
	}
	summary, err := sv.loadSummary(ctx, n)
	return summary.IsDraft, err
}

// findVisibleFile is like folder.findPage, but does not find a draft or the files of a draft.
func (sv *siteView) findVisibleFile(ctx context.Context, in *folder, name string) (dirEntry, bool, error) {
	n, ok := in.findPage(name)
	if !ok {
		return n, false, nil
	}
	owner, err := sv.owningPage(ctx, in, n)
	if err != nil {
		return n, false, err
	}
	hidden, err := sv.isHiddenDraft(ctx, owner)
	return n, !hidden && err == nil, err
}

// owningPage returns the page that decides whether the file n in the folder in is visible. If the
// only page in a subfolder is a Markdown index page, the other files there and in its folders without
// pages belong to it, as in Hugo's page bundles. Otherwise the result is n.
func (sv *siteView) owningPage(ctx context.Context, in *folder, n dirEntry) (_ dirEntry, err error) {
	for dir := path.Dir(n.path); dir != "/" && err == nil; {
		index, _ := in.findIndex()
		if slices.ContainsFunc(in.entries, func(e dirEntry) bool { return e.canBeDraft() && (e != index || !e.isMarkdown()) }) {
			break
		}
		if index.isMarkdown() {
			return index, nil
		}
		dir = path.Dir(dir)
		in, err = sv.findFolder(ctx, dir)
	}
	return n, err
}
