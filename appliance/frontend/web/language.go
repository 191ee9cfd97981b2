package web

import (
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
)

// speak has a person be spoken to in the language that they choose, wherever they log in;
// without one, their browsers decide.
func (q *request) speak() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	chosen := i18n.Named(f.Get("language"))
	if err := q.cfg.Tongues.Choose(q.R.Context(), q.Who.Account, chosen); err != nil {
		return err
	}
	q.Remember(chosen)
	if q.Speak(chosen); chosen == nil {
		q.Speak(i18n.Choose(q.R.Header.Get("Accept-Language"), q.Languages))
	}
	q.Tell("/me", page.Note{Text: q.Say("me.language.done")})
	return nil
}

// speakHere has this browser be spoken to in another language, while nobody is logged in.
func (q *request) speakHere() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	if chosen := i18n.Named(f.Get("language")); chosen != nil {
		q.Remember(chosen)
	}
	q.Redirect(page.LocalPath(q.PageOf()))
	return nil
}
