package caldav_test

import (
	"testing"

	"redhen/appliance/files/space"
)

// Earlier versions issued the ctag as the sync token.
func TestSyncCollection_TokenOfEarlierVersion(t *testing.T) {
	a := newTestClient(t)
	a.createItem(personalAddressBook+"a.vcf", vCardObject("a", "FN:Ann"))
	token := a.propfind(personalAddressBook, "0", "S:getctag").propValue(personalAddressBook, "getctag")
	sync := func(userAgent string) testResponse {
		body := xmlDocument("sync-collection", "<sync-token>"+token+"</sync-token>"+propElement("getetag"))
		return a.send("REPORT", personalAddressBook, body, "User-Agent", userAgent)
	}
	assertEqual(t, sync("").responseNames(), "")
	assertEqual(t, sync("").syncToken(), a.syncCollection(personalAddressBook, "").syncToken())

	a.send("DELETE", personalAddressBook+"a.vcf", "").expect(204)
	sync("Thunderbird/140.0").expect(400, "<d:valid-sync-token/>")
	sync("iOS/18.1 (22B83) dataaccessd/1.0").expect(403, "<d:valid-sync-token/>")

	a.files = space.New(space.Config{Store: a.store, Account: "robin", ReadOnly: true})
	sync("Thunderbird/140.0").expect(207, "<d:sync-token/>")
	sync("DAVx5/4.4").expect(400, "<d:valid-sync-token/>")
}
