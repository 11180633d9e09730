using System.CommandLine;
using System.CommandLine.Invocation;
using System.Globalization;

namespace Raft.Commands;

/// <summary>The exception that is thrown when the command line is invalid. The message describes the problem.</summary>
internal sealed class UsageException(string message, Exception? cause = null) : Exception(message, cause);

/// <summary>The action of a command that takes no cancellation token.</summary>
internal sealed class UncancellableAction(Func<ParseResult, Task<int>> action) : AsynchronousCommandLineAction
{
    public override Task<int> InvokeAsync(ParseResult parseResult, CancellationToken cancellationToken = default) =>
        action(parseResult);
}

/// <summary>Options and helpers shared by several commands.</summary>
internal static class CommandHelpers
{
    public static Option<string[]> ConfigFiles() =>
        NonEmpty<string[]>("--config", "A HOCON file; may be repeated, and later files override earlier ones");

    public static Option<bool> Yes() =>
        new("--yes") { Description = "Apply the change; without this option, only print what would be done" };

    /// <summary>Creates an option that rejects an empty value, which is what an unset shell variable expands to.</summary>
    public static Option<T> NonEmpty<T>(string name, string description)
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

    /// <summary>Creates an option whose value is an integer within a range.</summary>
    public static Option<long?> Number(string name, string description, long min, long max = long.MaxValue) => new(name)
    {
        Description = description,
        CustomParser = result =>
        {
            var text = result.Tokens[0].Value;
            if (!long.TryParse(text, CultureInfo.InvariantCulture, out var number) || number < min || number > max)
            {
                result.AddError($"{name} '{text}' is not a number from {min} {(max == long.MaxValue ? "upward" : $"to {max}")}");
            }

            return number;
        },
    };

    /// <summary>Sets a command's action, which returns the exit code, and cannot be cancelled.</summary>
    public static CliCommand WithAction(this CliCommand command, Func<ParseResult, Task<int>> action)
    {
        command.Action = new UncancellableAction(action);
        return command;
    }

    /// <summary>Adds a file argument to a command, and prefixes its I/O errors with the file name.</summary>
    public static CliCommand WithFile(
        this CliCommand command, Func<ParseResult, string, Task<int>> run, string? description = null)
    {
        var file = new Argument<string>("file") { Description = description };
        command.Add(file);
        return command.WithAction(async parsed =>
        {
            var name = parsed.GetValue(file) is { Length: > 0 } fileName
                ? fileName
                : throw new UsageException("a file name is required");
            try
            {
                return await run(parsed, name);
            }
            catch (Exception failure) when (failure is IOException or InvalidDataException or UnauthorizedAccessException)
            {
                throw new IOException($"{name}: {failure.Message}", failure);
            }
        });
    }

    public static TextWriter Output(this ParseResult parsed) => parsed.InvocationConfiguration.Output;

    public static TextWriter Error(this ParseResult parsed) => parsed.InvocationConfiguration.Error;

    /// <summary>Returns all values of an option, in command-line order.</summary>
    public static string[] All(this ParseResult parsed, Option<string[]> option) => parsed.GetValue(option) ?? [];

    /// <summary>Returns an argument, escaped for use in a URL.</summary>
    public static string Escaped(this ParseResult parsed, Argument<string> argument) =>
        Uri.EscapeDataString(parsed.GetRequiredValue(argument));
}
