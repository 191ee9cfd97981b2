package sidecar

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"redhen/appliance/media/photometa"
)

// Exports name their folders in the language of the account, and neither Google nor Apple publishes
// the names. These lists are translations, of which only a few were checked against reports of real
// exports. The flags in the sidecars are the same in all languages.
const (
	lockedFolderNames = "locked folder|gesperrter ordner|dossier verrouillé|carpeta privada|carpeta bloqueada|carpeta protegida|" +
		"cartella bloccata|cartella protetta|pasta trancada|pasta bloqueada|pasta protegida|vergrendelde map|folder zablokowany|" +
		"zablokowany folder|låst mapp|låst mappe|lukittu kansio|uzamčená složka|uzamknutý priečinok|zárolt mappa|dosar blocat|" +
		"kilitli klasör|folder terkunci|личная папка|заблокированная папка|заблокована папка|κλειδωμένος φάκελος|" +
		"ロックされたフォルダ|已锁定的文件夹|已上鎖的資料夾|잠긴 폴더|잠금 폴더"
	archiveFolderNames = "archive|archives|archiv|archivo|archivar|archivio|arquivo|arxiu|archief|archiwum|arkiv|arkisto|archív|" +
		"archívum|arhivă|arhiva|arşiv|arsip|архив|архів|αρχείο|ארכיון|الأرشيف|アーカイブ|归档|封存|보관함"
	trashFolderNames = "trash|bin|papierkorb|corbeille|papelera|cestino|lixeira|prullenbak|kosz|papperskorg|корзина|ゴミ箱|휴지통"
	hiddenAlbumNames = "hidden|ausgeblendet|masqués|masquées|oculto|ocultos|ocultas|nascosti|verborgen|ukryte|gömda|skjult|" +
		"kätketyt|skryté|скрытые|非表示|已隐藏|已隱藏|가려진 항목"
)

func isListed(name, list string) bool { return strings.Contains("|"+list+"|", "|"+name+"|") }

var (
	photosRootPattern = regexp.MustCompile(`^(google\PL?((ph|f)ot[oó].{0,4}|fotoğraflar|fotografije|фото|フォト|포토|相册|相簿|相片|kuvat)|(zdjęcia|fotky|φωτογραφίες|صور)\PL?google)$`)
	yearPattern       = regexp.MustCompile(`(^|\D)(18|19|20)\d\d($|\D)`)
)

// rootOf returns the normalized name of the folder two levels above a file, which in a Takeout is
// "Google Photos". It also reports whether that folder's name or position fits a Takeout.
func rootOf(file string) (name string, isInTakeout bool) {
	dir := path.Dir(file)
	name = folderKey(dir)
	return name, strings.Contains(name, "google") || strings.HasPrefix(folderKey(path.Dir(dir)), "takeout")
}

// isInGooglePhotos reports whether a file is in the folder that Takeout calls "Google Photos" in
// English. In a language that is not listed, the sidecars below the folder reveal it, or else the
// layout "Takeout/…Google…/…2014…".
func (t *takeoutIndex) isInGooglePhotos(file string) bool {
	names := strings.Split(path.Dir(file), "/")
	for i, name := range names {
		names[i] = normalizeName(name)
	}
	if slices.ContainsFunc(names, photosRootPattern.MatchString) {
		return true
	}
	root, isInTakeout := rootOf(file)
	if isInTakeout && t.photoRoots[root] {
		return true
	}
	n := len(names)
	return n >= 3 && names[n-3] == "takeout" && strings.Contains(root, "google") && !strings.Contains(root, "drive") && yearPattern.MatchString(names[n-1])
}

// takeoutFolderVisibility returns the visibility that the name of a Takeout's folder implies. An
// album that a user has called "Archive" is not Google's archive.
func takeoutFolderVisibility(name string, isAlbum bool) photometa.Visibility {
	switch {
	case isListed(name, lockedFolderNames):
		return photometa.Hidden
	case isListed(name, archiveFolderNames) && !isAlbum:
		return photometa.Archived
	}
	return photometa.Visible
}
