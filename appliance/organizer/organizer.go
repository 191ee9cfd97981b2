// Package organizer is the calendars and address books of a person: folders of their space.
package organizer

// Organizer reads and writes the calendars and address books of all people at one box.
type Organizer struct{}

// New returns the organizer of a box.
func New() *Organizer { return &Organizer{} }
