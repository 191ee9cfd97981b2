package photosui

// What the pages for visitors share with these, so that their rows look the same.

// AspectRatioClass returns that of a Shot for a size in pixels.
func AspectRatioClass(width, height int) string { return nearestAspectClass(width, height) }

// PlaceholderIcon returns the SVG that stands for a photo or film without a picture.
func PlaceholderIcon(path string) []byte { return placeholderSVG(path) }
