//go:build night

package testtier

const (
	// Long reports whether the tag "long" or "night" is set.
	Long = true
	// Night reports whether the tag "night" is set.
	Night = true
)
