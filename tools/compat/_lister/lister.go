// This file is compiled into cmd/graven by ../commands.go. The program then prints what scripts may
// rely on, one fact a line, and exits. root.go or root07.go connects it with the program.

package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func init() {
	listFacts(listedRoot(), "")
	os.Exit(0)
}

func listFacts(c *cobra.Command, parent string) {
	for _, name := range append([]string{c.Name()}, c.Aliases...) {
		command := parent + name
		fmt.Println(command)
		listFlag := func(f *pflag.Flag) {
			flag := command + " --" + f.Name
			fmt.Println(flag)
			fmt.Printf("%s: has the type %s\n", flag, f.Value.Type())
			fmt.Printf("%s: has the default %q\n", flag, f.DefValue)
			if f.Shorthand != "" {
				fmt.Printf("%s: has the shorthand -%s\n", flag, f.Shorthand)
			}
			if f.NoOptDefVal != "" {
				fmt.Printf("%s: means %q without a value\n", flag, f.NoOptDefVal)
			} else {
				fmt.Printf("%s: takes the next argument as its value\n", flag)
			}
			if listedAsSetting(f) {
				fmt.Printf("%s: can be set by a variable or the config file\n", flag)
			}
		}
		c.LocalFlags().VisitAll(listFlag)
		c.InheritedFlags().VisitAll(listFlag)
		for _, sub := range c.Commands() {
			listFacts(sub, command+" ")
		}
	}
}
