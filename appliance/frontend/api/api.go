// Package api has the types with which administrative operations are declared, and their Go client.
// A declaration names the route, the request, the response and who may call the operation. Package
// boxapi declares the operations of every box, and each feature declares its own. Package ops runs
// them for both commands and pages, and package apiserver serves them as JSON over HTTP.
//
// Anyone who can open the Unix socket in the box's state directory is treated as the machine's
// administrator and needs no login. Over the network, an account may do what its pages allow.
//
// # Terms
//
//   - A space is a tree of files, such as the files of one user, an album, or a site.
//   - A ticket is an invitation that lets one box join the circle.
//   - To claim a new box is to become its keeper.
//   - A gift is a box that a keeper prepares for a friend.
//   - In a drill, a house goes silent to test that the circle works without it.
//   - In a takeover, the circle continues without lost houses that it needed for a quorum.
//   - A box retires when it leaves the circle voluntarily.
//   - A scrub rereads all stored data to detect corruption.
//   - A journal is the file that holds the writes of a box that no other house has yet.
//   - The format level determines which data formats all boxes of the circle can read.
package api

// ToggleRequest is a request to turn a setting on or off.
type ToggleRequest struct {
	On bool `json:"on"`
}

// UserRequest names only the user who acts.
type UserRequest struct {
	As string `json:"-" query:"as" self:"true"` // a login name
}
