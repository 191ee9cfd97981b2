package boot

import (
	"context"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/apps/nextcloud"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/handovers/handover"
	"redhen/appliance/feature/maintenance/drill"
	"redhen/appliance/feature/merges/circlemerge"
	"redhen/appliance/feature/photos/photolib"
	serviceregistry "redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/servicehost"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/feature/sitehost/access"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/feature/splits/circlesplit"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/frontend/gateway"
	"redhen/appliance/health/alert"
	"redhen/appliance/health/monitor"
	"redhen/appliance/public/trafficcap"
	"redhen/appliance/system/disklock"
	"redhen/appliance/system/firstboot"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/raftnode"
)

// The following accessors are for programs that provide their own frontends. They are valid from
// Open until Run returns.

// Circle returns the component through which users administer the circle.
func (a *Appliance) Circle() *circle.Circle { return a.circle }

// FirstBoot returns the component that applies the settings on the SD card and reports its
// progress.
func (a *Appliance) FirstBoot() *firstboot.Setup { return a.firstBoot }

// Authenticator returns the component that authenticates users.
func (a *Appliance) Authenticator() *account.Authenticator { return a.authenticator }

// TrafficTracker returns the component that counts and limits the internet traffic.
func (a *Appliance) TrafficTracker() *trafficcap.Tracker { return a.trafficTracker }

// RejoinManager returns the component through which boxes that were removed from the circle rejoin it.
func (a *Appliance) RejoinManager() *rejoin.Manager { return a.rejoinManager }

// DrillRunner returns the component that runs the circle's fire drills, which are tests in which one
// house pretends to be lost.
func (a *Appliance) DrillRunner() *drill.Runner { return a.drillRunner }

// RaftNode returns the Raft node, which runs this box's replicas.
func (a *Appliance) RaftNode() *raftnode.Node { return a.raftNode }

// Host returns the p2p host, which maintains the connections to the other boxes.
func (a *Appliance) Host() *p2p.Host { return a.p2pHost }

// StatusMonitor returns the component that reports the health of the circle as this box sees it.
func (a *Appliance) StatusMonitor() *monitor.Monitor { return a.statusMonitor }

// Space returns an account's view of the named space. It returns [space.ErrNotFound] if the account
// has no access to a space of that name.
func (a *Appliance) Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error) {
	return a.spaceProvider.Space(ctx, account, name)
}

// Gateway returns the component that makes the box reachable under the circle's public name.
func (a *Appliance) Gateway() *gateway.Gateway { return a.gateway }

// Services returns the registry of the external programs that use the circle.
func (a *Appliance) Services() serviceregistry.Registry {
	return serviceregistry.NewRegistry(a.Sites(), a.boxIdentity.ID, a.gateway.Vault)
}

// Albums returns the albums and shared folders of the circle.
func (a *Appliance) Albums() album.Albums { return a.spaceProvider.Albums() }

// Sites returns the websites of the circle.
func (a *Appliance) Sites() site.Sites { return a.spaceProvider.Sites() }

// Operations returns the operations through which commands and pages administer the box.
func (a *Appliance) Operations() *ops.Registry { return a.operations }

// AlertNotifier returns the component that alerts users who do not look at the web UI.
func (a *Appliance) AlertNotifier() *alert.Notifier { return a.alertNotifier }

// Buckets returns the S3 buckets of the circle.
func (a *Appliance) Buckets() bucket.Buckets { return bucket.New(a.raftNode) }

// HandoverManager returns the component that transfers a box to a new keeper.
func (a *Appliance) HandoverManager() *handover.Manager { return a.handoverManager }

// MergeCoordinator returns the component that handles circle merges on this box.
func (a *Appliance) MergeCoordinator() *circlemerge.Coordinator { return a.mergeCoordinator }

// SplitManager returns the component that handles circle splits on this box.
func (a *Appliance) SplitManager() *circlesplit.Manager { return a.splitManager }

// NextcloudHandler returns the frontend for Nextcloud apps.
func (a *Appliance) NextcloudHandler() *nextcloud.Frontend { return a.nextcloudHandler }

// Organizer returns the calendars and address books of the circle, or nil if HTTP is disabled.
func (a *Appliance) Organizer() *organizer.Organizer { return a.frontendServices.organizer }

// PhotoLibrary returns the photo library of all spaces, which the web UI uses.
func (a *Appliance) PhotoLibrary() *photolib.Library { return a.frontendServices.photoLibrary }

// ShareLinks returns the share links of the circle, or nil if HTTP is disabled.
func (a *Appliance) ShareLinks() *sharelink.Manager { return a.shareLinks }

// DiskLock returns the manager of the box's disk key.
func (a *Appliance) DiskLock() *disklock.Manager { return a.diskLock }

// PageAccess returns the declared access of each route of the web UI.
func (a *Appliance) PageAccess() map[string]string { return a.webServer.RouteAccess() }

// ServiceHost returns the component that hosts services at this box.
func (a *Appliance) ServiceHost() *servicehost.Host { return a.serviceHost }

// SiteGate returns the access control gate of the hosted sites, or nil if HTTP is disabled.
func (a *Appliance) SiteGate() *access.Gate { return a.siteGate }
