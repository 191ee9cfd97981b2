package starter

// apps are the starters in which visitors share something.
func apps() []Starter { return nil }
