//go:build !long && !night

package testtier

const (
	// Long reports whether the tag "long" or "night" is set.
	Long = false
	// Night reports whether the tag "night" is set.
	Night = false
)
