//go:build night

package testtier

const (
	// Long reports whether the build tag "long" or "night" is set, which enables the slower tests.
	Long = true
	// Night reports whether the build tag "night" is set, which enables the slowest tests.
	Night = true
)
