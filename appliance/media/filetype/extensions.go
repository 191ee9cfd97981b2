package filetype

import "slices"

// Extensions returns those of all media types that are wanted, in order: ".jpg".
func Extensions(wanted func(mediaType string) bool) (exts []string) {
	for ext, mediaType := range mediaTypesByExtension() {
		if wanted(mediaType) {
			exts = append(exts, ext)
		}
	}
	slices.Sort(exts)
	return exts
}
