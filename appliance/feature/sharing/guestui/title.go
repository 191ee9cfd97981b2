package guestui

import (
	"redhen/appliance/files/space"
	"redhen/appliance/i18n"
	"redhen/appliance/media/photometa"
)

// PhotoTitle returns the title of a share link to a single photo or video, such as "Photo from
// Anna". It returns "" for any other target. The title is never the caption, which links do not
// share.
func PhotoTitle(tr *i18n.Translator, target space.Info, sender string) string {
	switch {
	case target.IsDir || !photometa.IsPhotoOrVideo(target.Name):
		return ""
	case photometa.KindOf(target.Name) == photometa.Video:
		return tr.Translate("guest.from.video", "name", sender)
	}
	return tr.Translate("guest.from.photo", "name", sender)
}
