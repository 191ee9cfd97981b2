package account

import (
	"testing"
	"time"
)

func TestSingleUseTokens_WorkOnceInAnySpelling(t *testing.T) {
	w := newTestEnv(t)
	a, user := w.authenticatorOnBox(1), w.accountByLogin("hen1")
	_, session := a.startSession(user)
	ticket, err := a.IssueScopedTicket(session, "eggs")
	if err != nil {
		t.Fatal(err)
	}
	for token, use := range map[string]func(string) bool{
		w.issueCode(PurposeLogin, time.Hour):        func(s string) bool { _, _, err := a.LoginByCode(s); return err == nil },
		w.issueCode(PurposeConfirmation, time.Hour): func(s string) bool { return a.UseConfirmation(s, user.ID) },
		ticket: func(s string) bool { _, err := a.RedeemScopedTicket(s, "eggs", time.Hour); return err == nil },
	} {
		if !use(token + "\n") {
			t.Errorf("%s does not work when it is pasted with a line break", token)
		}
		for _, spelling := range []string{token, token + "\n", token + "\r\n", "\r" + token, token[:9] + "\n" + token[9:], token + "=", token + " "} {
			if _, err := a.VerifyCode(spelling); err == nil || use(spelling) {
				t.Errorf("%q works again", spelling)
			}
		}
	}
}
