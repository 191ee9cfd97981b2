package photosui

// The guest pages use the functions in this file so that their photo grids look the same as the
// grids of this package.

// AspectRatioClass returns the value of [Tile.AspectClass] for an image of the given size in
// pixels.
func AspectRatioClass(width, height int) string { return nearestAspectClass(width, height) }

// PlaceholderIcon returns the SVG image that is shown for a photo or video that has no thumbnail.
func PlaceholderIcon(path string) []byte { return placeholderSVG(path) }
