// Package upgrade has only tests: circles of real processes in which boxes run the first
// release, the one that is and the one to come, and the ways from one to the other and back.
package upgrade
