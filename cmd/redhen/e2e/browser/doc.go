// Package browser has only tests: redhen as people meet it, in a real browser that
// plays a phone, at boxes that are real processes. It keeps a picture of every page
// in out/screens. The build tag e2e selects the main stories on one screen; adding night
// selects all stories, on phone and desktop, light and dark.
package browser
