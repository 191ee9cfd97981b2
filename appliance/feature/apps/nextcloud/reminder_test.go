package nextcloud_test

import (
	"strings"
	"testing"

	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/status"
)

func TestNotifications_ReminderIsNewUnlessDismissed(t *testing.T) {
	const at = "/ocs/v2.php/apps/notifications/api/v2/notifications"
	phone := newTestEnv(t).newClient(iPhoneAgent)
	fetch := func(reminder int64) pagetest.Response {
		phone.notices = []status.Notification{{Key: "a", Title: "Elm Road is away.", Reminder: reminder}}
		return phone.expectStatus(200, "GET", at, "", "Accept", "application/json")
	}
	first, second := fetch(0), fetch(1)
	if id := "ocs/data/0/notification_id"; jsonValue(first, id) == jsonValue(second, id) {
		t.Errorf("the reminder has the old ID: %s", second.Body)
	}
	phone.expectStatus(200, "DELETE", at+"/"+jsonValue(second, "ocs/data/0/object_id").(string), "")
	if got := fetch(2); !strings.Contains(got.Body, `"data":[]`) {
		t.Errorf("a reminder has ended the week of the dismissal: %s", got.Body)
	}
}
