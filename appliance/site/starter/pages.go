package starter

// pages are the starters that are written in Markdown.
func pages() []Starter { return nil }
