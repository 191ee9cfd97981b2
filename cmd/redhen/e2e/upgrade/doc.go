// Package upgrade contains only tests. They run circles of real processes in which the boxes have
// an earlier release, the current release or the next one, and they upgrade and downgrade boxes
// between these releases.
//
// A circle's format level says which data formats all of its boxes can read. It rises when the last
// box with an older release is upgraded or leaves.
package upgrade
