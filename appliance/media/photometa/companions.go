package photometa

import (
	"path"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// Stem returns the part of a file name that the files of one shot have in common. The result is in
// lower case. It lacks the extension and the markers of Pixel phones, ".MP" and ".RAW-01.COVER".
// A copy number stays, so the stem of both "PXL_1.MP~2.jpg" and "PXL_1.MP~2" is "pxl_1~2".
func Stem(name string) string { return trimPixelMarkers(lowerBaseName(name)) }

// lowerBaseName returns a normalized name without its extension. It keeps ".MP", which is also part
// of the photo's name.
func lowerBaseName(name string) string {
	name = norm.NFC.String(strings.ToLower(name))
	if HasMotionVideoExtension(name) {
		return name
	}
	return strings.TrimSuffix(name, path.Ext(name))
}

func trimPixelMarkers(base string) string {
	base, _, _ = strings.Cut(base, ".raw-0")
	if before, after, found := strings.Cut(base, ".mp"); found && (after == "" || strings.ContainsAny(after[:1], "~(-. ")) {
		return before + after
	}
	return base
}

// HasMotionVideoExtension reports whether a name ends in ".MP" or a numbered form such as ".MP~2".
// Google Takeout uses that extension only for the video of a motion photo.
func HasMotionVideoExtension(name string) bool {
	ext, _, _ := strings.Cut(path.Ext(name), "~")
	return strings.EqualFold(ext, ".mp")
}

// CutCopyNumber splits a stem such as "img_1(2)" before the number that an export adds to make a
// name unique. A number after a space stays, because Windows numbers unrelated files that way.
func CutCopyNumber(stem string) (base, number string) {
	rest, closed := strings.CutSuffix(stem, ")")
	if !closed {
		return stem, ""
	}
	base, opened := strings.CutSuffix(strings.TrimRight(rest, "0123456789"), "(")
	if !opened || strings.HasSuffix(base, " ") {
		return stem, ""
	}
	return base, stem[len(base):]
}

// CompanionStems returns the stems of the photos to which a video or raw file may belong, most
// likely first. The first is the file's own [Stem]. The others lack what exports add to a name, as
// in "IMG_1_HEVC.MOV", "IMG_1(1).MP4" and "IMG_1-1.MOV". A matching name does not prove that two
// files belong together.
func CompanionStems(name string) []string {
	stems := []string{Stem(name)}
	base, number := CutCopyNumber(stems[0])
	if at := strings.LastIndexAny(base, "_.-"); at > 0 {
		switch suffix := base[at:]; suffix {
		case "_hevc", "_heic", "_jpg", "_jpeg", ".heic", ".jpg", ".jpeg":
			base = base[:at]
		default:
			if len(suffix) == 2 && strings.TrimRight(suffix, "123456789") == "-" && KindOf(name) == Video {
				base = base[:at]
			}
		}
	}
	if base+number != stems[0] {
		stems = append(stems, base+number)
	}
	if number != "" {
		stems = append(stems, base)
	}
	return stems
}

// editedSuffixes lists the words that Google Takeout appends to the name of an edited copy. The word
// depends on the language of the account, and Google publishes no list. Many of these come from
// lib/extras.dart in GooglePhotosTakeoutHelper and its forks.
var editedSuffixes = []string{
	"edited", "bearbeitet", "modifié", "modificato", "editado", "ha editado", "editada", "editat",
	"bewerkt", "edytowane", "redigerad", "redigert", "redigeret", "muokattu", "upraveno", "upravené",
	"szerkesztve", "szerkesztett", "düzenlendi", "измененный", "изменено", "отредактировано", "змінено",
	"編集済み", "已修改", "已編輯", "已编辑", "编辑", "수정됨", "편집됨", "đã chỉnh sửa", "संपादित", "تم التعديل",
}

// minTruncatedNameBytes is the length from which Google Takeout may have cut off the end of a name.
const minTruncatedNameBytes = 46

// OriginalStem reports whether a name is that of an edited copy, such as "IMG_1-edited.jpg" or
// "IMG_E1234.HEIC", and returns the [Stem] of the original. For any other name, it returns that
// name's own stem.
func OriginalStem(name string) (stem string, isEdited bool) {
	whole := lowerBaseName(name)
	base, number := CutCopyNumber(whole)
	if at := strings.LastIndexAny(base, "-_"); at > 0 && at+1 < len(base) {
		word, mayBeTruncated := base[at+1:], base[at] == '-' && len(base) >= minTruncatedNameBytes
		for _, suffix := range editedSuffixes {
			if word == suffix || mayBeTruncated && strings.HasPrefix(suffix, word) {
				return trimPixelMarkers(base[:at] + number), true
			}
		}
	}
	if IsAppleEditName(name) {
		return whole[:4] + whole[5:], true
	}
	return trimPixelMarkers(whole), false
}

// IsAppleEditName reports whether a name has an E between a prefix of four characters and a number
// of four digits. An iPhone names the edited copy of "IMG_1234" "IMG_E1234", and that of a received
// photo such as "ABCD1234" "ABCDE1234".
func IsAppleEditName(name string) bool {
	return len(name) > 9 && (name[4] == 'E' || name[4] == 'e') && strings.Trim(name[5:9], "0123456789") == "" &&
		strings.Trim(strings.ToLower(name[:4]), "abcdefghijklmnopqrstuvwxyz_") == ""
}
