// Package oidcui serves the pages on which users log in to services and out of them with OpenID
// Connect, and the page on which they choose their email addresses for services.
package oidcui

import "embed"

//go:embed templates
var templates embed.FS
