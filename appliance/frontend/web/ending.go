package web

import "redhen/appliance/frontend/page"

// endPage asks a keeper whether somebody's account is to end.
func (q *request) endPage() error { return q.showEnd(q.NewForm()) }

func (q *request) showEnd(f *page.Form) error { return q.showAbout("end", f) }

// end ends an account, once the keeper has typed its name and proved to be at this screen.
func (q *request) end() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	acc, ok := q.helped()
	if !q.IsKeeper() || !ok || !f.Needs("login-name", "password") {
		return q.showEnd(f)
	}
	if f.Get("login-name") != acc.Name {
		f.Wrong("login-name", "end.name", "login", acc.Name)
		return q.showEnd(f)
	}
	if err := q.stillHere(f); err != nil {
		return q.Blamed(f, err, q.showEnd, "password")
	}
	name := q.called(acc)
	if err := q.cfg.Circle.RemoveAccount(q.R.Context(), acc.Name); err != nil {
		return q.Blamed(f, err, q.showEnd, "login-name")
	}
	q.Tell("/circle", page.Note{Text: q.Say("end.done", "name", name)})
	return nil
}
