package linksui

import (
	"context"
	"slices"

	"redhen/appliance/feature/albums/audiencetext"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/space"
)

// describeSideEffects says what a link to a folder exposes that its creator may not expect. For a
// file request, that is who else sees the uploads. For other links, it is whose files they show.
func (r *request) describeSideEffects(link sharelink.Link, target space.Info, isFileRequest bool) []string {
	if !target.IsDir || link.SupportsUploads() {
		return nil
	}
	view, err := r.LinkManager.OpenAs(r.UserSession.Account, link)
	if err != nil {
		return []string{r.Translate("audience.unknown")}
	}
	describer := audiencetext.New(r.Request, r.Albums)
	var notes []string
	if isFileRequest {
		notes = []string{describer.RequestNote(view, target.Path)}
	} else {
		notes = append(describer.ContentNotes(view, target), describer.FutureUploadsNote(target))
	}
	return slices.DeleteFunc(notes, func(note string) bool { return note == "" })
}

// describeSideEffectsOf is like describeSideEffects for an existing link.
func (r *request) describeSideEffectsOf(hash sharelink.KeyHash) []string {
	link, err := r.LinkManager.Get(r.UserSession.Account, hash)
	if err != nil {
		return nil // the page reports this error itself
	}
	ctx, cancel := context.WithTimeout(r.R.Context(), targetLookupTimeout)
	defer cancel()
	target, err := r.LinkManager.ResolveTarget(ctx, link)
	if err != nil {
		return nil // the page says that the target is deleted or unavailable
	}
	return r.describeSideEffects(link, target, link.IsFileRequest())
}
