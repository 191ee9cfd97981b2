package gateway

import "strings"

// wantedWebPorts returns the ports that the router should forward to this box.
func (g *Gateway) wantedWebPorts() []uint16 {
	if g.DomainManager.PublicDomain() == "" || !strings.HasSuffix(g.Addr(), ":443") {
		return nil
	}
	return []uint16{443}
}
