package sitesui

import (
	"context"
	"html/template"
	"time"

	"redhen/appliance/feature/sitehost/access"
	"redhen/appliance/feature/websites/draft"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/circlestate"
)

// siteReadTimeout is how long a page waits for the files of a site if it also has other things to
// show.
const siteReadTimeout = 6 * time.Second

// overviewData is the template data for the overview page of a site.
type overviewData struct {
	siteHeader
	AudienceText, DisabledNotice, ReadErrorText string // who may view the site; boxes that do not serve it; why its files are unreadable
	PrimaryURL, ReachabilityHint                string // the best URL, and where it works
	QRCode                                      template.HTML
	AllAddresses                                []siteAddress
	ReplicationText                             string
	OpenURL, EditURL                            string

	IsPublic       bool
	NoDomainNotice *noDomainNotice

	IsWebxdcApp            bool
	HasUnpublishedChanges  bool
	PreviewURL             string
	PublishedText          string
	UndoToken              string // identifies the published version that the undo button reverts; empty if there is no such button
	LastActionWasUndo      bool
	ConflictCopies         []conflictCopy
	SourceFolder           string   // the requesting user's folder that the site was copied from
	SourceFolderNotes      []string // say whose files that folder holds
	Warnings               warningsData
	UploadForm             uploadFormData
	SavedBrowserStorageKey string
}

// conflictCopy is a version of the site that was set aside because it was written concurrently with
// another version.
type conflictCopy struct{ Name, CreatedText string }

// handleSite shows the overview page to the site's editors, and redirects other users who may view
// the site to the site itself.
func (q *request) handleSite() error {
	s, err := q.Sites.ByName(q.R.PathValue("site"))
	if err == nil && !s.HasEditor(q.UserSession.Account) && s.IsVisibleTo(q.UserSession.Account) {
		q.Redirect(access.SitePath(s.Name))
		return nil
	}
	return q.siteHandler((*siteRequest).renderOverview)(q.Request)
}

func (s *siteRequest) renderOverview() error {
	ctx, cancel := context.WithTimeout(s.R.Context(), siteReadTimeout)
	defer cancel()
	state, err := s.draftPublisher.State(ctx)
	if err == nil && state.PublishedFileCount == 0 && !state.HasDraft && !state.CanUndo && len(state.ConflictCopies) == 0 {
		return s.renderEmptySite(s.createFormFromQuery())
	}
	b := overviewData{
		siteHeader: s.newSiteHeader(), AudienceText: s.Translate(audienceInfos()[s.site.Audience].statusKey), DisabledNotice: s.disabledNotice(), ReplicationText: s.FilePages.DescribeSpaceCopies(s.Request, s.site.Name),
		OpenURL: access.SitePath(s.site.Name), IsPublic: s.site.Audience == circlestate.AudiencePublic, NoDomainNotice: s.missingDomainNotice(), UploadForm: uploadFormData{ActionURL: s.overviewURL() + "/drop"}, SavedBrowserStorageKey: s.savedStorageKey(),
	}
	if err != nil {
		b.ReadErrorText = s.ErrorMessage(err)
	} else {
		s.addDraftState(ctx, state, &b)
		b.Warnings = s.checkPublishedSite(ctx, state.VersionToken)
	}
	all := s.shareableAddresses()
	b.PrimaryURL, b.ReachabilityHint = all[0].URL, all[0].reachabilityHint
	if len(all) > 1 {
		b.AllAddresses = all
	}
	b.QRCode = qrCodeSVG(b.PrimaryURL)
	return s.renderSitePage("site", "", nil, b)
}

// addDraftState fills in the fields of b that depend on the site's files.
func (s *siteRequest) addDraftState(ctx context.Context, state draft.State, b *overviewData) {
	b.HasUnpublishedChanges, b.LastActionWasUndo, b.PreviewURL, b.EditURL = state.DraftDiffers, state.LastChangeWasUndo, access.DraftPath(s.site.Name), s.frontPageEditURL(ctx, state)
	if state.DraftIsPartial {
		s.DraftPreparer.Prepare(ctx, s.draftPublisher) // a restart may have interrupted the copy
	}
	b.IsWebxdcApp = s.isWebxdcApp(ctx)
	if b.IsWebxdcApp {
		b.OpenURL, b.EditURL = access.IdentifyVisitorPath(s.site.Name), "" // a webxdc app gets no "Edit" button, because its content is entered in the app itself
	}
	if state.CanUndo && !state.PreviousWasEmpty && !(state.LastChangeWasUndo && state.DraftDiffers) { // offer no second undo while the draft holds the undone version, because "Publish" already brings that version back
		b.UndoToken = state.VersionToken
	}
	if !state.PublishedAt.IsZero() {
		messageKey := "sites.published.by"
		if state.LastChangeWasUndo {
			messageKey = "sites.undone.by"
		}
		b.PublishedText = s.Translate(messageKey, "name", s.userNames()[state.PublishedBy], "when", s.FormatTime(state.PublishedAt))
	}
	for _, info := range state.ConflictCopies {
		b.ConflictCopies = append(b.ConflictCopies, conflictCopy{info.Name, s.FormatTime(info.CreatedAt)})
	}
	if userFS, dir, err := s.sourceFolder(ctx, state); err == nil {
		b.SourceFolder = dir.Name
		b.SourceFolderNotes = s.FilePages.DescribeOthersFiles(s.Request, userFS, dir)
	}
}

// sourceFolder returns the folder that the site was copied from, if that folder is in the
// requesting user's own space.
func (s *siteRequest) sourceFolder(ctx context.Context, state draft.State) (userFS *space.FS, dir space.Info, err error) {
	if userFS, err = s.openUserSpace(); err != nil {
		return nil, dir, err
	}
	if state.SourceFolder == nil || state.SourceFolder.Space != userFS.Identity().Shard {
		return nil, dir, space.ErrNotFound
	}
	if dir, err = state.SourceFolder.Locate(ctx, userFS); err == nil && dir.Path == "/" {
		err = space.ErrNotFound
	}
	return userFS, dir, err
}

// handleOverviewAction handles the buttons of the overview page.
func (s *siteRequest) handleOverviewAction(f *page.Form) error {
	ctx, overviewURL := s.R.Context(), s.overviewURL()
	_ = s.DraftPreparer.CompleteDraft(ctx, s.draftPublisher) // Publish reports the error, and the other actions work anyway
	switch f.Get("what") {
	case "publish":
		return s.redirectAfterPublish(s.draftPublisher.Publish(ctx))
	case "again":
		return s.redirectAfterPublish(s.republishFromFolder())
	case "undo":
		r, err := s.draftPublisher.UndoToDraft(ctx, f.Get("seen"))
		if r.UndoneVersionBecameDraft {
			return s.redirectWithResult(err, overviewURL, overviewURL, s.publishResultFlash("sites.undone.draft", r))
		}
		return s.redirectWithResult(err, overviewURL, overviewURL, s.withUndoButton(s.publishResultFlash("sites.undone", r), "sites.redo"))
	case "underscore":
		return s.redirectWithResult(s.draftPublisher.PublishUnderscoreFiles(ctx, f.Get("version")), overviewURL, overviewURL, page.Flash{Text: s.Translate("sites.published")})
	case "unlinked":
		return s.redirectWithResult(s.draftPublisher.KeepUnlinkedPrivate(ctx, f.Get("version")), overviewURL, overviewURL, page.Flash{Text: s.Translate("sites.check.unlinked.done")})
	case "discard":
		return s.redirectWithResult(s.draftPublisher.DiscardDraft(ctx), overviewURL, overviewURL, page.Flash{Text: s.Translate("sites.discarded"), Details: []string{s.Translate("sites.discarded.where")}})
	case "resume":
		return s.redirectWithResult(s.draftPublisher.RestoreAsDraft(ctx, f.Get("which")), overviewURL, overviewURL, page.Flash{Text: s.Translate("sites.aside.done")})
	}
	return space.ErrNotFound
}

// republishFromFolder replaces the site's content with the current content of the folder that it
// was copied from.
func (s *siteRequest) republishFromFolder() (draft.Result, error) {
	ctx := s.R.Context()
	state, err := s.draftPublisher.State(ctx)
	if err != nil {
		return draft.Result{}, err
	}
	userFS, dir, err := s.sourceFolder(ctx, state)
	if err != nil {
		return draft.Result{}, err
	}
	return s.draftPublisher.PublishSource(ctx, draft.FromFolder(userFS, dir.Path))
}

// redirectAfterPublish redirects to the overview page with a message about the result of
// publishing.
func (s *siteRequest) redirectAfterPublish(r draft.Result, err error) error {
	return s.redirectAfterPublishTo(s.overviewURL(), r, err)
}

// redirectAfterPublishTo is like redirectAfterPublish, with the URL to go to.
func (s *siteRequest) redirectAfterPublishTo(to string, r draft.Result, err error) error {
	n := s.publishResultFlash("sites.published", r)
	if err == nil && !r.Unchanged {
		n = s.withUndoButton(n, "undo")
	}
	return s.redirectWithResult(err, to, to, n)
}

// withUndoButton adds a button to the flash message n that restores the site's previously published
// version, if there is one. The argument label is the message key of the button's text.
func (s *siteRequest) withUndoButton(n page.Flash, label string) page.Flash {
	ctx, cancel := context.WithTimeout(s.R.Context(), siteReadTimeout)
	defer cancel()
	if state, err := s.draftPublisher.State(ctx); err == nil && state.CanUndo && !state.PreviousWasEmpty {
		n.SetUndo(s.overviewURL(), s.Translate(label), "what", "undo", "seen", state.VersionToken)
	}
	return n
}

// maxNamesInFlash is the maximum number of files that one line of a flash message lists by name.
const maxNamesInFlash = 5

// publishResultFlash returns a flash message with the translated text for key, followed by any
// warnings about the published files in r.
func (s *siteRequest) publishResultFlash(key string, r draft.Result) page.Flash {
	n := page.Flash{Text: s.Translate(key)}
	for _, group := range []struct {
		key   string
		names []string
	}{{"sites.left-out", r.SkippedHidden}, {"sites.unveiled", r.SkippedUnredactable}, {"sites.carried", r.MergedFiles}, {"sites.replaced", r.OverwrittenFiles}} {
		if first := group.names[:min(len(group.names), maxNamesInFlash)]; len(first) > 0 {
			n.Details = append(n.Details, s.Translate(group.key, "names", s.Translator.FormatFileNames(first, len(group.names)-len(first))))
		}
	}
	if r.RestoredVisitorRecordCount > 0 {
		n.Details = append(n.Details, s.Translate("sites.records"))
	}
	if !r.HasIndexPage {
		n.Details = append(n.Details, s.Translate("sites.frontless"))
	}
	return n
}
