package filetype

import "slices"

// Endings returns those of all media types that are wanted, in order: ".jpg".
func Endings(wanted func(media string) bool) (endings []string) {
	for ending, media := range table() {
		if wanted(media) {
			endings = append(endings, ending)
		}
	}
	slices.Sort(endings)
	return endings
}
