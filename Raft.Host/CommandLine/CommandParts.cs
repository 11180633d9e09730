using System.CommandLine;
using System.Globalization;

namespace Raft.Host.CommandLine;

/// <summary>The command line makes no sense; the message says why.</summary>
internal sealed class UsageException(string message, Exception? cause = null) : Exception(message, cause);

/// <summary>The options and small steps that several commands share.</summary>
internal static class CommandParts
{
    public static Option<string[]> ConfigFiles() =>
        Filled<string[]>("--config", "A HOCON file; you may give several, and a later one wins");

    public static Option<bool> Yes() => new("--yes") { Description = "Do it; without it, only say what it would do" };

    /// <summary>An option that refuses an empty value, which an unset variable of the shell would give it.</summary>
    public static Option<T> Filled<T>(string name, string description)
    {
        var option = new Option<T>(name) { Description = description };
        option.Validators.Add(result =>
        {
            if (!result.Implicit && (result.Tokens.Count == 0 || result.Tokens.Any(static token => token.Value.Length == 0)))
            {
                result.AddError($"{name} must have a value");
            }
        });
        return option;
    }

    /// <summary>An option whose value is a whole number within bounds.</summary>
    public static Option<long?> Number(string name, string description, long least, long most = long.MaxValue) => new(name)
    {
        Description = description,
        CustomParser = result =>
        {
            var text = result.Tokens[0].Value;
            if (!long.TryParse(text, CultureInfo.InvariantCulture, out var number) || number < least || number > most)
            {
                result.AddError($"{name} '{text}' is not a number from {least} {(most == long.MaxValue ? "on" : $"to {most}")}");
            }

            return number;
        },
    };

    /// <summary>Gives a command its action, which returns the exit code.</summary>
    public static Command Does(this Command command, Func<ParseResult, Task<int>> action)
    {
        command.SetAction((parsed, _) => action(parsed));
        return command;
    }

    public static TextWriter Output(this ParseResult parsed) => parsed.InvocationConfiguration.Output;

    public static TextWriter Error(this ParseResult parsed) => parsed.InvocationConfiguration.Error;

    /// <summary>All values of an option, in their order.</summary>
    public static string[] All(this ParseResult parsed, Option<string[]> option) => parsed.GetValue(option) ?? [];

    /// <summary>An argument as a part of a URL.</summary>
    public static string Escaped(this ParseResult parsed, Argument<string> argument) =>
        Uri.EscapeDataString(parsed.GetRequiredValue(argument));
}
