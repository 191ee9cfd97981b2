package page

import (
	"context"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/i18n"
	"redhen/provision/sleep"
)

func TestTimeout_IsExplainedByMissingMajority(t *testing.T) {
	timeout := fmt.Errorf("commit: %w", context.DeadlineExceeded)
	for isPartitioned, key := range map[bool]string{false: "error.late", true: "error.apart"} {
		q := &Request{Renderer: &Renderer{}, R: httptest.NewRequest("GET", "/", nil), Translator: i18n.English()}
		q.IsPartitioned = func() bool { return isPartitioned }
		form := q.NewForm()
		form.SetError(timeout)
		for _, got := range []string{q.ErrorMessage(timeout), form.Error} {
			if !strings.Contains(got, q.TranslateWithLinks(key)) {
				t.Errorf("partitioned %t: got %q, want %s", isPartitioned, got, key)
			}
		}
	}
}

func TestCommitTimeout_DoesNotCountPasswordCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := &Request{Renderer: &Renderer{}, R: httptest.NewRequest("POST", "/", strings.NewReader("password=secret"))}
		q.R.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		q.Login = func(ctx context.Context, _, _ string) (string, account.Session, error) {
			return "", account.Session{}, sleep.For(ctx, 2*commitTimeout)
		}
		err := WithCommitTimeout(func(q *Request) error {
			if err := q.Confirm(); err != nil {
				return err
			}
			if deadline, _ := q.R.Context().Deadline(); time.Until(deadline) != commitTimeout {
				t.Errorf("%v remain for the commit, want %v", time.Until(deadline), commitTimeout)
			}
			return nil
		})(q)
		if err != nil {
			t.Error(err)
		}
	})
}
