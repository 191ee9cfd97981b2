// Package hosted tests hosted services from end to end: real boxes run real programs with crun, and
// people use them through the pages, as a browser without JavaScript does.
//
// Each test needs root, and runs in its own namespaces, which have no route to the internet. It
// builds its images from this machine's programs, and starts its own registry, DNS server and
// certificate authority.
package hosted
