package templates

// markdownStarters returns the starters that are written in Markdown.
func markdownStarters() []Starter {
	return []Starter{
		{"page", "starter.page", "starter.page.about"},
		{"club", "starter.club", "starter.club.about"},
		{"invitation", "starter.invitation", "starter.invitation.about"},
	}
}
