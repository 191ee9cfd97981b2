//go:build long

package container

import "net/netip"

const RunRoot = runRoot

// Addr returns the address of the program.
func (n *Network) Addr() netip.Addr { return n.endpoints[0].addr }

// LinkName returns the name of the box's interface, which is also that of the firewall table.
func (n *Network) LinkName() string { return n.endpoints[0].link }

// Run calls f in the network namespace of the program.
func (n *Network) Run(f func() error) error { return n.endpoints[0].namespace.run(f) }

// RemoveFailSafe deletes the table that cuts the program off while its firewall is missing.
func (n *Network) RemoveFailSafe() error { return n.failSafe.close() }

// ConnectionLimit lets a test lower the limit, which a network namespace cannot do in the kernel.
var ConnectionLimit = &connectionLimit

// MaxStall lets a test shorten the time for which the process that runs containers may hang.
var MaxStall = &maxStall
