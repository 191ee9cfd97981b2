package photosui

// The guest pages use the functions in this file so that their photo grids look the same as the
// grids of this package.
