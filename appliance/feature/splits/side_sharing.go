package splits

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/albums/audiencetext"
	"redhen/appliance/feature/splits/circlesplit"
	"redhen/appliance/files/audience"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
)

const (
	// writtenSearchTimeout limits the search for the user's files in other people's spaces. A space
	// that has not answered by then is listed.
	writtenSearchTimeout  = 3 * time.Second
	maxConcurrentSearches = 4
)

// sideSharing says how leaving a side affects what a user shares, and what they wrote elsewhere.
type sideSharing struct {
	// ReadersText names those who can read some of the user's own files.
	ReadersText string
	Written     []writtenPlace
}

// writtenPlace is another user's album or shared folder that may hold files of the user.
type writtenPlace struct {
	Title, Detail string
	ZipURL        string // empty if the files are only on the other side
}

func (p *Pages) describeSideSharing(q *page.Request, split circlesplit.UserSplit) (s sideSharing, _ error) {
	s.ReadersText = audiencetext.New(q, p.Albums).All(split.Readers)
	users, err := p.Albums.Users()
	if err != nil {
		return s, err
	}
	list, err := p.listWrittenAlbums(q.R.Context(), q.UserSession.Account)
	for _, a := range list {
		place := writtenPlace{Title: a.Title, ZipURL: "/zip/" + a.SpaceName + "/"}
		place.Detail = q.Translate("album.whose", "name", users.DisplayNames[a.OwnerID])
		if slices.Contains(split.SpacesOnlyOnThisSide, a.StorageID()) {
			place.Detail += " · " + q.Translate("audience.side.only-here")
		} else if slices.Contains(split.SpacesOnlyOnOtherSide, a.StorageID()) {
			place.Detail += " · " + q.Translate("audience.side.only-there", "there", split.OtherSideBoxes.Translate(q.Translator))
			place.ZipURL = ""
		}
		s.Written = append(s.Written, place)
	}
	return s, err
}

// listWrittenAlbums returns other people's albums and shared folders that may hold files of a user.
func (p *Pages) listWrittenAlbums(ctx context.Context, user ident.AccountID) (written []album.Album, _ error) {
	all, err := p.Albums.ListForUser(user)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, writtenSearchTimeout)
	defer cancel()
	isWritten := make([]bool, len(all))
	var group errgroup.Group
	group.SetLimit(maxConcurrentSearches)
	for i, a := range all {
		group.Go(func() error {
			isWritten[i] = a.OwnerID != user && audience.MayHoldFilesOf(ctx, p.Albums.FS(a, user), user)
			return nil
		})
	}
	err = group.Wait()
	for i, a := range all {
		if isWritten[i] {
			written = append(written, a)
		}
	}
	return written, err
}
