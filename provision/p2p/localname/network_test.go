//go:build long

package localname

import (
	"testing"

	"redhen/provision/testtier"
)

// runInNetworkNamespace keeps a test's multicast traffic off the machine's network. It runs the
// test again in a child process that has its own network namespace. It returns true in the child
// process and false in the parent.
func runInNetworkNamespace(t *testing.T) bool {
	if !testtier.RunInNetworkNamespace(t) {
		return false
	}
	testtier.RunIP(t, "link add lan type veth peer name port", "addr add 192.0.2.7/24 dev lan",
		"link set lo up", "link set lan up", "link set port up", "route add default dev lan")
	return true
}
