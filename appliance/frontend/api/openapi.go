package api

// GetOpenAPI returns the OpenAPI 3.1 document that describes all operations.
var GetOpenAPI = RawOp[None]{Route: "GET /v1/openapi.json", Access: User, Modes: AnyMode}
