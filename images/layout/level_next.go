//go:build redhen_next

package layout

// FormatLevel is that of a release to come, for tests of circles with two releases.
const FormatLevel = 4
