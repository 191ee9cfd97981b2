package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"redhen/appliance/account"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/i18n"
)

func TestAddress_ExplainsAPasswordThatWorksOnlyAtHome(t *testing.T) {
	t.Setenv("REDHEN_PASSWORD_FILE", "")
	for refusal, isExplained := range map[error]bool{account.ErrWrongOrAway: true, account.ErrWrongCredentials: false} {
		box := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			dav.WriteAuthError(w, i18n.English(), refusal, "ops.log-in", "ops.log-in.away")
		}))
		err := run(t.Context(), []string{"status", "--address", "anna@" + box.Listener.Addr().String()}, strings.NewReader("sesame\n"), io.Discard, io.Discard)
		box.Close()
		if text := userMessage(err); !strings.Contains(text, "did not accept the password of anna") || strings.Contains(text, "Password only at home") != isExplained {
			t.Errorf("%v: %s", refusal, text)
		}
	}
}
