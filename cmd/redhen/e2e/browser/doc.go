// Package browser contains only end-to-end tests. They use redhen as its users do: in a real
// browser that emulates a phone, against boxes that are real processes. The tests save a screenshot
// of every page in out/screens.
//
// The build tag e2e selects the main scenarios at one screen size. Adding the tag night selects all
// scenarios, at phone and desktop size and in the light and dark colour schemes.
package browser
