// Package apicall checks and decodes the answers of the API, and answers questions about their
// records that both commands and libraries ask.
package apicall
