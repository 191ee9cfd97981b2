package albumsui

import (
	"cmp"
	"crypto/rand"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"unicode"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/feature/sharing/linksui"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// avatarColourCount is the number of avatar colours in share.css.
const avatarColourCount = 6

// shareSheetBody is the template data of the Share sheet.
type shareSheetBody struct {
	*shareSubject
	IdempotencyKey, BackURL string
	// CanShare is false if the user may only see who has access.
	CanShare bool
	// EditorLinkURL is set for an editor who may create a link, although CanShare is false.
	EditorLinkURL string
	// KeepersToAsk names who can invite people and set up remote access. It is empty if the user can.
	KeepersToAsk string
	// Recipients are the users who can be selected, and Members are those who have access through
	// the album that is shared or that holds the shared items.
	Recipients, Members []avatar
	IsAloneInCircle     bool
	PermissionOptions   []permissionOption
	// OuterShares are the shared folders that contain the items.
	OuterShares []targetAlbum
	// OtherReadersText names the partners, and the holders of links to folders above the items.
	OtherReadersText string
	// Notes say what sharing the items exposes that the user may not expect.
	Notes []string
	// EarlierShareAlbums are the albums through which the items have been shared with people before.
	EarlierShareAlbums []targetAlbum
	Links              *linksui.SheetData // nil if this box offers no links
	UnavailableReason  string
	NeedsBoxUpdate     bool // sharing is unavailable until all boxes are updated
}

// avatar is a user, shown as a coloured circle with an initial.
type avatar struct {
	ID                            ident.AccountID
	Name, Initial, PermissionText string
	Colour                        uint32
	Selected                      bool
	// Level and Options are set for a member whose level the user can change.
	Level   accessLevel
	Options []permissionOption
	// OffersLinkRight is true for an editor whom the user can allow to create links.
	OffersLinkRight, CanCreateLinks bool
}

func newAvatar(id ident.AccountID, name string) avatar {
	a := avatar{ID: id, Name: name, Colour: crc32.ChecksumIEEE([]byte(id)) % avatarColourCount}
	for _, r := range strings.TrimLeftFunc(name, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsNumber(r) }) {
		a.Initial = string(unicode.ToUpper(r))
		break
	}
	return a
}

// handleShare shows the Share sheet and handles its buttons.
func (pr *pageRequest) handleShare() error {
	c, err := pr.parseSelection()
	if err != nil {
		return err
	}
	return pr.serveShareSheet(c)
}

func (pr *pageRequest) serveShareSheet(c fileSelection) error {
	s, err := pr.loadSubjectToShare(c)
	switch action := pr.R.PostForm.Get("do"); {
	case errors.Is(err, errNothingSelected):
		return pr.redirectNothingSelected(c)
	case err != nil:
		return err
	case filesui.IsOwnShare(pr.Request, s.Album):
		return pr.redirectToOwnSheet(*s.Album)
	case action != "" && !s.canShare():
		return space.ErrReadOnly
	case action == "send":
		return pr.shareWithRecipients(s)
	case action == "link" && pr.ShareLinkPages != nil:
		return pr.createLink(s)
	}
	return pr.renderShareSheet(s)
}

func (pr *pageRequest) redirectNothingSelected(c fileSelection) error {
	pr.RedirectFlash(pr.backURL(c, "/"), page.Flash{IsError: true, Text: pr.Translate("selection.none")})
	return nil
}

func (pr *pageRequest) renderShareSheet(s *shareSubject) error {
	f, readyErr := s.form, pr.albums.CheckCanCommit()
	b := shareSheetBody{
		shareSubject: s, IdempotencyKey: cmp.Or(f.Get("key"), rand.Text()), BackURL: pr.backURL(s.fileSelection, s.subjectPageURL()), CanShare: s.canShare(), KeepersToAsk: pr.KeepersToAsk(),
		PermissionOptions: pr.recipientLevels(s), NeedsBoxUpdate: errors.Is(readyErr, space.ErrBoxOutdated),
		EditorLinkURL: pr.editorLinkURL(s),
	}
	if f.Error == "" {
		b.UnavailableReason = pr.describeUnavailability(readyErr)
	}
	if err := errors.Join(pr.fillRecipientsAndMembers(&b), pr.fillEarlierShares(&b)); err != nil {
		return err
	}
	pr.fillNotes(&b)
	tab := "files"
	if s.Album != nil {
		tab = "shared"
	} else if s.IsPhotoSelection {
		tab = "photos"
	}
	return pr.Render("share", page.Page{Title: pr.Translate("show.title"), ActiveTab: tab, Form: f, Body: b, ExtraStylesheet: "share.css"})
}

// fillRecipientsAndMembers fills in the users who can be selected and those who already have access.
func (pr *pageRequest) fillRecipientsAndMembers(b *shareSheetBody) error {
	users, err := pr.albums.Users()
	b.IsAloneInCircle = len(users.ActiveIDs) < 2
	var members []circlestate.SpaceMember
	if a := b.MembersOf(); a != nil {
		members, b.Members = a.Members, pr.memberAvatars(*a, users)
	}
	b.OuterShares = pr.newTargetAlbums(b.outerShares)
	for _, id := range users.ActiveIDs {
		if id != pr.UserSession.Account && !((b.IsWholeAlbum || b.ownShare != nil) && hasMember(members, id)) {
			a := newAvatar(id, users.DisplayNames[id])
			a.Selected = slices.Contains(pr.R.PostForm["who"], string(id))
			b.Recipients = append(b.Recipients, a)
		}
	}
	return err
}

// memberAvatars returns the members of an album or shared folder with their levels.
func (pr *pageRequest) memberAvatars(a album.Album, users sharedspace.UserList) (list []avatar) {
	for _, m := range a.Members {
		member := newAvatar(m.Account, users.DisplayNames[m.Account])
		if member.PermissionText = pr.Translate("share.owner"); m.Account != a.OwnerID {
			member.PermissionText = pr.levelLabel(levelIn(a.Members, m.Account))
		}
		list = append(list, member)
	}
	return list
}

func hasMember(members []circlestate.SpaceMember, id ident.AccountID) bool {
	return slices.ContainsFunc(members, func(m circlestate.SpaceMember) bool { return m.Account == id })
}

// fillEarlierShares fills in the shared copies of the subject, its links, and the link options.
func (pr *pageRequest) fillEarlierShares(b *shareSheetBody) error {
	var targets []linksui.Target
	if t, ok := b.linkTarget(); ok {
		targets = append(targets, t)
	}
	for _, a := range b.earlierShareAlbums {
		targets = append(targets, wholeAlbumTarget(a))
	}
	b.EarlierShareAlbums = pr.newTargetAlbums(slices.DeleteFunc(slices.Clone(b.earlierShareAlbums), func(a album.Album) bool { return len(a.Members) == 1 }))
	if pr.ShareLinkPages == nil {
		return nil
	}
	links, err := pr.ShareLinkPages.SheetData(pr.Request, b.form, targets)
	links.Settings.SupportsUploads = b.IsWholeAlbum && !b.Album.IsSharedFolder && !b.Album.IsLinkOnly
	b.Links = &links
	return err
}

func wholeAlbumTarget(a album.Album) linksui.Target {
	return linksui.Target{SpaceName: a.SpaceName, Path: "/"}
}
