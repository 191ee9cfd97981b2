package nextcloud

import (
	"cmp"
	"context"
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
	"redhen/provision/ident"
)

// notificationsPath is the OCS path from which apps fetch their notifications. redhen sends no push
// notifications. The fields, the ETag and the two ways to delete follow
// https://github.com/nextcloud/notifications/blob/0e2b579/docs/ocs-endpoint-v2.md.
const notificationsPath = "/apps/notifications/api/v2/notifications"

// ActivitySource provides what other people have done in a user's albums.
type ActivitySource interface {
	// ListUnread returns the user's unread activity, newest first, in the language of ctx.
	ListUnread(ctx context.Context, user ident.AccountID) ([]status.Notification, error)
	// MarkRead marks the user's activity entries as read if match returns true for their
	// [status.Notification.Key].
	MarkRead(ctx context.Context, user ident.AccountID, match func(key string) bool) error
}

// maxActivityNotifications is the number of activity entries that an app gets at a time.
const maxActivityNotifications = 25

// A dismissed notification about the circle stays hidden for a week, at all houses and in all of the
// user's apps. After that it is shown again if it still applies.
const (
	dismissedNotificationsProp = "redhen:dismissed" // property of the root folder; lines of "ID UNIXTIME"
	dismissDuration            = 7 * 24 * time.Hour
)

// notificationID returns the numeric ID by which apps know a notification. The ID is positive and
// fits in a Java int.
func notificationID(key string) int64 { return int64(crc32.ChecksumIEEE([]byte(key))>>2) + 1 }

// shownKey returns the key from which the ID of n is derived. A reminder changes the ID, so that
// apps announce n as new. A dismissal is stored under n.Key, and so outlasts the change.
func shownKey(n status.Notification) string {
	if n.Reminder == 0 {
		return n.Key
	}
	return fmt.Sprint(n.Key, " ", n.Reminder)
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
	return slices.DeleteFunc(all, func(n status.Notification) bool { return dismissed[notificationID(n.Key)] != 0 }), dismissed, nil
}

// listNotifications returns the user's active notifications and unread activity in the Nextcloud
// format.
func (q *request) listNotifications() (any, error) {
	notices, _, err := q.activeNotifications()
	list := []any{}
	for _, n := range notices {
		list = append(list, q.formatNotification(n, "circle"))
	}
	if err != nil || q.cfg.ActivitySource == nil {
		return list, err
	}
	unread, err := q.cfg.ActivitySource.ListUnread(i18n.NewContext(q.r.Context(), q.translator()), q.user.ID)
	for _, n := range unread[:min(len(unread), maxActivityNotifications)] {
		list = append(list, q.formatNotification(n, "album"))
	}
	return list, err
}

func (q *request) formatNotification(n status.Notification, objectType string) jsonObject {
	since := cmp.Or(n.Since, q.cfg.Now().Truncate(time.Hour))
	return jsonObject{
		"notification_id": notificationID(shownKey(n)), "app": "redhen", "user": q.user.Login, "datetime": since.UTC().Format("2006-01-02T15:04:05-07:00"),
		"object_type": objectType, "object_id": formatInt(notificationID(shownKey(n))), "link": q.origin() + n.Path, "icon": "", "actions": []any{},
		"subject": n.Title, "subjectRich": "", "subjectRichParameters": jsonObject{},
		"message": n.Text, "messageRich": "", "messageRichParameters": jsonObject{},
	}
}

// dismissNotifications dismisses the notification whose ID ends the URL path, or all notifications
// if the path has no ID. Dismissed activity counts as read, also on the web pages.
func (q *request) dismissNotifications() (any, error) {
	id, parseErr := strconv.ParseInt(path.Base(q.path), 10, 64)
	isDismissed := func(key string) bool { return parseErr != nil || notificationID(key) == id }
	if q.cfg.ActivitySource != nil {
		if err := q.cfg.ActivitySource.MarkRead(q.r.Context(), q.user.ID, isDismissed); err != nil {
			return nil, err
		}
	}
	notices, dismissed, err := q.activeNotifications()
	notices = slices.DeleteFunc(notices, func(n status.Notification) bool { return !isDismissed(shownKey(n)) })
	if err != nil || len(notices) == 0 {
		return []any{}, err
	}
	for _, n := range notices {
		dismissed[notificationID(n.Key)] = q.cfg.Now().Unix()
	}
	var lines []byte
	for _, id := range slices.Sorted(maps.Keys(dismissed)) {
		lines = fmt.Appendln(lines, id, dismissed[id])
	}
	_, err = q.user.Files.SetProps(q.r.Context(), "/", map[string][]byte{dismissedNotificationsProp: lines}, space.WriteOptions{})
	return []any{}, err
}
