// Package hostreport is the record by which the managers of `graven cluster` tell the API servers
// what they fail to do.
//
// A member's manager asks all hosts, and writes the record about every 10 seconds. Other clusters have no such record.
// It is JSON; readers ignore members that they don't know.
package hostreport
