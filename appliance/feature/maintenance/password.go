package maintenance

import "redhen/appliance/frontend/page"

// confirmPassword is [page.Request.Confirm] for a page with several forms, each of which needs its
// own name for the password field. If ok is false, it has responded by calling rerender, and the
// handler must return err.
func confirmPassword(q *page.Request, f *page.Form, field string, rerender func(*page.Form) error) (ok bool, err error) {
	q.R.PostForm.Set("password", f.Get(field))
	if err = q.Confirm(); err == nil {
		return true, nil
	}
	if !f.SetError(err, "password") {
		return false, err
	}
	if text, found := f.FieldErrors["password"]; found {
		f.FieldErrors = map[string]string{field: text}
	}
	return false, rerender(f)
}
