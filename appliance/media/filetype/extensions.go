package filetype

import "slices"

// Extensions returns the sorted file name extensions, such as ".jpg", of all media types for which
// wanted returns true.
func Extensions(wanted func(mediaType string) bool) (exts []string) {
	for ext, mediaType := range mediaTypesByExtension() {
		if wanted(mediaType) {
			exts = append(exts, ext)
		}
	}
	slices.Sort(exts)
	return exts
}
