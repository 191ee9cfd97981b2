// Package failover tests services with real boxes, runners, Litestream and SQLite, on simulated home
// networks without a route to the outside. "make fire" destroys the house of a service. "make
// night-network" does the same with Gitea, and checks that there is only one writer after a pause,
// a network partition or a move.
package failover
