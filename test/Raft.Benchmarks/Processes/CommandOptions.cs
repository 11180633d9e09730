using System.Globalization;

namespace Raft.Benchmarks.Processes;

/// <summary>A benchmark's command-line options, each in the form <c>--name value</c>.</summary>
internal sealed class CommandOptions
{
    private readonly Dictionary<string, string> _values = new(StringComparer.Ordinal);

    /// <summary>Parses a command's options, and accepts only the given option names.</summary>
    /// <exception cref="UsageException">An option is unknown or has no value.</exception>
    public CommandOptions(string command, string[] options, params string[] names)
    {
        for (var i = 0; i < options.Length; i += 2)
        {
            var isKnown = options[i].StartsWith("--", StringComparison.Ordinal) && names.Contains(options[i][2..]);
            _values[options[i].TrimStart('-')] = isKnown && i + 1 < options.Length
                ? options[i + 1]
                : throw new UsageException(
                    $"{command}: option '{options[i]}' is unknown or has no value; use "
                        + $"{string.Join(", ", names.Select(static name => $"--{name} X"))}");
        }
    }

    public string Text(string name, string defaultValue) => _values.GetValueOrDefault(name, defaultValue);

    public long Number(string name, long defaultValue) =>
        !_values.TryGetValue(name, out var text) ? defaultValue
        : long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0 ? number
        : throw new UsageException($"--{name} {text}: use a number above 0");

    /// <summary>Parses a size such as 64MiB or 1GiB, and returns it in bytes.</summary>
    public long Bytes(string name, long defaultValue) => !_values.TryGetValue(name, out var text)
        ? defaultValue
        : Akka.Configuration.ConfigurationFactory.ParseString($"size = {text}").GetByteSize("size") is { } bytes and > 0
            ? bytes
            : throw new UsageException($"--{name} {text}: use a size such as 256MiB or 1GiB");

    /// <summary>Returns the directory for a benchmark's files: <c>--directory</c>, or a temporary directory.</summary>
    public string Directory(string benchmark) => Text("directory", Temporary(benchmark));

    /// <summary>
    /// Returns the path prefix of a benchmark's result files: <c>--output</c>, or a temporary path. The default avoids the
    /// working directory, which is usually a checkout.
    /// </summary>
    public string Results(string benchmark) => Text("output", $"{Temporary(benchmark)}-results");

    private static string Temporary(string benchmark) =>
        Path.Combine(Path.GetTempPath(), $"raft-{benchmark}-{Environment.ProcessId}");
}

/// <summary>The exception thrown for an invalid command line.</summary>
internal sealed class UsageException(string message) : Exception(message);
