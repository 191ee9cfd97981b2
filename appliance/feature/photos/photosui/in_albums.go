package photosui

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/files/filesui"
	"redhen/appliance/files/photolib"
	"redhen/appliance/files/photolib/timeline"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// locateOriginal returns the user's own space, and the original in it of the album's file at path.
func (v *request) locateOriginal(ctx context.Context, path string) (own *space.FS, original space.Info, err error) {
	own, err = v.SpaceOpener.Space(ctx, v.UserSession.Account, v.UserSession.LoginName)
	if err != nil {
		return nil, space.Info{}, err
	}
	file, err := v.spaceFS.Stat(ctx, path)
	if err != nil {
		return nil, space.Info{}, err
	}
	original, err = album.LocateOriginal(ctx, own, file)
	return own, original, err
}

// albumsOf returns the albums that show one of the user's photos, whose file in the timeline o is
// shown. It returns none for somebody else's photo.
func (v *request) albumsOf(o *photolib.Timeline, shown space.Info) []filesui.AlbumLink {
	ctx, cancel := context.WithTimeout(v.R.Context(), originalLoadTimeout)
	defer cancel()
	if v.album != nil {
		_, original, err := v.locateOriginal(ctx, shown.Path)
		if err != nil {
			return nil
		}
		return v.FilePages.AlbumsWithCopyOf(v.Request, []space.Info{original})
	}
	files := []space.Info{shown}
	for _, file := range o.ItemFiles(shown.Path) {
		if file.Role != timeline.RoleCopy || v.isShared(file.Path) {
			continue
		}
		if identical, err := v.spaceFS.Stat(ctx, file.Path); err == nil {
			files = append(files, identical)
		}
	}
	return v.FilePages.AlbumsWithCopyOf(v.Request, files)
}

// originalsField is the field of an undo form that holds the result of valuesOfOriginals.
const originalsField = "originals"

// valuesOfOriginals prepares the undoing of an edit in an album, which also changes the originals. It
// returns, in JSON, the values of a property by the path of the original, where they differ from those
// of the album's files at paths. A place in the library, for example, is not in the album.
func (v *request) valuesOfOriginals(paths []string, prop string) (string, error) {
	if v.album == nil || v.album.Share != nil {
		return "", nil
	}
	ctx := v.R.Context()
	own, err := v.SpaceOpener.Space(ctx, v.UserSession.Account, v.UserSession.LoginName)
	if err != nil {
		return "", err
	}
	files, err := album.StatAll(ctx, v.spaceFS, paths)
	if err != nil {
		return "", err
	}
	originals, errs := space.WriteConcurrently(files, func(file space.Info) (r space.WriteResult, err error) {
		r.Info, err = album.LocateOriginalBriefly(ctx, own, file)
		return r, err
	})
	values := map[string]string{}
	for i, file := range files {
		if isNotFound(errs[i]) || album.IsOutOfReach(errs[i]) {
			continue
		} else if errs[i] != nil {
			return "", errs[i]
		}
		if value := string(originals[i].Info.Props[prop]); value != string(file.Props[prop]) {
			values[originals[i].Info.Path] = value
		}
	}
	encoded, err := json.Marshal(values)
	return string(encoded), err
}

// restoreOriginals gives the user's originals the values of a property that an undo form lists.
func (v *request) restoreOriginals(f *page.Form, prop string) error {
	if f.Get(originalsField) == "" {
		return nil
	}
	var values map[string]string
	if json.Unmarshal([]byte(f.Get(originalsField)), &values) != nil || len(values) > maxFilesPerRemoval {
		return space.ErrNotFound
	}
	own, err := v.SpaceOpener.Space(v.R.Context(), v.UserSession.Account, v.UserSession.LoginName)
	if err != nil {
		return err
	}
	_, errs := space.WriteConcurrently(slices.Collect(maps.Keys(values)), func(path string) (space.WriteResult, error) {
		var value []byte
		if values[path] != "" {
			value = []byte(values[path])
		}
		return own.SetProps(v.R.Context(), path, map[string][]byte{prop: value}, space.WriteOptions{})
	})
	for _, err := range errs {
		if err != nil && !isNotFound(err) {
			return err
		}
	}
	return nil
}

// copyThumbnailToOriginal passes a thumbnail that a browser has rendered for an album's file on to the
// user's original, which no box may be able to decode.
func (v *request) copyThumbnailToOriginal() {
	if v.album == nil {
		return
	}
	if own, original, err := v.locateOriginal(v.R.Context(), v.path); err == nil {
		v.Library.CopyThumbnail(v.R.Context(), v.spaceFS, v.path, own, original.Path)
	}
}
