package bucket

import "testing"

// Each key has exactly one spelling of its ID.
func FuzzParseKeyID(f *testing.F) {
	for _, seed := range []string{formatKeyID("0123456789abcdef", "00ff00ff"), "RH0123456789abcdef00ff00ff", "RH0123456789ABCDEF00FF0\u212a", "RH", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, id string) {
		if user, recordID, ok := parseKeyID(id); ok && formatKeyID(user, recordID) != id {
			t.Errorf("%q was parsed as %q and %q", id, user, recordID)
		}
	})
}
