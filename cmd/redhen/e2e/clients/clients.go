// Package clients contains only end-to-end tests, which exercise redhen under real conditions. The
// boxes are real processes on real disks, and the clients are the programs that users run. Faults
// such as a killed box, a full disk or a flipped byte really happen instead of being mocked. The
// tests need the build tag e2e.
package clients
