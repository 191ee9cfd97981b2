package nextcloud

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

// notificationsPath is the OCS path from which apps fetch their notifications. redhen sends no push
// notifications.
const notificationsPath = "/apps/notifications/api/v2/notifications"

// A dismissed notification stays hidden for a week, at all houses and in all of the user's apps.
// After that it is shown again if it still applies.
const (
	dismissedNotificationsProp = "redhen:dismissed" // property of the root folder; lines of "ID UNIXTIME"
	dismissDuration            = 7 * 24 * time.Hour
)

// notificationID returns the numeric ID by which apps know a notification. The ID is positive and
// fits in a Java int.
func notificationID(n status.Notification) int64 {
	return int64(crc32.ChecksumIEEE([]byte(n.Key))>>2) + 1
}

// activeNotifications returns the notifications that the user must see and has not dismissed. It
// also returns the Unix times at which the other notifications were dismissed, by ID.
func (q *request) activeNotifications() ([]status.Notification, map[int64]int64, error) {
	all, err := q.cfg.ListNotifications(q.r.WithContext(i18n.NewContext(q.r.Context(), q.translator())), q.user.ID, q.user.Login)
	if err != nil || len(all) == 0 {
		return nil, nil, err
	}
	root, _ := q.user.Files.Stat(q.r.Context(), "/") // ignore errors: notifications matter most when the files are unreadable
	dismissed := map[int64]int64{}
	for line := range strings.Lines(string(root.Props[dismissedNotificationsProp])) {
		var id, dismissedAt int64
		if _, err := fmt.Sscan(line, &id, &dismissedAt); err == nil && q.cfg.Now().Sub(time.Unix(dismissedAt, 0)).Abs() < dismissDuration {
			dismissed[id] = dismissedAt
		}
	}
	return slices.DeleteFunc(all, func(n status.Notification) bool { return dismissed[notificationID(n)] != 0 }), dismissed, nil
}

// listNotifications returns the user's active notifications in the Nextcloud format.
func (q *request) listNotifications() (any, error) {
	notices, _, err := q.activeNotifications()
	list := []any{}
	for _, n := range notices {
		since := cmp.Or(n.Since, q.cfg.Now().Truncate(time.Hour))
		list = append(list, jsonObject{
			"notification_id": notificationID(n), "app": "redhen", "user": q.user.Login, "datetime": since.UTC().Format("2006-01-02T15:04:05-07:00"),
			"object_type": "circle", "object_id": formatInt(notificationID(n)), "link": q.origin() + n.Path, "icon": "", "actions": []any{},
			"subject": n.Title, "subjectRich": "", "subjectRichParameters": jsonObject{},
			"message": n.Text, "messageRich": "", "messageRichParameters": jsonObject{},
		})
	}
	return list, err
}

// dismissNotifications dismisses the notification whose ID ends the URL path, or all notifications
// if the path has no ID.
func (q *request) dismissNotifications() (any, error) {
	notices, dismissed, err := q.activeNotifications()
	id, parseErr := strconv.ParseInt(path.Base(q.path), 10, 64)
	notices = slices.DeleteFunc(notices, func(n status.Notification) bool { return parseErr == nil && notificationID(n) != id })
	if err != nil || len(notices) == 0 {
		return []any{}, err
	}
	for _, n := range notices {
		dismissed[notificationID(n)] = q.cfg.Now().Unix()
	}
	var lines []byte
	for _, id := range slices.Sorted(maps.Keys(dismissed)) {
		lines = fmt.Appendln(lines, id, dismissed[id])
	}
	_, err = q.user.Files.SetProps(q.r.Context(), "/", map[string][]byte{dismissedNotificationsProp: lines}, space.WriteOptions{})
	return []any{}, err
}
