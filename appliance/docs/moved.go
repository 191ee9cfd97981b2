package docs

import (
	"maps"
	"slices"
	"strings"
)

// movedPages maps the address that a page had in an earlier release to its present address. Both are
// relative to [URLPrefix]. A target has no fragment, so that the browser keeps that of the old link.
var movedPages = map[string]string{
	"operator/dead-card":   "operator/lost-box",
	"operator/full-disk":   "operator/disks",
	"operator/larger-disk": "operator/disks",
	"operator/lost-house":  "operator/lost-box",
	"operator/two-houses":  "operator/lost-box",
}

// movedSections is like movedPages, for sections. It lists those that have another heading now, or
// did not move together with their page.
var movedSections = map[string]string{
	"guide/calendar#add-an-event":                                               "guide/calendar#add-change-or-delete-an-event",
	"guide/calendar#change-or-delete-an-event":                                  "guide/calendar#add-change-or-delete-an-event",
	"guide/photos#add-a-caption-or-correct-the-date":                            "guide/photos#rotate-a-photo-or-edit-its-caption-date-or-place",
	"guide/photos#add-a-place":                                                  "guide/photos#rotate-a-photo-or-edit-its-caption-date-or-place",
	"guide/photos#play-a-slideshow":                                             "guide/photos#find-and-edit-photos",
	"guide/photos#rotate-a-photo-or-mark-a-favourite":                           "guide/photos#rotate-a-photo-or-edit-its-caption-date-or-place",
	"guide/photos#select-several-photos":                                        "guide/photos#select-download-or-delete-photos",
	"guide/photos#zoom-to-months-and-years":                                     "guide/photos#find-and-edit-photos",
	"guide/recovery#after-a-fire-a-lost-phone-or-a-forgotten-password":          "guide/recovery#broken-box-fire-lost-phone-or-forgotten-password",
	"operator/apps#albums-and-share-links":                                      "operator/apps#when-links-stop-working",
	"operator/apps#files-and-webdav":                                            "operator/apps#connect-a-network-drive",
	"operator/apps#files-apps-and-websites":                                     "operator/apps#apps-sync-and-webdav",
	"operator/backups#stop-backing-up-to-a-target":                              "operator/backups#stop-backing-up",
	"operator/backups#when-a-target-is-full":                                    "operator/backups#there-is-no-room-for-the-backup",
	"operator/buckets#buckets":                                                  "operator/buckets#s3-buckets",
	"operator/container#run-a-box-in-a-container":                               "operator/container#run-a-box-in-docker-or-on-a-nas",
	"operator/dead-card#a-box-has-lost-its-key-or-circle-state":                 "operator/lost-box#a-box-has-lost-its-key-or-account-data",
	"operator/dead-card#an-sd-card-or-disk-has-failed":                          "operator/lost-box#the-computer-sd-card-or-disk-is-broken",
	"operator/dead-card#check-a-box-that-still-runs":                            "operator/disks#check-a-disk-for-damage",
	"operator/dead-card#lost-files":                                             "operator/disks#a-file-is-damaged",
	"operator/dead-card#replace-failed-hardware":                                "operator/lost-box#the-computer-sd-card-or-disk-is-broken",
	"operator/dead-card#reset-the-box":                                          "operator/lost-box#reset-a-damaged-box",
	"operator/dead-card#restore-from-an-old-copy":                               "operator/disks#restore-from-an-old-copy",
	"operator/export#captions-places-and-hidden-photos":                         "reference/export#captions-places-and-hidden-photos",
	"operator/export#leave-a-circle":                                            "operator/leave#leave-a-circle",
	"operator/export#reset-a-box":                                               "operator/leave#reset-a-box",
	"operator/export#uninstall":                                                 "operator/leave#uninstall",
	"operator/export#what-the-owner-is-told":                                    "reference/export#what-the-owner-is-told",
	"operator/full-disk#add-storage":                                            "operator/disks#a-disk-is-full",
	"operator/full-disk#delete-files-permanently":                               "operator/disks#a-disk-is-full",
	"operator/full-disk#what-a-full-box-does-by-itself":                         "reference/storage#what-a-full-box-does-by-itself",
	"operator/handover#limits":                                                  "operator/handover#inherit-the-boxes-of-a-keeper-who-has-died",
	"operator/hardware#opening-the-sd-card-on-a-computer":                       "operator/hardware#open-the-sd-card-on-a-computer",
	"operator/hosting#example-install-a-wiki-update-it-and-go-back":             "operator/hosting#example-install-a-wiki",
	"operator/hosting#hosting-programs":                                         "operator/hosting#host-a-program",
	"operator/hosting#look-after-it":                                            "operator/hosting#stop-move-or-inspect-a-program",
	"operator/larger-disk#a-flashed-box":                                        "operator/disks#move-to-a-larger-disk",
	"operator/larger-disk#another-linux-machine":                                "operator/disks#move-an-installed-box",
	"operator/lost-house#bring-lost-files-back-from-a-backup":                   "operator/restore#bring-back-files-that-were-lost-with-a-box",
	"operator/lost-house#if-nobody-does-anything":                               "operator/offline#if-nobody-does-anything",
	"operator/lost-house#missing-changes":                                       "operator/lost-box#recent-uploads-are-missing",
	"operator/merge-split#how-two-histories-are-merged":                         "reference/merging",
	"operator/monitoring#monitoring":                                            "operator/monitoring#alerts-and-monitoring",
	"operator/network#change-or-remove-the-name":                                "operator/network#change-or-remove-the-web-address",
	"operator/network#get-a-public-name":                                        "operator/network#get-a-web-address",
	"operator/network#ports-nat-and-remote-access":                              "operator/network#network-ports-and-remote-access",
	"operator/passwords#restore-a-keepers-right-to-sign":                        "operator/passwords#restore-voting-rights",
	"operator/relay#back-up-or-move-a-relay":                                    "operator/relay#update-back-up-or-move-a-relay",
	"operator/relay#what-an-operator-can-do":                                    "operator/relay#invite-circles",
	"operator/restore#get-one-folder-back":                                      "operator/restore#get-a-file-or-folder-back",
	"operator/runners#without-a-public-name":                                    "operator/runners#without-a-web-address",
	"operator/services#when-the-public-name-changes":                            "operator/services#when-the-web-address-changes",
	"operator/storage#a-disk-was-disconnected":                                  "operator/disks#a-disk-was-disconnected",
	"operator/storage#a-second-box-in-a-house":                                  "operator/houses#add-a-second-box-to-a-house",
	"operator/storage#scrubbing":                                                "operator/disks#check-a-disk-for-damage",
	"operator/storage#set-quotas":                                               "operator/storage#set-storage-limits",
	"operator/storage#trash-and-older-versions":                                 "operator/storage#recently-deleted-and-older-versions",
	"operator/troubleshooting#other-problems":                                   "operator/troubleshooting#troubleshooting",
	"operator/two-houses#a-circle-of-two-houses":                                "operator/lost-box#take-over-when-too-few-houses-are-left",
	"operator/two-houses#if-both-sides-took-over":                               "operator/merge-split#if-both-sides-took-over",
	"operator/two-houses#if-the-surviving-box-is-a-gift-that-nobody-has-set-up": "operator/lost-box#if-the-takeover-is-refused",
	"operator/two-houses#if-the-surviving-box-is-locked":                        "operator/lost-box#if-the-takeover-is-refused",
	"operator/two-houses#inherit-the-last-box":                                  "operator/handover#inherit-the-last-box",
	"operator/two-houses#let-a-lost-box-rejoin":                                 "operator/lost-box#if-the-old-box-turns-up-again",
	"operator/two-houses#take-over":                                             "operator/lost-box#take-over-when-too-few-houses-are-left",
	"operator/two-houses#what-works-while-you-wait":                             "operator/offline#what-works-while-you-wait",
	"reference/backups#restores":                                                "reference/backups#details-of-restores",
	"reference/faults#public-name":                                              "reference/faults#web-address",
	"reference/faults#restored-or-forgetful-disks":                              "reference/faults#disks-that-have-lost-recent-data",
	"reference/limits#sites":                                                    "reference/limits#websites",
	"reference/settings#how-a-box-reads-its-card":                               "reference/settings#how-a-box-reads-its-sd-card",
	"THREAT-MODEL#a-hosted-site":                                                "THREAT-MODEL#a-hosted-website",
}

// oldAnchor is a fragment with which links to an earlier release's manual arrive at a page.
type oldAnchor struct {
	ID        string
	path      string // the URL path of the page that has the section now
	sectionID string // empty if the section has become a page
}

// Target returns the present address of the section.
func (a oldAnchor) Target() string { return strings.TrimSuffix(a.path+"#"+a.sectionID, "#") }

// presentPath returns the URL path at which a page is served now.
func presentPath(address string) string {
	if target, ok := movedPages[strings.TrimPrefix(address, URLPrefix)]; ok {
		return URLPrefix + target
	}
	return address
}

// oldAnchorsAt returns the old fragments that the page at a URL path must answer. A browser does not
// send the fragment, so the server cannot redirect by it.
func oldAnchorsAt(address string) (anchors []oldAnchor) {
	for _, old := range slices.Sorted(maps.Keys(movedSections)) {
		oldPath, id, _ := strings.Cut(URLPrefix+old, "#")
		if presentPath(oldPath) != address {
			continue
		}
		path, sectionID, _ := strings.Cut(URLPrefix+movedSections[old], "#")
		anchors = append(anchors, oldAnchor{ID: id, path: path, sectionID: sectionID})
	}
	return anchors
}
