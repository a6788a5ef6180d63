package damagetext

import "fmt"

// OfBackups returns the text for a volume's damaged backups in one target. all is a number with its noun, and newest is
// the time of the newest damaged backup.
func OfBackups(damaged int, all, newest string) string {
	return fmt.Sprintf("%d of %s can't be restored, up to that of %s", damaged, all, newest)
}

// SparesNoBackup reports whether a text of [OfBackups] says that all backups are damaged.
func SparesNoBackup(text string) bool {
	var damaged, all int
	_, err := fmt.Sscanf(text, "%d of %d", &damaged, &all)
	return err == nil && damaged == all
}
