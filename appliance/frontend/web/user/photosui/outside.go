package photosui

// What the pages for visitors share with these, so that their rows look the same.

// Shape returns that of a Shot for a size in pixels.
func Shape(width, height int) string { return shapeOf(width, height) }

// Icon returns the SVG that stands for a photo or film without a picture.
func Icon(path string) []byte { return icon(path) }
