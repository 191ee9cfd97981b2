package sitesui

import (
	"time"

	"redhen/appliance/feature/websites/templates"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/mail"
	"redhen/appliance/i18n/userinput"
)

// starterToAsk returns the starter template whose questions the form f shows. It returns nil if the
// user has not chosen a template yet, or if the template has no questions.
func starterToAsk(f *page.Form) *templates.Starter {
	starter, err := templates.Find(f.Get("starter"))
	if err != nil || len(starter.Questions) == 0 {
		return nil
	}
	return &starter
}

// readAnswers returns the answers in f to the questions of the chosen starter template. It adds an
// error to f for each invalid answer.
func readAnswers(f *page.Form) templates.Answers {
	starter, answers := starterToAsk(f), templates.Answers{}
	if starter == nil {
		return nil
	}
	for _, q := range starter.Questions {
		answer := f.Get(q.Name)
		if answer == "" {
			continue
		}
		var err error
		switch q.Kind {
		case templates.Email:
			if answer, err = mail.CleanAddress(answer); err != nil {
				f.AddError(q.Name, "site-template.wrong.email")
			}
		case templates.Date:
			day, ok := userinput.Date(answer)
			if answer = day.Format(time.DateOnly); !ok {
				f.AddError(q.Name, "site-template.wrong.date")
			}
		case templates.Time:
			clock, ok := userinput.TimeOfDay(answer)
			if answer = clock.Format("15:04"); !ok {
				f.AddError(q.Name, "site-template.wrong.time")
			}
		}
		answers[q.Name] = answer
	}
	return answers
}
