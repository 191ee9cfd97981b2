package templates

// markdownStarters returns the starter templates for sites that are written in Markdown.
func markdownStarters() []Starter {
	intro, email := Question{"intro", "site-template.ask.intro", Line}, Question{"email", "site-template.ask.email", Email}
	return []Starter{
		{"page", "site-template.page", "site-template.page.about", []Question{
			intro,
			{"about", "site-template.ask.about", Paragraphs},
			{"hours", "site-template.ask.hours", Paragraphs},
			{"address", "site-template.ask.address", Line},
			email,
		}},
		{"club", "site-template.club", "site-template.club.about", []Question{
			intro,
			{"meetings", "site-template.ask.meetings", Line},
			{"place", "site-template.ask.venue", Line},
			{"joining", "site-template.ask.joining", Paragraphs},
			{"news", "site-template.ask.news", Line},
			email,
		}},
		{"invitation", "site-template.invitation", "site-template.invitation.about", []Question{
			{"date", "site-template.ask.date", Date},
			{"time", "site-template.ask.time", Time},
			{"place", "site-template.ask.place", Line},
			{"email", "site-template.ask.replies", Email},
			{"deadline", "site-template.ask.deadline", Date},
			{"message", "site-template.ask.message", Paragraphs},
		}},
	}
}
