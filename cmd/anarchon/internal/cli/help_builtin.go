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
		short: "Print a script that completes commands and flags in a shell",
		example: `  # Load completion into the current bash session
  source <(anarchon completion bash)`,
	},
	"bash": {
		short: "Print the completion script for bash",
		example: `  # Load completion into the current session
  source <(anarchon completion bash)

  # Install it for new sessions, on Linux and on macOS
  anarchon completion bash > /etc/bash_completion.d/anarchon
  anarchon completion bash > "$(brew --prefix)/etc/bash_completion.d/anarchon"`,
		long: "The script needs the package bash-completion.",
	},
	"zsh": {
		short: "Print the completion script for zsh",
		example: `  # Load completion into the current session
  source <(anarchon completion zsh)

  # Install it for new sessions, on Linux and on macOS
  anarchon completion zsh > "${fpath[1]}/_anarchon"
  anarchon completion zsh > $(brew --prefix)/share/zsh/site-functions/_anarchon`,
		long: `If completion is not enabled in zsh yet, add this line to ~/.zshrc:

  autoload -U compinit; compinit`,
	},
	"fish": {
		short: "Print the completion script for fish",
		example: `  # Load completion into the current session
  anarchon completion fish | source

  # Install it for new sessions
  anarchon completion fish > ~/.config/fish/completions/anarchon.fish`,
	},
	"powershell": {
		short: "Print the completion script for PowerShell",
		example: `  # Load completion into the current session
  anarchon completion powershell | Out-String | Invoke-Expression`,
		long: "To load completion in every session, add that line to your PowerShell profile.",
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
