// Package gather lets a store read many ranges of objects in one round trip, or with one system call. A disk that
// was written at random has one range for each block.
//
// # What it promises
//
// A gathered read is only a shortcut. It reports no errors: the caller reads each part that is not done with Get, which finds out whether the object is
// missing, damaged or only unavailable.
//
// # What it assumes
//
// The caller verifies the bytes, as it does after Get.
//
// # Concurrency
//
// A [Store] may be called from any goroutine. The parts belong to the store until the call returns.
package gather
