// Package arm64bench counts the instructions that hashing, encryption, checksums and thumbnails take
// on the processors of a Raspberry Pi 4 and 5. "make bench-arm64" runs it.
//
// The test compiles itself for arm64, and runs each workload in that program under QEMU. The plugin
// in testdata counts the instructions. It fails if a processor takes a slower path than it could. The
// results are in appliance/docs/BENCHMARKS.md.
package arm64bench
