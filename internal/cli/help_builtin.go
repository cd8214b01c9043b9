package cli

import "github.com/spf13/cobra"

// builtinHelp replaces the help of the commands that cobra adds, because cobra's texts have no
// Example and contain Markdown. The key is the name of the command.
var builtinHelp = map[string]struct{ short, example, long string }{
	"help": {
		short:   "Show the help of a command",
		example: "  anarchon help store setup",
	},
	"completion": {
		short:   "Print a script that completes commands and flags in a shell",
		example: "  source <(anarchon completion bash)",
	},
	"bash": {
		short:   "Print the completion script for bash",
		example: "  source <(anarchon completion bash)",
		long:    "Add that line to ~/.bashrc to keep completion. It needs the package bash-completion.",
	},
	"zsh": {
		short:   "Print the completion script for zsh",
		example: "  source <(anarchon completion zsh)",
		long:    "Add that line to ~/.zshrc, after the call of compinit, to keep completion.",
	},
	"fish": {
		short:   "Print the completion script for fish",
		example: "  anarchon completion fish | source",
		long:    "Add that line to ~/.config/fish/config.fish to keep completion.",
	},
	"powershell": {
		short:   "Print the completion script for PowerShell",
		example: "  anarchon completion powershell | Out-String | Invoke-Expression",
		long:    "Add that line to your PowerShell profile to keep completion.",
	},
}

// replaceBuiltinHelp applies builtinHelp to a command of cobra and to its subcommands.
func replaceBuiltinHelp(cmd *cobra.Command) {
	if help, ok := builtinHelp[cmd.Name()]; ok {
		cmd.Short = help.short
		cmd.Example = help.example
		cmd.Long = help.long
	}

	for _, c := range cmd.Commands() {
		replaceBuiltinHelp(c)
	}
}
