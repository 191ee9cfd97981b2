// Command crash replaces redhen in update tests. It simulates a release that fails to start.
package main

import "os"

func main() { os.Exit(1) }
