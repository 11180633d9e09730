using System.CommandLine;
using Raft.Commands;
using Raft.Host.Commands;
using static Raft.Tests.Documentation.Reference.MarkdownText;
using CliCommand = System.CommandLine.Command;

namespace Raft.Tests.Documentation.Reference;

/// <summary>Lists the commands of <c>raftctl</c> and <c>Raft.Host</c>, with the texts of their help.</summary>
internal static class CommandsPage
{
    public static List<string> Generate()
    {
        Dictionary<string, string> environment = [];
        var tool = RootOf(new CommandSet("raftctl", environment));
        var host = RootOf(HostProgram.CreateCommands(environment));
        var shared = tool.Subcommands.Select(static command => command.Name).ToList();
        var common = tool.Options.Concat(tool.Subcommands.Single(static command => command.Name == "member").Options)
            .DistinctBy(static option => option.Name).ToList();

        List<string> lines = [string.Empty, "## Common options", .. Table("Option", "Meaning"), .. common.Select(RowOf)];
        foreach (var command in tool.Subcommands)
        {
            Describe(command, "raftctl", "##");
        }

        foreach (var command in host.Subcommands.Where(command => !shared.Contains(command.Name)))
        {
            Describe(command, "Raft.Host", "##");
        }

        return lines;

        void Describe(CliCommand command, string parent, string heading)
        {
            var name = $"{parent} {command.Name}";
            var options = command.Options.Where(option => !option.Hidden && !common.Exists(other =>
                other.Name == option.Name && other.Description == option.Description));
            string[] rows =
            [
                .. command.Arguments.Select(static argument => Row($"`{UsageOf(argument)}`", TextOf(argument))),
                .. options.Select(RowOf),
            ];
            lines.AddRange([string.Empty, $"{heading} {name}", .. Paragraph($"{TextOf(command).TrimEnd('.')}.")]);
            lines.AddRange(rows.Length > 0 ? [.. Table("Argument or option", "Meaning"), .. rows] : []);
            foreach (var subcommand in command.Subcommands.Where(static subcommand => !subcommand.Hidden))
            {
                Describe(subcommand, name, $"{heading}#");
            }
        }
    }

    private static CliCommand RootOf(CommandSet commands) => commands.Parse(["--help"]).RootCommandResult.Command;

    private static string RowOf(Option option)
    {
        var isFlag = option.ValueType == typeof(bool) || option.Arity.MaximumNumberOfValues == 0;
        var value = isFlag ? string.Empty : $" {(option.HelpName ?? option.Name.TrimStart('-')).ToUpperInvariant()}";
        return Row($"`{option.Name}{value}`", option.Required ? $"Required. {TextOf(option)}" : TextOf(option));
    }

    private static string UsageOf(Argument argument)
    {
        var name = (argument.HelpName ?? argument.Name).ToUpperInvariant();
        return argument.Arity.MinimumNumberOfValues == 0 ? $"[{name}]" : name;
    }

    private static string TextOf(Symbol symbol) => Escape(symbol.Description?.ReplaceLineEndings(" ") ?? string.Empty);
}
