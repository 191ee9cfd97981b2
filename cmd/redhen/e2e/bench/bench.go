// Package bench measures real boxes on a simulated wide-area network. It prints each result next to
// a baseline, which is either the theoretical limit or the result of a comparable program.
//
// The tests only print measurements, and fail only if something does not work. The methods are
// described in appliance/docs/BENCHMARKS.md.
package bench
