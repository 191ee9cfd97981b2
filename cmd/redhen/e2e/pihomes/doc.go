// Package pihomes tests redhen's main job from end to end: two families keep their photos in each
// other's houses. Each box is the Raspberry Pi image in QEMU, each router is the kernel's NAT with
// dnsmasq, and each phone is a real browser. The boxes can find each other only through libtorrent
// nodes. The network consists of namespaces and has no route to the internet.
//
// The test needs root. It leaves the consoles and logs of the boxes, the DNS logs and packet
// captures of the routers, and screenshots in out/pihomes. It builds out/pihomes.img, unless the
// environment variable REDHEN_PI_IMAGE holds the absolute path of an image.
package pihomes
