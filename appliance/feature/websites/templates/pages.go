package templates

// markdownStarters returns the starter templates for sites that are written in Markdown.
func markdownStarters() []Starter {
	intro, email := Question{"intro", "starter.ask.intro", Line}, Question{"email", "starter.ask.email", Email}
	return []Starter{
		{"page", "starter.page", "starter.page.about", []Question{
			intro,
			{"about", "starter.ask.about", Paragraphs},
			{"hours", "starter.ask.hours", Paragraphs},
			{"address", "starter.ask.address", Line},
			email,
		}},
		{"club", "starter.club", "starter.club.about", []Question{
			intro,
			{"meetings", "starter.ask.meetings", Line},
			{"place", "starter.ask.venue", Line},
			{"joining", "starter.ask.joining", Paragraphs},
			{"news", "starter.ask.news", Line},
			email,
		}},
		{"invitation", "starter.invitation", "starter.invitation.about", []Question{
			{"date", "starter.ask.date", Date},
			{"time", "starter.ask.time", Time},
			{"place", "starter.ask.place", Line},
			{"email", "starter.ask.replies", Email},
			{"deadline", "starter.ask.deadline", Date},
			{"message", "starter.ask.message", Paragraphs},
		}},
	}
}
