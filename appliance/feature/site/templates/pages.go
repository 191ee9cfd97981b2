package templates

// markdownStarters returns the starter templates for sites that are written in Markdown.
func markdownStarters() []Starter {
	return []Starter{
		{"page", "starter.page", "starter.page.about"},
		{"club", "starter.club", "starter.club.about"},
		{"invitation", "starter.invitation", "starter.invitation.about"},
	}
}
