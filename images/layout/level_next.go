//go:build redhen_next

package layout

// FormatLevel is the format level of a future release, for tests of circles that run two different
// releases.
const FormatLevel = 4
